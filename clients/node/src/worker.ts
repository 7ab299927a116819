import { EventEmitter } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CONNECTION_OPTIONS, type ConnectionOptions } from './connection.js'
import { Consumer } from './consumer.js'
import { codeOf, isFatal, retryPause, textOf, toError } from './errors.js'
import { Group, GROUP_SETTINGS, type GroupSettings } from './group.js'
import type { Job, Lease } from './job.js'
import { check, checkCount, checkDuration, checkKeys, checkName } from './options.js'

/** Processes a job. Returning acknowledges it; throwing fails the attempt. */
export type Handler = (job: Job) => unknown

export interface WorkerOptions extends ConnectionOptions, GroupSettings {
  /** The consumer group, which is created if necessary. Default: `workers`. */
  group?: string
  /** How many jobs run at once. Default: 1. */
  concurrency?: number
}

interface Events {
  /** An outage, which the worker survives, or the error that ends it. */
  error: [error: Error]
  /** A handler has thrown. */
  failed: [job: Job, error: Error]
}

// In milliseconds.
const DRAIN = 25_000 // for running handlers, by default
const GRACE = 5000 // for cancelled handlers, and for their results
const LEAVE = 2000 // for deleting the consumer
const REPEAT_ERRORS = 10_000 // between reports of the same error
const LONGEST_TIMER = 2 ** 31 - 1

/**
 * Runs a handler for each job of a stream or a topic, from its construction until `close`.
 * Events without a listener are logged to standard error.
 *
 * Heartbeats run on the event loop. A handler that blocks it for `ackWait` loses all jobs.
 */
export class Worker extends EventEmitter<Events> {
  readonly name: string
  readonly #handler: Handler
  readonly #concurrency: number
  readonly #group: Group
  readonly #consumer: Consumer
  readonly #active = new Set<Lease>() // running or waiting in a lane; each uses a slot
  readonly #lanes = new Set<Promise<void>>() // until their results are stored
  readonly #reported = new Map<string, number>()
  readonly #ready = deferred()
  readonly #closed = deferred()
  readonly #expired = deferred() // the earliest timeout of close has passed
  readonly #fetching: Promise<void>
  #wake = () => {} // makes the fetch loop check its state again
  #started = false
  readonly #watched = { ready: false, closed: false } // the promises that the program has read
  #closing?: Promise<void>
  #fatal?: Error

  constructor(name: string, handler: Handler, options: WorkerOptions = {}) {
    super()
    check(typeof handler === 'function', 'the handler', 'a function', handler)
    checkKeys('Worker', options, [...CONNECTION_OPTIONS, 'group', 'concurrency', ...GROUP_SETTINGS])
    this.name = checkName('the name of the queue', name)
    this.#handler = handler
    this.#concurrency = checkCount('concurrency', options.concurrency ?? 1)
    this.#group = new Group(name, checkName('group', options.group ?? 'workers'), options)
    this.#consumer = new Consumer(this.#group, options, error => this.#report(error))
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
          this.#started = true
          this.#ready.resolve()
        } else if (this.#freeSlots() > 0) {
          this.#start(await this.#consumer.read(this.#freeSlots()))
          failures = 0
        } else {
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
  }

  /** A slot is free while its result is being stored, so that a read shares that disk write. */
  #freeSlots(): number {
    if (this.#group.sequential) {
      return this.#lanes.size === 0 ? 1 : 0
    }
    const unstored = this.#consumer.held.size - this.#active.size
    return unstored > this.#concurrency ? 0 : this.#concurrency - this.#active.size
  }

  #start(leases: Lease[]): void {
    leases.forEach(lease => this.#active.add(lease))
    for (const lane of this.#group.lanes(leases)) {
      const done = this.#process(lane).then(() => {
        this.#lanes.delete(done)
        this.#wake()
      })
      this.#lanes.add(done)
    }
  }

  /** Runs the jobs of a lane in order, and abandons the rest after a failure. It never throws. */
  async #process(lane: Lease[]): Promise<void> {
    const acks: Promise<void>[] = []
    let failure: Error | undefined
    for (const lease of lane) {
      if (this.#closing || lease.cancelled) {
        break
      }
      try {
        await this.#handler(lease.job)
      } catch (thrown) {
        failure = lease.cancelled ? undefined : toError(thrown)
        break
      }
      if (lease.lost) {
        break
      }
      acks.push(this.#consumer.ack(lease))
      this.#end(lease)
    }
    const rest = lane.slice(acks.length)
    rest.forEach(lease => this.#end(lease))
    await Promise.all(acks)
    if (failure) {
      const [lease] = rest.splice(0, 1)
      const { id, attempt } = lease.job
      this.#notify(`job ${id} failed in attempt ${attempt}: ${textOf(failure)}`, () => this.emit('failed', lease.job, failure))
      await this.#consumer.fail(lease, failure)
    }
    if (rest.length > 0) {
      await this.#consumer.release(rest)
    }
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
    const drained = this.#fetching.then(() => Promise.all(this.#lanes))
    await Promise.race([drained, this.#expired.promise])
    this.#active.forEach(lease => lease.cancel('the worker is closing'))
    if (await within(GRACE, drained) && this.#started) {
      await within(LEAVE, this.#consumer.leave().catch(() => {}))
    }
    const left = [...this.#consumer.held.values()].filter(lease => !lease.lost).length
    this.#consumer.close()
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

  /** Emits an error, unless it was emitted recently. A fatal one closes the worker. */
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
    const now = performance.now()
    for (const [message, at] of this.#reported) {
      if (now - at >= REPEAT_ERRORS) {
        this.#reported.delete(message)
      }
    }
    if (!this.#reported.has(error.message)) {
      this.#reported.set(error.message, now)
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
      console.error(`millrace: worker of "${this.name}": an event listener failed:`, error)
    }
  }
}

/** Returns a promise that the program need not await, and the functions that settle it. */
function deferred() {
  let resolve!: () => void
  let reject!: (error: Error) => void
  const promise = new Promise<void>((...settle) => { [resolve, reject] = settle })
  promise.catch(() => {})
  return { promise, resolve, reject }
}

/** Waits for a promise, and reports whether it resolved within the timeout. */
async function within(timeout: number, promise: Promise<unknown>): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<boolean>(resolve => {
    timer = setTimeout(resolve, Math.min(timeout, LONGEST_TIMER), false)
  })
  try {
    return await Promise.race([promise.then(() => true), late])
  } finally {
    clearTimeout(timer)
  }
}
