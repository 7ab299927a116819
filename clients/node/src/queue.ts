import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Connection, CONNECTION_OPTIONS, type ConnectionOptions } from './connection.js'
import { isOutage, mayHaveRun, namingKey, retryPause, textOf, UnknownOutcomeError } from './errors.js'
import { encodeFields } from './job.js'
import { checkDuration, checkKeys, checkName } from './options.js'

export interface AddOptions {
  /**
   * A deduplication ID. A job with the same ID is not added again within the stream's
   * deduplication window, 100 s by default. With `delay` or `cron`, it names the schedule.
   */
  id?: string
  /** Adds the job after this many milliseconds, unless one with this `id` is still waiting. */
  delay?: number
  /** Adds the job whenever this cron rule matches. Needs an `id`, whose schedule it replaces. */
  cron?: string
  /** The IANA time zone of `cron`. Default: UTC. */
  timeZone?: string
}

/** How long a call is retried, in milliseconds. It is well within the deduplication window. */
const RETRY_FOR = 30_000

/** The IDMP producer of jobs with a deduplication ID. The Python package uses the same. */
const SHARED_PRODUCER = 'jobs'

/** Adds jobs to a stream or a topic. It connects on first use. */
export class Queue {
  readonly name: string
  readonly #connection: Connection
  readonly #producer = randomUUID()
  readonly #calls = new Set<Promise<unknown>>()
  #added = 0
  #closed = false

  constructor(name: string, options: ConnectionOptions = {}) {
    checkKeys('Queue', options, CONNECTION_OPTIONS)
    this.name = checkName('the name of the queue', name)
    this.#connection = new Connection(options)
  }

  /**
   * Adds a job, and returns its entry ID, or the name of its schedule. Strings and bytes are stored
   * as they are, other values as JSON. It retries through an outage for 30 s without adding a
   * duplicate, and throws UnknownOutcomeError if it cannot find out whether the job was added.
   */
  async add(fields: object, options: AddOptions = {}): Promise<string> {
    checkKeys('add', options, ['id', 'delay', 'cron', 'timeZone'])
    const entry = ['*', ...encodeFields(fields)]
    const id = options.id === undefined ? undefined : checkName('id', options.id)
    const delay = checkDuration('delay', options.delay ?? 0)
    if (options.cron !== undefined) {
      if (id === undefined || options.delay !== undefined) {
        throw new TypeError('cron needs an id, which names the schedule, and cannot have a delay')
      }
      const zone = options.timeZone === undefined ? [] : ['TZ', checkName('timeZone', options.timeZone)]
      const rule = ['CRON', checkName('cron', options.cron), ...zone]
      await this.#call(`schedule "${id}"`, () => ['XQ.SCHEDULE', this.name, id, ...rule, ...entry])
      return id
    }
    if (options.timeZone !== undefined) {
      throw new TypeError('timeZone applies only to cron')
    }
    if (delay > 0) {
      return this.#addDelayed(id ?? randomUUID(), delay, entry)
    }
    const identity = id === undefined ? [this.#producer, String(++this.#added)] : [SHARED_PRODUCER, id]
    const { reply } = await this.#call<Buffer>('the job', () => ['XADD', this.name, 'IDMP', ...identity, ...entry])
    return reply.toString()
  }

  /** Cancels a delayed or recurring job. Returns false if none with this ID is waiting. */
  async cancel(id: string): Promise<boolean> {
    checkName('id', id)
    const what = `the cancellation of "${id}"`
    const { reply, repeated } = await this.#call<number>(what, () => ['XQ.CANCEL', this.name, id])
    if (reply === 0 && repeated) {
      throw this.#unknown(what, 'a reply was lost, and the job is no longer scheduled')
    }
    return reply > 0
  }

  /** Waits for the calls in progress, and closes the connection. */
  async close(): Promise<void> {
    this.#closed = true
    await Promise.allSettled(this.#calls)
    this.#connection.close()
  }

  /** NX detects a repetition only until the job is due, because its name is then free again. */
  async #addDelayed(name: string, delay: number, entry: Command): Promise<string> {
    const what = `delayed job "${name}"`
    const due = performance.now() + delay
    const command = () => {
      const left = Math.min(Math.max(Math.ceil(due - performance.now()), 0), delay)
      return ['XQ.SCHEDULE', this.name, name, 'NX', 'IN', String(left), ...entry]
    }
    const { reply, repeated } = await this.#call<number>(what, command, due)
    if (reply === 1 && repeated && performance.now() >= due) {
      throw this.#unknown(what, 'a retry ended after the due time, so the job may run twice')
    }
    return name
  }

  async #call<T>(what: string, command: () => Command, due = Infinity) {
    if (this.#closed) {
      throw new Error(`queue "${this.name}" is closed`)
    }
    const call = this.#retry<T>(what, command, due)
    this.#calls.add(call)
    try {
      return await call
    } finally {
      this.#calls.delete(call)
    }
  }

  /** Sends a command until it gets a reply. Once it may have run, it is not sent after `due`. */
  async #retry<T>(what: string, command: () => Command, due: number) {
    let deadline = performance.now() + RETRY_FOR
    let repeated = false // an earlier attempt may have run
    let failure: unknown
    for (let failures = 0; performance.now() < deadline; failures++) {
      try {
        if (failures > 0) {
          await this.#connection.connect() // can take seconds, so check the deadline again
          if (performance.now() >= deadline) {
            break
          }
        }
        return { reply: await this.#connection.send<T>(command()), repeated }
      } catch (error) {
        failure = error
      }
      if (mayHaveRun(failure)) {
        repeated = true
        deadline = Math.min(deadline, due)
      }
      if (!isOutage(failure)) {
        break
      }
      await sleep(retryPause(failures))
    }
    throw repeated ? this.#unknown(what, failure) : namingKey(failure, this.name)
  }

  #unknown(what: string, cause: unknown): Error {
    const text = `queue "${this.name}": the outcome of ${what} is unknown: ${textOf(cause)}`
    return new UnknownOutcomeError(text, { cause })
  }
}
