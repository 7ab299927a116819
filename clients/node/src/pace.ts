import { now } from './time.js'

// In milliseconds.
const SPACING = 6
const SHORTEST = 500
const LONGEST = 8000 // so that a cancellation is noticed within 10 s
/** A job that is later than this is probably not due yet by the server's clock. */
const LATE = 2000

/** Spaces the lookups of the waits for scheduled jobs that cannot block. */
export class Pace {
  #latest = 0

  /** Returns the pause before the next lookup of a job. `due` is in Unix milliseconds. */
  pause(due: number): number {
    const pause = Math.min(Math.max(this.#latest + SPACING - now(), SHORTEST), LONGEST)
    const left = due - Date.now()
    if (left > -LATE && left < pause) {
      return Math.max(left, -left / 2) + 10
    }
    this.#latest = now() + pause
    return pause
  }
}
