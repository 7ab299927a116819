import type { Connection } from './connection.js'
import { isOutage, mayHaveRun, namingKey, retryPause, textOf, TimeoutError, UnknownOutcomeError } from './errors.js'
import type { Ticket } from './link.js'
import { type Command, ErrorReply, field } from './resp.js'
import { now, pause, within } from './time.js'

/** The default deadline of a call, in milliseconds. It is well within the deduplication window. */
export const CALL_TIMEOUT = 30_000

/** The server's default, which is assumed if the user may not run XINFO STREAM. */
const DEFAULT_WINDOW = { duration: 100_000, size: 1_000_000 }
const WINDOW_CACHE = 10_000
/** The part of the window in which a job is resent. The rest is for the retry to be applied. */
const RESEND_SHARE = 0.8

/** Runs a call unless the queue is closed, and makes `close` wait for it. */
export type Track = <T>(start: () => Promise<T>) => Promise<T>

export interface Call<T> {
  /** Describes a write in errors. A read has none, since its outcome does not matter. */
  what?: string
  timeout?: number
  send: (ticket: Ticket) => Promise<T>
  /** Returns until when a command that may have run at `first` can be sent again. Default: always. */
  resendBefore?: (first: number) => number | Promise<number>
}

/** Retries the calls of a Queue through outages, as far as that adds no duplicate. */
export class Caller {
  #window?: Promise<typeof DEFAULT_WINDOW>
  #windowAt = 0
  #ids = 0 // the idempotent IDs used so far

  constructor(readonly stream: string, readonly connection: Connection) {}

  async read<T>(command: Command, timeout?: number): Promise<T> {
    const { reply } = await this.call({ timeout, send: ticket => this.connection.send<T>(command, ticket) })
    return reply
  }

  /** Sends a write that is safe to repeat. */
  write<T>(what: string, command: Command, timeout?: number) {
    return this.call({ what, timeout, send: ticket => this.connection.send<T>(command, ticket) })
  }

  /**
   * Sends a write with a number of idempotent IDs, and repeats it only while the server has them.
   * The window of a delayed job begins when it is `due`.
   */
  async deduplicated<T>(what: string, ids: number, timeout: number, send: Call<T>['send'], due = 0): Promise<T> {
    const earlier = this.#ids
    this.#ids += ids
    let forgotten = Infinity
    const resendBefore = async (first: number) => {
      const { duration, size } = await this.window()
      const start = Math.max(first, due)
      forgotten = start + duration
      return this.#ids - earlier > size ? 0 : start + duration * RESEND_SHARE
    }
    const { reply } = await this.call({ what, timeout, send, resendBefore })
    if (now() > forgotten) {
      throw this.unknown(what, 'a retry ended after the deduplication window, and may have added a duplicate')
    }
    return reply
  }

  /** Returns the reply, and whether an earlier attempt may have run. */
  async call<T>({ what, timeout = CALL_TIMEOUT, send, resendBefore }: Call<T>) {
    const deadline = now() + timeout
    const ticket = { sendBefore: deadline, sent: false }
    let first: number | undefined // the start of the first attempt that may have run
    let failure: unknown
    const resend = async (first: number) => {
      const limit = await resendBefore?.(first) ?? Infinity
      ticket.sendBefore = Math.min(ticket.sendBefore, limit)
      if (now() >= ticket.sendBefore) {
        throw failure
      }
      return send(ticket)
    }
    for (let failures = 0; now() < ticket.sendBefore; failures++) {
      const began = now()
      try {
        const reply = first === undefined ? send(ticket) : resend(first)
        if (await within(deadline - began, reply)) {
          return { reply: await reply, repeated: first !== undefined }
        }
        break
      } catch (error) {
        failure = error
        ticket.sent = false
      }
      if (mayHaveRun(failure)) {
        first ??= began
      }
      if (!isOutage(failure)) {
        break
      }
      await pause(Math.min(retryPause(failures), ticket.sendBefore - now()))
    }
    ticket.sendBefore = 0 // an attempt may still be waiting for a connection
    failure ??= new TimeoutError(`timed out after ${timeout} ms waiting for the server`)
    throw what && (ticket.sent || first !== undefined) ? this.unknown(what, failure) : namingKey(failure, this.stream)
  }

  /** Returns the stream's deduplication window, in milliseconds and IDs. */
  window(): Promise<typeof DEFAULT_WINDOW> {
    if (!this.#window || now() - this.#windowAt > WINDOW_CACHE) {
      this.#windowAt = now()
      this.#window = this.#readWindow()
    }
    return this.#window
  }

  unknown(what: string, cause: unknown): Error {
    const text = `queue "${this.stream}": the outcome of ${what} is unknown: ${textOf(cause)}`
    return new UnknownOutcomeError(text, { cause })
  }

  async #readWindow(): Promise<typeof DEFAULT_WINDOW> {
    try {
      const reply = await this.connection.send<unknown[]>(['XINFO', 'STREAM', this.stream])
      return {
        duration: Number(field(reply, 'idmp-duration')) * 1000 || DEFAULT_WINDOW.duration,
        size: Number(field(reply, 'idmp-maxsize')) || DEFAULT_WINDOW.size,
      }
    } catch (error) {
      if (error instanceof ErrorReply && !isOutage(error)) {
        return DEFAULT_WINDOW
      }
      this.#window = undefined
      throw error
    }
  }
}
