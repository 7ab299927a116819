import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Caller } from './caller.js'
import { AddManyError, codeOf, isOutage, mayHaveRun, textOf, UnknownOutcomeError } from './errors.js'
import type { Ticket } from './link.js'
import { type Command, encode, ErrorReply, join } from './resp.js'
import { deferred, within } from './time.js'

const FIRST_BATCH = 100 // until the stream exists, the size of its deduplication window is unknown
const MAX_BATCH = 1000
const MAX_BATCH_SIZE = 256 << 10
const MULTI = encode(['MULTI'])
const EXEC = encode(['EXEC'])

/** An encoded XADD. */
type Add = string | Buffer

/**
 * One call of addMany. It encodes the next batch while one is in flight, and never waits for a batch
 * to fill.
 *
 * A batch is a transaction, so that no job is added after a rejected one. Without permission for
 * that, or across the partitions of a topic, it is a pipeline.
 */
export class Bulk {
  /** This many of the first jobs are stored. */
  added = 0
  #uncertain = 0 // this many after those may be stored
  readonly #caller: Caller
  readonly #timeout: number
  readonly #waiting: Add[] = []
  #waitingSize = 0
  #batchLimit?: number
  #transactions?: boolean
  #ended = false // by the source or by an error
  #sourceFailure?: { cause: unknown }
  #filled = deferred()
  #taken = deferred()

  constructor(caller: Caller, timeout: number) {
    this.#caller = caller
    this.#timeout = timeout
  }

  async run<T>(jobs: Iterable<T> | AsyncIterable<T>, commandOf: (job: T) => Command): Promise<number> {
    void this.#fill(jobs, commandOf)
    try {
      await this.#sendAll()
      return this.added
    } catch (cause) {
      this.#ended = true
      this.#taken.resolve()
      const perhaps = this.#uncertain > 0 ? `, and perhaps some of the next ${this.#uncertain}` : ''
      const text = `queue "${this.#caller.stream}": addMany has added the first ${this.added} jobs${perhaps}: ${textOf(cause)}`
      throw new AddManyError(text, this.added, this.#uncertain, { cause })
    }
  }

  async #fill<T>(jobs: Iterable<T> | AsyncIterable<T>, commandOf: (job: T) => Command): Promise<void> {
    try {
      if (Symbol.asyncIterator in jobs) {
        for await (const job of jobs) {
          if (!this.#push(commandOf(job)) && !await this.#awaitSpace()) {
            break
          }
        }
      } else {
        for (const job of jobs) { // for await would cost several promises per job
          if (!this.#push(commandOf(job)) && !await this.#awaitSpace()) {
            break
          }
        }
      }
    } catch (cause) {
      this.#sourceFailure = { cause }
    }
    this.#ended = true
    this.#filled.resolve()
  }

  get #full(): boolean {
    return this.#waiting.length >= MAX_BATCH || this.#waitingSize >= MAX_BATCH_SIZE
  }

  /** Returns whether another job can follow at once. */
  #push(command: Command): boolean {
    const add = encode(command)
    this.#waitingSize += add.length
    if (this.#waiting.push(add) === 1) {
      this.#filled.resolve()
    }
    return !this.#ended && !this.#full
  }

  /** Returns false if the call has failed. */
  async #awaitSpace(): Promise<boolean> {
    while (!this.#ended && this.#full) {
      this.#taken = deferred()
      await this.#taken.promise
      await nextTurn()
      await nextTurn() // by now the batch is written, so the server works while the next is encoded
    }
    return !this.#ended
  }

  async #sendAll(): Promise<void> {
    while (!this.#ended || this.#waiting.length > 0) {
      if (this.#waiting.length === 0) {
        this.#filled = deferred()
        await this.#filled.promise
        await nextTurn()
        continue
      }
      if (this.added > 0) {
        this.#batchLimit ??= await this.#windowSize()
      }
      const batch = this.#waiting.splice(0, this.#batchLimit ?? FIRST_BATCH)
      this.#waitingSize -= batch.reduce((size, add) => size + add.length, 0)
      this.#taken.resolve()
      await this.#store(batch)
    }
    if (this.#sourceFailure) {
      throw this.#sourceFailure.cause
    }
  }

  async #windowSize(): Promise<number | undefined> {
    const size = this.#caller.window().then(window => window.size, () => undefined)
    return await within(this.#timeout, size) ? size : undefined
  }

  async #store(batch: Add[]): Promise<void> {
    if (this.#transactions === undefined) { // after a rejected MULTI, the commands would run one by one
      const send = (ticket: Ticket) => this.#caller.connection.exchange(join([MULTI, EXEC]), 2, ticket)
      const { reply } = await this.#caller.call({ timeout: this.#timeout, send })
      this.#transactions = !reply.some(isRejection)
    }
    const stored = batch.map(() => false)
    try {
      await this.#caller.deduplicated('a batch', batch.length, this.#timeout, ticket => this.#attempt(batch, stored, ticket))
      this.added += batch.length
    } catch (error) {
      const certain = [...stored, false].indexOf(false)
      const possible = error instanceof UnknownOutcomeError ? batch.length : stored.lastIndexOf(true) + 1
      this.added += certain
      this.#uncertain = possible - certain
      throw error
    }
  }

  /** Sends the jobs that are not known to be stored, and marks those that now are. */
  async #attempt(batch: Add[], stored: boolean[], ticket: Ticket): Promise<void> {
    const missing = [...batch.keys()].filter(i => !stored[i])
    const replies = await this.#exchange(missing.map(i => batch[i]), ticket)
    replies.forEach((reply, n) => { stored[missing[n]] = !isRejection(reply) })
    const errors = replies.filter(isRejection)
    if (errors.length > 0) {
      throw errors.find(mayHaveRun) ?? errors.find(error => !isOutage(error)) ?? errors[0]
    }
  }

  /** Returns a reply for each job. */
  async #exchange(adds: Add[], ticket: Ticket): Promise<unknown[]> {
    const { connection } = this.#caller
    if (this.#transactions && adds.length > 1) {
      const replies = await connection.exchange(join([MULTI, ...adds, EXEC]), adds.length + 2, ticket)
      const error = replies.find(isRejection)
      if (!error) {
        return replies.at(-1) as unknown[]
      }
      if (error === replies[0]) {
        return replies.slice(1, -1)
      }
      const reason = new ErrorReply(error.message.replace(/^EXECABORT .*? because of: /, ''))
      if (codeOf(reason) !== 'CROSSSLOT') {
        throw reason
      }
      this.#transactions = false
    }
    return connection.exchange(join(adds), adds.length, ticket)
  }
}

function isRejection(reply: unknown): reply is ErrorReply {
  return reply instanceof ErrorReply
}
