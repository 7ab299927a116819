import { AsyncResource } from 'node:async_hooks'
import { setMaxListeners } from 'node:events'
import { clearTimeout, setTimeout } from 'node:timers'
import { TimeoutError } from './errors.js'
import { gate } from './gate.js'
import type { Lease } from './lease.js'
import { runAs } from './running.js'
import type { Telemetry } from './telemetry.js'
import { within } from './time.js'

/** In milliseconds. */
export const limits = {
  grace: 5000, // for cancelled handlers, and for their results
  stuck: 60_000, // for a worker whose slots are all held by abandoned handlers
}

interface Options {
  stream: string
  group: string
  telemetry?: Telemetry
  slots: () => number
  /** Called when an abandoned handler frees its slot. */
  wake: () => void
  warn: (error: Error) => void
  fatal: (error: Error) => void
}

/** Calls the handlers of a worker, and enforces their timeouts. */
export class Runner {
  /** The handlers that have ignored their timeout, and still run. Each keeps its slot. */
  abandoned = 0
  readonly #options: Options
  #stuck?: NodeJS.Timeout
  readonly #closed = new AbortController()

  constructor(options: Options) {
    this.#options = options
    setMaxListeners(0, this.#closed.signal)
  }

  /** Returns or throws the outcome of an attempt, which may be a promise. */
  run(lease: Lease): unknown {
    const { telemetry } = this.#options
    const attempt = () => lease.policy.timeout === Infinity ? this.#call(lease) : this.#callWithTimeout(lease)
    return telemetry ? telemetry.process(lease.job, lease.policy.type, attempt) : attempt()
  }

  close(): void {
    this.#closed.abort()
    clearTimeout(this.#stuck)
  }

  /** The scope keeps what a handler stores with AsyncLocalStorage.enterWith from the next job. */
  #call({ job, policy: { handler } }: Lease): unknown {
    const { stream, group } = this.#options
    const call = () => new AsyncResource('millrace.job').runInAsyncScope(handler, undefined, job)
    return runAs({ stream, group, id: job.id, tenant: job.fields.tenant }, call)
  }

  async #callWithTimeout(lease: Lease): Promise<unknown> {
    const { timeout } = lease.policy
    const outcome = new Promise(resolve => resolve(this.#call(lease)))
    const { signal } = this.#closed // the timer must not keep the process alive
    if (await within(timeout, outcome, signal) || signal.aborted) {
      return outcome
    }
    const text = `timed out after ${timeout} ms`
    lease.timedOut = !lease.cancelled
    lease.cancel(text)
    try {
      if (await within(limits.grace, outcome)) {
        return await outcome
      }
    } catch (cause) {
      throw new TimeoutError(text, cause === lease.job.signal.reason ? undefined : { cause })
    }
    lease.timedOut = true
    this.#options.warn(new Error(`the handler of ${lease.name} ignores its timeout, and keeps its slot until it ends; use job.signal`))
    lease.overrun = this.#abandon(outcome)
    throw new TimeoutError(`${text}; the handler is still running`)
  }

  async #abandon(outcome: Promise<unknown>): Promise<void> {
    const { slots, wake, fatal } = this.#options
    this.abandoned++
    if (this.abandoned >= slots() && !this.#closed.signal.aborted) {
      const text = `handlers that ignore their timeout have held all slots for ${limits.stuck} ms; restart the process`
      this.#stuck ??= setTimeout(() => fatal(new Error(text)), limits.stuck)
    }
    gate.running.add(outcome)
    await outcome.catch(() => {})
    gate.running.delete(outcome)
    this.abandoned--
    if (this.abandoned < slots()) {
      clearTimeout(this.#stuck)
      this.#stuck = undefined
    }
    wake()
  }
}
