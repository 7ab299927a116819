// The replies of XQ.JOB and XQ.INFO.
import { field, ReplyMap } from './resp.js'

export type JobState =
  'scheduled' | 'waiting' | 'running' | 'retrying' | 'parked' | 'done' | 'dead' | 'cancelled' | 'unknown'

/** What the server knows about a job. A field that does not apply is null. Times are Unix milliseconds. */
export interface JobStatus {
  /** The entry ID. A scheduled job has none yet. */
  id: string | null
  state: JobState
  /** The name of the job's schedule, or the ID of its step. */
  name: string | null
  /** For a step, the ID of its workflow. */
  workflow: string | null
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
  /** The job is done, but its worker could not store the result, or the history has dropped it. */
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

/** The awaited job never existed, or the group has forgotten it. It may have succeeded. */
export class JobUnknownError extends JobFailedError {
  override name = 'JobUnknownError'
}

/** The awaited job is done, but its worker could not store the result, or the history has dropped it. */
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
  const values = new ReplyMap(reply)
  const job: JobStatus = {
    id: values.text('id'),
    state: values.text('state') as JobState | null ?? 'unknown',
    name: values.text('name'),
    workflow: values.text('workflow'),
    type: values.text('type'),
    attempts: values.number('attempts'),
    consumer: values.text('consumer'),
    due: values.number('due'),
    started: values.number('started'),
    finished: values.number('finished'),
    error: values.text('error'),
    progress: values.text('progress'),
    result: values.text('result'),
    resultDropped: values.number('result-dropped') === 1,
    deadId: values.text('dead-id'),
    redrivenAs: values.text('redriven-as'),
    revision: values.text('revision'),
    remaining: values.number('remaining'),
    blockedBy: values.text('blocked-by'),
  }
  rawResults.set(job, values.bytes('result'))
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
