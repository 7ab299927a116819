import { clearTimeout, setTimeout } from 'node:timers'
import { now, within } from './time.js'

/** A worker, as the gate sees it. */
export interface Member {
  /** Ends when the jobs of the latest read have started or are released. */
  reading?: Promise<unknown>
  /** Called when the worker may read again. */
  wake(): void
}

/**
 * Lets one worker, the owner, run a job while the others pause. Every wait is bounded, because a
 * handler can run for hours, or wait for a job of a paused worker.
 */
export class Gate {
  /** The bound of each wait, in milliseconds. */
  patience = 30_000
  readonly members = new Set<Member>()
  /** The handlers and results in progress, except those that have outlasted a drain. */
  readonly running = new Set<Promise<unknown>>()
  owner?: Member
  #ownedSince = 0
  #pause?: NodeJS.Timeout

  /** Whether only the owner may start a job. */
  get paused(): boolean {
    return this.#pause !== undefined
  }

  /** Whether the owner should let the others run before its next job. */
  get overdue(): boolean {
    return now() - this.#ownedSince >= this.patience
  }

  /** Pauses the others for as long as a drain and a job may take. The gate must have no other owner. */
  enter(member: Member): void {
    if (this.owner !== member) {
      this.owner = member
      this.#ownedSince = now()
    }
    this.pauseFor(2 * this.patience)
  }

  /** Waits until no handler is running, and no other worker is reading. */
  async drain(signal: AbortSignal): Promise<void> {
    const reads = [...this.members].flatMap(member => member === this.owner ? [] : member.reading ?? [])
    await within(this.patience, Promise.allSettled([...reads, ...this.running]), signal)
    if (!signal.aborted) {
      this.running.clear()
    }
  }

  pauseFor(duration: number): void {
    clearTimeout(this.#pause)
    this.#pause = setTimeout(() => this.#resume(), duration)
  }

  leave(member: Member): void {
    if (this.owner === member) {
      this.owner = undefined
      this.#resume()
    }
  }

  #resume(): void {
    clearTimeout(this.#pause)
    this.#pause = undefined
    this.members.forEach(member => member.wake())
  }
}

/** The gate of all workers in this thread. */
export const gate = new Gate()
