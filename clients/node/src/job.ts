import type { Workflow } from './workflow.js'

/** One delivery of a stream entry. */
export interface Job {
  /** The entry ID. It is the same in every attempt. */
  readonly id: string
  /** The fields as UTF-8 text. Of a repeated name, this has the last value. */
  readonly fields: Record<string, string>
  /** The fields as stored, in order. */
  readonly raw: [name: Buffer, value: Buffer][]
  /** 1 for the first attempt. */
  readonly attempt: number
  /** Aborted if the job is cancelled, times out or is lost, or the timeout of `close` has passed. */
  readonly signal: AbortSignal
  /**
   * Reports the progress of this attempt, for `queue.job`. The value is encoded like a field, in at
   * most 1 KiB. It is sent in the background, and a later value replaces one that is still waiting.
   */
  readonly progress: (value: unknown) => void
  /**
   * Returns the workflow that this job continues: the one of which it is a step, or else one of its
   * own. Its steps go to the job's queue, and a retry that builds the same steps adds none twice.
   * Every call in one attempt returns the same value. It needs feature level 10.
   */
  readonly workflow: () => Promise<Workflow>
}

/** What parseTypedJob calls for a job's fields. A member of the job would keep it from being posted to a thread. */
export const parseHooks = new WeakMap<Job['fields'], () => void>()
