// What the waits of a queue share, whether for a job or for a workflow.
import { Connection, type ConnectionOptions } from './connection.js'
import { TimeoutError } from './errors.js'
import type { Command } from './resp.js'
import { pause, within } from './time.js'

/** This many waits block on a connection of their own. The others poll on a shared one. */
const BLOCKING = 4
// In milliseconds.
const BLOCK = 2000
const FIRST_POLL = 10
const LONGEST_POLL = 500
const POLLS_PER_MS = 5 // of all waits together

export interface WaitOptions {
  /** Throws TimeoutError after this many milliseconds. Default: no limit. */
  timeout?: number
  /** Ends the wait, but not the work that it waits for. */
  signal?: AbortSignal
}

export class Wait {
  /** Why the wait continues, for the error after its timeout. */
  reason = 'the server has not replied'
  /** The next pause between two polls, in milliseconds. */
  delay = FIRST_POLL

  /** `signal` is aborted when the wait has ended, for any reason. */
  constructor(readonly signal: AbortSignal) {}

  resetDelay(): void {
    this.delay = FIRST_POLL
  }
}

/** Ends waits by their timeouts and signals, and lends them connections on which they can block. */
export class Waits {
  readonly #stream: string
  readonly #blocking: Connection[]
  readonly #free: Connection[]
  readonly #all = new Set<AbortController>()
  /** The waits of each signal share one listener, because Node warns about more than ten. */
  readonly #signals = new Map<AbortSignal, { waits: Set<AbortController>, abort: () => void }>()
  #closed?: Error

  constructor(stream: string, options: ConnectionOptions) {
    this.#stream = stream
    this.#blocking = Array.from({ length: BLOCKING }, () => new Connection(options))
    this.#free = [...this.#blocking]
  }

  get canBlock(): boolean {
    return this.#free.length > 0
  }

  /** A wait that can last for days leaves one connection to the others. */
  get canBlockLong(): boolean {
    return this.#free.length > 1
  }

  /** Returns the outcome of `observe`, unless the wait ends first. `what` names its object in errors. */
  async run<T>(what: string, { timeout = Infinity, signal }: WaitOptions, observe: (wait: Wait) => Promise<T>): Promise<T> {
    signal?.throwIfAborted()
    if (this.#closed) {
      throw new Error(this.#closed.message)
    }

    const end = new AbortController()
    const wait = new Wait(end.signal)
    const unfollow = signal && this.#follow(signal, end)
    this.#all.add(end)
    try {
      const outcome = observe(wait)
      if (!await within(timeout, outcome, end.signal)) {
        end.signal.throwIfAborted()
        throw new TimeoutError(`queue "${this.#stream}": timed out after ${timeout} ms waiting for ${what}: ${wait.reason}`)
      }
      return await outcome
    } finally {
      end.abort('ended')
      this.#all.delete(end)
      unfollow?.()
    }
  }

  /** Sends a command, followed by BLOCK and any further options. Needs `canBlock`. */
  async block(command: Command, options: Command = []): Promise<unknown[]> {
    const connection = this.#free.pop() as Connection
    try {
      return await connection.send([...command, 'BLOCK', String(BLOCK), ...options])
    } finally {
      this.#free.push(connection)
    }
  }

  /** Pauses a wait that polls, each time for longer. */
  async pause(wait: Wait): Promise<void> {
    await pause(Math.max(wait.delay, this.#all.size / POLLS_PER_MS), wait.signal)
    wait.delay = Math.min(wait.delay * 1.5, LONGEST_POLL)
  }

  /** Rejects the waits with this error, and closes the connections. */
  close(error: Error): void {
    this.#closed = error
    this.#all.forEach(wait => wait.abort(error))
    this.#blocking.forEach(connection => connection.close())
  }

  #follow(signal: AbortSignal, wait: AbortController): () => void {
    const waits = this.#signals.get(signal)?.waits ?? new Set()
    const abort = this.#signals.get(signal)?.abort ?? (() => waits.forEach(wait => wait.abort(signal.reason)))
    this.#signals.set(signal, { waits: waits.add(wait), abort })
    signal.addEventListener('abort', abort)
    return () => {
      waits.delete(wait)
      if (waits.size === 0) {
        signal.removeEventListener('abort', abort)
        this.#signals.delete(signal)
      }
    }
  }
}
