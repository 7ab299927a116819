import { EventEmitter } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { ConnectionOptions } from './connection.js'
import { Consumer } from './consumer.js'
import { codeOf, isFatal, retryPause, textOf, toError } from './errors.js'
import { describeFailure } from './failure.js'
import { gate } from './gate.js'
import type { Group } from './group.js'
import { Intake } from './intake.js'
import type { Job } from './job.js'
import type { Lease } from './lease.js'
import { checkCount, checkDuration } from './options.js'
import { ForeignJob, type Policy } from './policy.js'
import { Queue } from './queue.js'
import { limits, Runner } from './runner.js'
import { Telemetry } from './telemetry.js'
import { deferred, now, within } from './time.js'

/** What the constructor of a subclass has made of its arguments. */
interface WorkerPlan {
  connection: ConnectionOptions
  group: Group
  policyOf: (job: Job) => Policy
  concurrency: number
  keepsResults: boolean
  telemetry?: boolean
}

interface Events {
  /** A problem that the worker survives, such as an outage, or the error that ends it. */
  error: [error: Error]
  /** A handler has thrown, or timed out. */
  failed: [job: Job, error: Error]
}

// In milliseconds.
const DRAIN = 25_000 // for running handlers, by default
const LEAVE = 2000 // for deleting the consumer
const REPEAT_ERRORS = 10_000 // between reports of the same error

/**
 * The base of `Worker` and `TypedWorker`. It runs jobs from its construction until `close`.
 * Events without a listener are logged to standard error.
 *
 * Heartbeats run on the event loop. A handler that blocks it for `ackWait` loses all jobs.
 */
export abstract class BaseWorker extends EventEmitter<Events> {
  readonly name: string
  readonly #runner: Runner
  readonly #intake: Intake
  readonly #keepsResults: boolean
  readonly #concurrency: number
  readonly #group: Group
  readonly #consumer: Consumer
  readonly #queue: Queue // for job.workflow; it connects on first use
  readonly #active = new Set<Lease>() // running or waiting in a lane; each uses a slot
  readonly #lanes = new Set<Promise<void>>() // until their results are stored
  readonly #reported = new Map<string, number>()
  readonly #ready = deferred()
  readonly #closed = deferred()
  readonly #expired = deferred() // the earliest timeout of close has passed
  readonly #fetching: Promise<void>
  #wake = () => {} // makes the fetch loop check its state again
  #started = false
  #explainedResults = false
  readonly #watched = { ready: false, closed: false } // the promises that the program has read
  #closing?: Promise<void>
  #fatal?: Error

  /** @internal */
  protected constructor({ connection, group, policyOf, concurrency, keepsResults, telemetry }: WorkerPlan) {
    super({ captureRejections: true })
    this.name = group.stream
    this.#keepsResults = keepsResults
    this.#concurrency = checkCount('concurrency', concurrency)
    this.#group = group
    const { url, sentinel, tls } = connection
    this.#queue = new Queue(group.stream, { url, sentinel, tls, group: group.name, telemetry })
    this.#consumer = new Consumer(group, connection, {
      policyOf,
      workflowOf: job => this.#queue._workflowOf(job),
      report: error => this.#report(error),
      warn: (loss, cause) => this.#emitOnce(new Error(`${loss}: ${textOf(cause)}`, { cause }), textOf(cause)),
    })
    this.#runner = new Runner({
      stream: group.stream,
      group: group.name,
      telemetry: Telemetry.ifEnabled(telemetry, group.stream, group.name),
      slots: () => this.#group.sequential ? 1 : this.#concurrency,
      wake: () => this.#wake(),
      warn: error => this.#emitError(error),
      fatal: error => this.#report(error),
    })
    this.#intake = new Intake(this.#group, this.#consumer, lane => this.#start(lane), () => this.#wake())
    this.#fetching = this.#fetch()
  }

  /** Resolves once the group is set up. Rejects if the worker ends before that. */
  get ready(): Promise<void> {
    this.#watched.ready = true
    return this.#ready.promise
  }

  /**
   * Resolves once the worker is closed. Rejects if an error, such as NOPERM, has ended it. In a
   * program that never reads this property, such an error sets the exit code of the process to 1.
   */
  get closed(): Promise<void> {
    this.#watched.closed = true
    return this.#closed.promise
  }

  /**
   * Stops reading, releases the jobs that have not started, and waits for the running handlers.
   * After `timeout` milliseconds it aborts their signals, and waits 5 s more. A handler that then
   * throws uses up no attempt; the job of one that still runs is redelivered after `ackWait`.
   * A later call can shorten the wait: `close(0)` aborts the signals at once.
   */
  async close(timeout = DRAIN): Promise<void> {
    if (timeout !== Infinity) {
      checkDuration('the timeout of close', timeout)
    }
    this.#closing ??= this.#drain()
    this.#wake()
    await within(timeout, this.#closing)
    this.#expired.resolve()
    await this.#closing
  }

  async #fetch(): Promise<void> {
    let hasGroup = false
    let failures = 0
    while (!this.#closing) {
      try {
        if (!hasGroup) {
          await this.#consumer.setUp()
          hasGroup = true
          if (this.#started) {
            this.#emitError(new Error(`group "${this.#group.name}" was deleted, and has been created again: ` +
              'finished jobs that are still in the stream run again'))
          }
          this.#started = true
          this.#ready.resolve()
        } else if (this.#freeSlots() > 0 && !this.#intake.paused) {
          await this.#intake.read(this.#freeSlots())
          failures = 0
        } else {
          this.#intake.yield()
          await new Promise<void>(resolve => { this.#wake = resolve })
        }
        await nextTurn() // handlers that end together free their slots for one read
      } catch (error) {
        hasGroup &&= codeOf(error) !== 'NOGROUP'
        this.#report(error)
        if (!this.#closing) {
          await within(retryPause(failures++), new Promise<void>(resolve => { this.#wake = resolve }))
        }
      }
    }
    this.#intake.yield()
  }

  /** A slot is free while its result is being stored, so that a read shares that disk write. */
  #freeSlots(): number {
    if (this.#group.sequential) {
      return this.#lanes.size + this.#runner.abandoned === 0 ? 1 : 0
    }
    const unstored = this.#consumer.held.size - this.#active.size
    return unstored > this.#concurrency ? 0 : this.#concurrency - this.#active.size - this.#runner.abandoned
  }

  #start(lane: Lease[]): Promise<void> {
    lane.forEach(lease => this.#active.add(lease))
    const done = this.#process(lane).then(() => {
      this.#lanes.delete(done)
      gate.running.delete(done)
      this.#wake()
    })
    this.#lanes.add(done)
    gate.running.add(done)
    return done
  }

  /** Runs the jobs of a lane in order, and abandons the rest after a failure. It never throws. */
  async #process(lane: Lease[]): Promise<void> {
    const acks: Promise<void>[] = []
    let failure: { thrown: unknown } | undefined
    for (const lease of lane) {
      if (this.#closing || lease.cancelled || (gate.paused && acks.length > 0)) {
        break
      }
      const conflict = this.#group.sortConflict(lease.job)
      if (conflict) {
        lease.refuseIfTyped(conflict)
      }
      let result: unknown
      try {
        result = await this.#runner.run(lease)
      } catch (thrown) {
        failure = lease.refused || (lease.cancelled && !lease.timedOut) ? undefined : { thrown }
        break
      }
      if (lease.lost || lease.refused) {
        break
      }
      acks.push(this.#ack(lease, result))
      this.#end(lease)
    }
    const rest = lane.slice(acks.length)
    rest.forEach(lease => this.#end(lease))
    await Promise.all(acks)
    if (failure) {
      await this.#fail(rest.splice(0, 1)[0], failure.thrown)
    }
    if (rest[0]?.refused) {
      await this.#endUnlessSorted(rest[0].job)
    }
    if (rest.length > 0) {
      await this.#consumer.release(rest)
    }
  }

  /** Another client may have set the group's order since the worker last read the settings. */
  async #endUnlessSorted(job: Job): Promise<void> {
    await this.#consumer.refresh()
    const conflict = this.#group.sortConflict(job)
    if (conflict && !this.#fatal) {
      this.#report(new Error(conflict))
    }
  }

  /** Without the option history, a handler may return its value by accident, so the value is dropped. */
  #ack(lease: Lease, result: unknown): Promise<void> {
    if (result !== undefined && this.#keepsResults) {
      return this.#consumer.ackWith(lease, result)
    }
    const dropped = result !== undefined && this.#group.hasHistory
    if (dropped && !this.#explainedResults) {
      this.#explainedResults = true
      console.warn(`millrace: worker of "${this.name}": the queue has a history, but this worker stores no results; ` +
        'to store what its handler returns, set the option history')
    }
    return this.#consumer.ack(lease, dropped)
  }

  #fail(lease: Lease, thrown: unknown): Promise<void> {
    const text = describeFailure(thrown)
    if (lease.policy.maxAttempts === 0 && thrown instanceof ForeignJob) {
      this.#emitOnce(new Error(`${lease.name} is returned to the queue: ${text}`), text)
    } else {
      const { job } = lease
      this.#notify(`${lease.name} failed in attempt ${job.attempt}: ${text}`, () => this.emit('failed', job, toError(thrown)))
    }
    return this.#consumer.fail(lease, thrown, text)
  }

  #end(lease: Lease): void {
    lease.ended = true
    this.#active.delete(lease)
    this.#wake()
  }

  async #drain(): Promise<void> {
    if (!this.#started) {
      this.#consumer.close()
    }
    this.#intake.stop()
    const drained = this.#fetching.then(() => Promise.all(this.#lanes))
    await Promise.race([drained, this.#expired.promise])
    this.#active.forEach(lease => lease.cancel('the worker is closing'))
    if (await within(limits.grace, drained) && this.#started) {
      await within(LEAVE, this.#consumer.leave().catch(() => {}))
    }
    const left = [...this.#consumer.held.values()].filter(lease => !lease.lost).length
    this.#consumer.close()
    this.#intake.close()
    this.#runner.close()
    void this.#queue.close() // without waiting for the calls of a handler that still runs
    if (left > 0) {
      this.#emitError(new Error(`closed with unfinished jobs (${left}), which are redelivered after ackWait`))
    }
    this.#ready.reject(this.#fatal ?? new Error(`the worker of "${this.name}" was closed before it was ready`))
    if (this.#fatal) {
      this.#closed.reject(this.#fatal)
      const isSeen = this.#watched.closed || (this.#watched.ready && !this.#started)
      if (!isSeen) {
        process.exitCode ||= 1
      }
    } else {
      this.#closed.resolve()
    }
  }

  /** Emits an error. A fatal one closes the worker. */
  #report(thrown: unknown): void {
    const error = toError(thrown)
    if (this.#closing && !this.#started) { // close has interrupted the setup
      return
    }
    if (isFatal(error)) {
      this.#fatal ??= error
      if (!this.#closing) { // a drain in progress keeps its timeout
        void this.close()
      }
    }
    this.#emitOnce(error, error.message)
  }

  /** Emits an error, unless one with this key was emitted recently. */
  #emitOnce(error: Error, key: string): void {
    for (const [oldest, at] of this.#reported) {
      if (now() - at < REPEAT_ERRORS) {
        break
      }
      this.#reported.delete(oldest)
    }
    if (!this.#reported.has(key)) {
      this.#reported.set(key, now())
      this.#emitError(error)
    }
  }

  #emitError(error: Error): void {
    this.#notify(error.message, () => this.listenerCount('error') > 0 && this.emit('error', error))
  }

  /** Logs the text if the event has no listener. A listener that throws must not cost a result. */
  #notify(text: string, emit: () => boolean): void {
    try {
      if (!emit()) {
        console.error(`millrace: worker of "${this.name}": ${text}`)
      }
    } catch (error) {
      this[EventEmitter.captureRejectionSymbol](error)
    }
  }

  /** Logs the error of a listener, which may be async. */
  override [EventEmitter.captureRejectionSymbol](...[error]: unknown[]): void {
    console.error('millrace: worker of "%s": an event listener failed:', this.name, error)
  }
}
