// The replies of XQ.JOB and XQ.INFO.
import { field, pairs } from './resp.js'

export type JobState =
  'scheduled' | 'waiting' | 'running' | 'retrying' | 'parked' | 'done' | 'dead' | 'cancelled' | 'unknown'

/** What the server knows about a job. A field that does not apply is null. Times are Unix milliseconds. */
export interface JobStatus {
  /** The entry ID. A scheduled job has none yet. */
  id: string | null
  state: JobState
  /** The job's field `type`. It needs `history`, and is known from the first delivery on. */
  type: string | null
  attempts: number | null
  consumer: string | null
  due: number | null
  /** The start of the latest attempt. It needs `history`. */
  started: number | null
  finished: number | null
  /** The error of the latest failed attempt. */
  error: string | null
  progress: string | null
  result: string | null
  /** The job is done, but its result could not be stored, usually because it was too large. */
  resultDropped: boolean
  /** The ID of the dead letter. */
  deadId: string | null
  /** The ID of the new job, if a redrive could not keep the ID. */
  redrivenAs: string | null
  /** An opaque hash of the other fields. It is null until a worker has set up the group. */
  revision: string | null
  /** For a job that waits for others, the number of dependencies that have not succeeded. */
  remaining: number | null
  /** For a job that waits for others, a dependency whose failure blocks it. */
  blockedBy: string | null
}

/** The numbers of jobs of a consumer group. */
export interface Counts {
  /** Not yet delivered, or ready for another delivery. */
  waiting: number
  running: number
  /** Waiting for the end of a retry delay. */
  retrying: number
  parked: number
  /** Delayed jobs and recurring schedules. */
  scheduled: number
  /** The total since the group was created. */
  dead: number
  /** The total since the group was created. */
  done: number
}

/** The awaited job has no result: it is dead, parked, cancelled, unknown, or blocked by a dependency. */
export class JobFailedError extends Error {
  override name = 'JobFailedError'

  constructor(message: string, readonly job: JobStatus) {
    super(message)
  }
}

/** The awaited job is done, but its result was not stored, usually because it was too large. */
export class ResultDroppedError extends Error {
  override name = 'ResultDroppedError'

  constructor(message: string, readonly job: JobStatus) {
    super(message)
  }
}

/** The queue keeps no finished jobs, so a job's outcome cannot be awaited. The job may well succeed. */
export class NoHistoryError extends Error {
  override name = 'NoHistoryError'
}

export function isEntryId(id: string): boolean {
  return /^(0|[1-9]\d{0,18})-(0|[1-9]\d{0,18})$/.test(id)
}

/** The results before decoding. They are not a field, because programs compare and serialize a JobStatus. */
const rawResults = new WeakMap<JobStatus, Buffer | null>()

/** Returns the bytes of a result from `parseStatus`. */
export function rawResultOf(job: JobStatus): Buffer | null {
  return rawResults.get(job) ?? null
}

/** An empty reply stands for an unknown job. */
export function parseStatus(reply: unknown[]): JobStatus {
  const values = new Map(pairs(reply).map(([name, value]) => [String(name), value]))
  const text = (name: string) => (values.get(name) as Buffer | null)?.toString() ?? null
  const number = (name: string) => values.get(name) as number | null ?? null
  const job: JobStatus = {
    id: text('id'),
    state: text('state') as JobState | null ?? 'unknown',
    type: text('type'),
    attempts: number('attempts'),
    consumer: text('consumer'),
    due: number('due'),
    started: number('started'),
    finished: number('finished'),
    error: text('error'),
    progress: text('progress'),
    result: text('result'),
    resultDropped: number('result-dropped') === 1,
    deadId: text('dead-id'),
    redrivenAs: text('redriven-as'),
    revision: text('revision'),
    remaining: number('remaining'),
    blockedBy: text('blocked-by'),
  }
  rawResults.set(job, values.get('result') as Buffer | null)
  return job
}

/** Returns the groups in a reply of XQ.INFO. */
export function groupsOf(reply: unknown[]): unknown[][] {
  return (field(reply, 'groups') ?? []) as unknown[][]
}

export function findGroup(reply: unknown[], name: string): unknown[] | undefined {
  return groupsOf(reply).find(group => String(field(group, 'name')) === name)
}

/** Until the group exists, all entries are waiting. An empty reply stands for a missing stream. */
export function parseCounts(reply: unknown[], groupName: string): Counts {
  const group = findGroup(reply, groupName)
  const count = (name: string, of = group ?? []) => Number(field(of, name) ?? 0)
  const [running, retrying, parked] = [count('in-flight'), count('held'), count('parked')]
  const waiting = group ? count('lag') + count('pending') - running - retrying - parked : count('length', reply)
  return { waiting, running, retrying, parked, scheduled: count('scheduled', reply), dead: count('dead'), done: count('acked') }
}

/** The number of values after a setting's name in XQ.INFO, where it is not 1. */
const VALUES: Record<string, number> = {
  ACKED: 0, EXCLUSIVE: 0, PERSHARD: 0, BACKOFF: 2, DEADLETTER: 2, FILTER: 2, RATE: 2, KEYRATE: 2,
}

/** Returns the settings of a stream or a group in XQ.INFO. FILTER can repeat. */
export function parseSettings(reply: unknown[]): [name: string, values: Buffer[]][] {
  const words = [...(field(reply, 'settings') ?? []) as Buffer[]]
  const settings: [string, Buffer[]][] = []
  while (words.length > 0) {
    const name = String(words.shift())
    settings.push([name, words.splice(0, VALUES[name] ?? 1)])
  }
  return settings
}
