import { encodeLimited } from './fields.js'
import { pairs } from './resp.js'
import { now } from './time.js'

const MAX_PROGRESS = 1 << 10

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
}

/** An entry in the reply to XREADGROUP with CLAIM. */
export type Entry = [id: Buffer, fields: Buffer[] | null, idle: number, earlierDeliveries: number]

/** A job that the worker holds, from its delivery until its result is stored. */
export class Lease {
  readonly job: Job
  /** When the server last confirmed that the worker owns the job. */
  renewed = now()
  /** The worker is known not to own this delivery, so it must send no result. */
  lost = false
  /** The handler was told to stop, or must not start. */
  cancelled = false
  /** The handler has ended, or will never start. */
  ended = false
  /** The handler was cancelled by its timeout, so the attempt counts. */
  timedOut = false
  /** The latest progress, while it is being sent. */
  progress?: string | Buffer
  readonly #abort = new AbortController()

  constructor([id, flat, , earlierDeliveries]: Entry, sendProgress: (lease: Lease) => void) {
    const raw = pairs(flat ?? [])
    const abort = this.#abort
    const job = {
      id: id.toString(),
      // Unlike an assignment, fromEntries makes __proto__ an ordinary field.
      fields: Object.fromEntries(raw.map(([name, value]) => [name.toString(), value.toString()])),
      raw,
      attempt: Number(earlierDeliveries) + 1,
      get signal() { return abort.signal }, // Node creates it on first use, which is slow
    }
    const progress = (value: unknown) => {
      const sending = this.progress !== undefined
      this.progress = encodeLimited('the progress', value, MAX_PROGRESS)
      if (!sending) {
        sendProgress(this)
      }
    }
    // Not enumerable, because a job with a function could not be posted to a thread.
    this.job = Object.defineProperty(job, 'progress', { value: progress }) as Job
  }

  cancel(reason: string): void {
    if (!this.ended && !this.cancelled) {
      this.cancelled = true
      this.#abort.abort(new Error(`job ${this.job.id} was cancelled: ${reason}`))
    }
  }

  lose(): void {
    this.lost = true
    this.cancel('this worker no longer owns it')
  }
}
