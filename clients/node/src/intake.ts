import type { Consumer } from './consumer.js'
import { gate, type Member } from './gate.js'
import type { Group } from './group.js'
import type { Lease } from './lease.js'

/** For how many milliseconds a suspect is put back while a long one of another worker runs. */
const POSTPONE = 5000
const MAX_RELEASES = 3
const MAX_REMEMBERED = 1000

/**
 * Reads and starts the jobs of a worker, so that a job that crashes the process makes no other job
 * a dead letter. A suspect is a last attempt that may follow a crash.
 *
 * Invariants, within the bounds of the gate:
 *
 *  1. A suspect runs while no other job is running, held or being read.
 *  2. A suspect is not held while other jobs run, since their crash would use up its attempt. But a
 *     released job loses its turn in a fair queue or a topic, and could starve. So after
 *     MAX_RELEASES without a crash, it is held during the drain.
 */
export class Intake implements Member {
  reading?: Promise<unknown>
  readonly #group: Group
  readonly #consumer: Consumer
  readonly #start: (lane: Lease[]) => Promise<void>
  readonly #stopped = new AbortController()
  readonly #releases = new Map<string, number>()
  #careful = false // the latest read has returned a suspect

  /** `start` runs a lane, and resolves once its results are stored. */
  constructor(group: Group, consumer: Consumer, start: (lane: Lease[]) => Promise<void>, readonly wake: () => void) {
    this.#group = group
    this.#consumer = consumer
    this.#start = start
    gate.members.add(this)
  }

  /** Whether this worker must not read now. */
  get paused(): boolean {
    return gate.paused && gate.owner !== this
  }

  /** Reads and starts up to `count` jobs. If it starts a suspect, it waits for the result. */
  async read(count: number): Promise<void> {
    const reading = this.#read(count)
    this.reading = reading
    try {
      await reading
    } catch (error) {
      gate.leave(this)
      throw error
    }
  }

  /** Lets the other workers continue while this one cannot read. */
  yield(): void {
    gate.leave(this)
  }

  /** Ends a drain, because the worker is closing. */
  stop(): void {
    this.#stopped.abort()
  }

  close(): void {
    gate.members.delete(this)
    gate.leave(this)
  }

  async #read(count: number): Promise<void> {
    const leases = await this.#consumer.read(this.#careful ? 1 : count)
    const suspects = await this.#consumer.suspects(leases)
    this.#careful = suspects.length > 0
    if (this.paused || this.#stopped.signal.aborted) {
      await this.#consumer.release(leases)
    } else if (suspects.length === 0) {
      gate.leave(this)
      for (const lane of this.#group.lanes(leases)) {
        void this.#start(lane)
      }
    } else if (gate.owner && gate.owner !== this) {
      await this.#consumer.release(suspects, POSTPONE)
      await this.#consumer.release(leases.filter(lease => !suspects.includes(lease)))
    } else {
      await this.#isolate(leases, suspects)
    }
  }

  async #isolate(leases: Lease[], suspects: Lease[]): Promise<void> {
    gate.enter(this)
    const first = [...this.#group.lanes(leases)].map(([head]) => head).find(head => suspects.includes(head))
    const kept = first && this.#keeps(first.job.id) ? first : undefined
    await this.#consumer.release(leases.filter(lease => lease !== kept))
    if (gate.owner !== this || !gate.paused) { // the release has taken so long that the others have resumed
      await this.#consumer.release(kept ? [kept] : [])
      return
    }
    gate.enter(this)
    await gate.drain(this.#stopped.signal)
    if (kept) {
      gate.pauseFor(gate.patience)
      await this.#start([kept])
      if (gate.overdue) {
        gate.leave(this)
      }
    }
  }

  /** Decides whether a suspect is held or released (invariant 2). */
  #keeps(id: string): boolean {
    const releases = this.#releases.get(id) ?? 0
    if (gate.running.size === 0 || releases >= MAX_RELEASES) {
      this.#releases.delete(id)
      return true
    }
    if (this.#releases.size >= MAX_REMEMBERED) {
      this.#releases.clear()
    }
    this.#releases.set(id, releases + 1)
    return false
  }
}
