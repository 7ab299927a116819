// The options of a worker that the server stores, and their words in XQ.ALTER.
import { MAX_DELAY } from './errors.js'
import { check, checkCount, checkDuration, checkFlag, checkKeys, checkName } from './options.js'

/** Settings of the consumer group, for all its workers. Those left out keep their values. */
export interface GroupSettings {
  /** Redelivers a job after this many milliseconds without a heartbeat. For a new group: 30,000. */
  ackWait?: number
  /** Moves a job to the dead-letter queue after this many attempts. For a new group: no limit. */
  maxAttempts?: number
  /** The dead-letter queue of `maxAttempts`. Default: the current one, or `{name}.dead`. */
  deadLetter?: string
  /** The retry delay in milliseconds, which doubles from `first` up to `longest`. */
  backoff?: [first: number, longest: number]
  /** Runs jobs with the same value in this field one at a time, in order. */
  orderBy?: string
  /** Lets one read return this many jobs of an `orderBy` value. */
  batch?: number
  /** Delivers all jobs to one worker at a time, in order. */
  exclusive?: boolean
  /** Delivers jobs by the number in this field, from 255 down to 0. */
  priorityBy?: string
  /** Serves the values of this field, such as tenants, in turn. */
  fairBy?: string
  /** Limits each `fairBy` value to this many running jobs. */
  keyLimit?: number
  /** Limits all workers together to this many running jobs. */
  maxInFlight?: number
  /** Limits all workers together to `count` deliveries in any `period` of milliseconds. */
  rate?: [count: number, period: number]
  /** Like `rate`, for each value of `fairBy` or `orderBy`. */
  keyRate?: [count: number, period: number]
  /** Dead-letters a waiting job that is older than this many milliseconds. Needs `maxAttempts`. */
  expire?: number
  /** Keeps finished jobs for this many milliseconds, with the handler's return value as the result. */
  history?: number
  /** Limits the memory of `history`. For a new group: 64 MiB. */
  historyBytes?: number
  /** Deletes a consumer that has not read for this many milliseconds. For a new group: one hour. */
  consumerIdle?: number
  /** Limits of the stream, which apply to all its groups. A compacted stream gets none that would delete its keys. */
  retention?: Retention
  /** On a topic, confirms that `rate`, `maxInFlight`, `refuse` and `refuseBytes` count per shard. */
  perShard?: boolean
}

export interface Retention {
  /** Deletes the oldest entries beyond this number. */
  maxLen?: number
  /** Deletes entries that are older than this many milliseconds. */
  maxAge?: number
  /** Deletes the oldest entries beyond this size. */
  maxBytes?: number
  /** Deletes only the jobs that every group has finished. Default: true, unless `uniqueBy` is the only option. */
  acked?: boolean
  /** Rejects new jobs with FULL while the stream has this many entries. */
  refuse?: number
  /** Rejects new jobs with FULL while the stream has this size. */
  refuseBytes?: number
  /** Adds no job while another with the same value in this field waits. */
  uniqueBy?: string
}

/** For each option, a function that checks it and returns its values. Its word is its name in capitals. */
type Table = Record<string, (name: string, value: never) => string | number | number[]>

const GROUP: Table = {
  ackWait: checkAckWait,
  backoff: checkBackoff,
  orderBy: checkName,
  batch: checkCount,
  priorityBy: checkName,
  fairBy: checkName,
  keyLimit: checkCount,
  maxInFlight: checkCount,
  rate: checkRate,
  keyRate: checkRate,
  expire: checkDuration,
  history: checkDuration,
  historyBytes: checkCount,
  consumerIdle: checkDuration,
}

const STREAM: Table = {
  maxLen: checkLimit,
  maxAge: checkDuration,
  maxBytes: checkLimit,
  refuse: checkCount,
  refuseBytes: checkCount,
  uniqueBy: checkName,
}

export const GROUP_SETTINGS = [...Object.keys(GROUP), 'maxAttempts', 'deadLetter', 'exclusive', 'retention', 'perShard']

/** Checks the settings of the group, and returns the words of those that need no further context. */
export function groupWords(named: GroupSettings): string[] {
  const { maxAttempts, deadLetter, exclusive, perShard } = named
  if (maxAttempts !== undefined) {
    checkCount('maxAttempts', maxAttempts)
  }
  if (deadLetter !== undefined) {
    checkName('deadLetter', deadLetter)
    check(maxAttempts !== undefined, 'maxAttempts', 'set along with deadLetter', maxAttempts)
  }
  checkFlag('exclusive', exclusive)
  return wordsOf(GROUP, named, checkFlag('perShard', perShard))
}

export function retentionWords({ retention, perShard }: GroupSettings): string[] {
  if (retention === undefined) {
    return []
  }
  checkKeys('retention', retention, [...Object.keys(STREAM), 'acked'])
  const words = wordsOf(STREAM, retention, perShard)
  const named = Object.entries(retention).filter(([, value]) => value !== undefined)
  if (named.length === 1 && retention.uniqueBy !== undefined) {
    return words
  }
  const acked = checkFlag('acked', retention.acked) ?? true
  return [...words, ...acked ? ['ACKED'] : ['UNSET', 'ACKED']]
}

/** Returns the limits that are new to a compacted stream, or lower than its own. They would delete its keys. */
export function limitsThatDeleteKeys(retention: Retention, stored: Map<string, Buffer[]>): (keyof Retention)[] {
  if (!stored.has('COMPACTBY')) {
    return []
  }
  return (['maxLen', 'maxAge', 'maxBytes'] as const).filter(name =>
    (retention[name] ?? Infinity) < Number(stored.get(name.toUpperCase())?.[0].toString() ?? Infinity))
}

function wordsOf(table: Table, options: object, perShard?: boolean): string[] {
  const words = Object.entries(table).flatMap(([name, valuesOf]) => {
    const value = options[name as keyof object]
    return value === undefined ? [] : [name.toUpperCase(), valuesOf(name, value)].flat().map(String)
  })
  return perShard && words.length > 0 ? [...words, 'PERSHARD'] : words
}

function checkAckWait(name: string, value: number): number {
  const duration = checkDuration(name, value)
  check(value >= 100 && value <= MAX_DELAY, name, 'from 100 milliseconds to 30 days', value)
  return duration
}

function checkBackoff(name: string, value: number[]): number[] {
  check(Array.isArray(value) && value.length === 2, name, '[first, longest]', value)
  return value.map(delay => checkDuration(name, delay))
}

function checkRate(name: string, value: number[]): number[] {
  check(Array.isArray(value) && value.length === 2, name, '[count, period]', value)
  return [checkCount(`the count of ${name}`, value[0]), checkDuration(`the period of ${name}`, value[1])]
}

function checkLimit(name: string, value: number): number {
  check(Number.isSafeInteger(value) && value >= 0, name, 'an integer, 0 or more', value)
  return value
}
