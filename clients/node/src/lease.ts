import { encodeLimited } from './fields.js'
import { type Job, parseHooks } from './job.js'
import type { Policy } from './policy.js'
import { pairs } from './resp.js'
import { now } from './time.js'
import type { Workflow } from './workflow.js'

const MAX_PROGRESS = 1 << 10

/** An entry in the reply to XREADGROUP with CLAIM. */
export type Entry = [id: Buffer, fields: Buffer[] | null, idle: number, earlierDeliveries: number]

/** What the worker does for its leases. */
export interface LeaseHooks {
  policyOf: (job: Job) => Policy
  workflowOf: (job: Job) => Promise<Workflow>
  sendProgress: (lease: Lease) => void
}

class Delivery implements Job {
  /** Node creates a signal on first use, which is slow. So would be a getter for each job. */
  static readonly #signal = { enumerable: true, configurable: true, get(this: Delivery) { return this.#abort.signal } }
  readonly id: string
  readonly fields: Job['fields']
  readonly raw: Job['raw']
  readonly attempt: number
  declare readonly signal: AbortSignal
  readonly #abort: AbortController
  readonly #progress: Job['progress']
  readonly #workflowOf: LeaseHooks['workflowOf']
  #workflow?: Promise<Workflow>

  constructor(entry: Entry, abort: AbortController, progress: Job['progress'], workflowOf: LeaseHooks['workflowOf']) {
    const [id, flat, , earlierDeliveries] = entry
    this.id = id.toString()
    this.raw = pairs(flat ?? [])
    // Unlike an assignment, fromEntries makes __proto__ an ordinary field.
    this.fields = Object.fromEntries(this.raw.map(([name, value]) => [name.toString(), value.toString()]))
    this.attempt = Number(earlierDeliveries) + 1
    this.#abort = abort
    this.#progress = progress
    this.#workflowOf = workflowOf
    Object.defineProperty(this, 'signal', Delivery.#signal)
  }

  /** Not an own property, because a job with a function could not be posted to a thread. */
  get progress(): Job['progress'] {
    return this.#progress
  }

  get workflow(): Job['workflow'] {
    return () => this.#workflow ??= this.#workflowOf(this).catch((error: unknown) => {
      this.#workflow = undefined // the next call looks it up again
      throw error
    })
  }
}

/** A job that the worker holds, from its delivery until its result is stored. */
export class Lease {
  readonly job: Job
  policy: Policy
  /** When the server last confirmed that the worker owns the job. */
  renewed = now()
  /** The worker is known not to own this delivery, so it must send no result. */
  lost = false
  /** The server has received the job's acknowledgment or release. */
  reported = false
  /** Set if the handler still runs after its timeout has ended the attempt. Resolves when it ends. */
  overrun?: Promise<void>
  /** The handler was told to stop, or must not start. */
  cancelled = false
  /** The handler has ended, or will never start. */
  ended = false
  /** The handler was cancelled by its timeout, so the attempt counts. */
  timedOut = false
  /** The handler has parsed a typed job whose key or priority the group ignores, so its outcome does not count. */
  refused = false
  /** The latest progress, while it is being sent. */
  progress?: string | Buffer
  readonly #abort = new AbortController()

  constructor(entry: Entry, { policyOf, workflowOf, sendProgress }: LeaseHooks) {
    const progress = (value: unknown) => {
      const sending = this.progress !== undefined
      this.progress = encodeLimited('the progress', value, MAX_PROGRESS)
      if (!sending) {
        sendProgress(this)
      }
    }
    this.job = new Delivery(entry, this.#abort, progress, workflowOf)
    this.policy = policyOf(this.job)
  }

  /** Names the job in a log. */
  get name(): string {
    return this.policy.type === undefined ? `job ${this.job.id}` : `job ${this.job.id} of type ${this.policy.type}`
  }

  cancel(reason: string): void {
    if (!this.ended && !this.cancelled) {
      this.cancelled = true
      this.#abort.abort(new Error(`job ${this.job.id} was cancelled: ${reason}`))
    }
  }

  /** Makes parseTypedJob throw. A plain job can have the same fields, so only that call identifies a typed job. */
  refuseIfTyped(reason: string): void {
    parseHooks.set(this.job.fields, () => {
      if (!this.ended) {
        this.refused = true
        this.cancel(reason)
        throw new Error(reason)
      }
    })
  }

  lose(): void {
    this.lost = true
    this.cancel('this worker no longer owns it')
  }
}
