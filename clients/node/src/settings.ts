// The options of a worker that the server stores, and their words in XQ.ALTER.
import { MAX_DELAY } from './errors.js'
import { check, checkCount, checkDuration, checkFlag, checkKeys, checkName } from './options.js'

export const DEFAULT_CONSUMER_IDLE = 3_600_000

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
  /**
   * Delivers only the jobs whose fields each match one of their patterns; `{}` delivers all jobs.
   * The filter applies to the whole group, so the worker fails if the group is in use with another.
   */
  filter?: Record<string, string | string[]>
  /** Lets `filter` replace that of a group in use, for all its workers. */
  replaceFilter?: boolean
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

export const GROUP_SETTINGS = [
  ...Object.keys(GROUP), 'maxAttempts', 'deadLetter', 'exclusive', 'filter', 'replaceFilter', 'retention', 'perShard',
]

/** Checks the settings of the group, and returns their words. `currentDeadLetter` is the default of `deadLetter`. */
export function groupWords(named: GroupSettings, currentDeadLetter: string | Buffer): (string | Buffer)[] {
  const { maxAttempts, deadLetter, exclusive, filter, replaceFilter, perShard } = named
  const words: (string | Buffer)[] = wordsOf(GROUP, named, checkFlag('perShard', perShard))
  const unset: string[] = []
  if (deadLetter !== undefined) {
    checkName('deadLetter', deadLetter)
    check(maxAttempts !== undefined, 'maxAttempts', 'set along with deadLetter', maxAttempts)
  }
  if (maxAttempts !== undefined) {
    words.push('DEADLETTER', String(checkCount('maxAttempts', maxAttempts)), deadLetter ?? currentDeadLetter)
  }
  if (checkFlag('exclusive', exclusive)) {
    words.push('EXCLUSIVE')
  } else if (exclusive === false) {
    unset.push('EXCLUSIVE')
  }
  if (checkFlag('replaceFilter', replaceFilter)) {
    check(filter !== undefined, 'filter', 'set along with replaceFilter', filter)
  }
  if (filter !== undefined) {
    words.push(...filterWords(filter))
    unset.push(...Object.keys(filter).length === 0 ? ['FILTER'] : [])
  }
  return unset.length > 0 ? [...words, 'UNSET', ...unset] : words
}

function filterWords(filter: Record<string, string | string[]>): string[] {
  const isRecord = Object.prototype.toString.call(filter) === '[object Object]'
  check(isRecord, 'filter', 'an object with the patterns of each field', filter)
  return Object.entries(filter).flatMap(([name, value]) => {
    const patterns = [value].flat()
    check(patterns.length > 0, `the filter of ${name}`, 'at least one pattern', value)
    return patterns.flatMap(pattern => ['FILTER', name, checkName(`the filter of ${name}`, pattern)])
  })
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

export function checkBackoff(name: string, value: number[]): number[] {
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
