import { isUnsupported } from './errors.js'
import { now } from './time.js'

/** In milliseconds. */
export const limits = {
  missingFor: 60_000, // for how long a server that has rejected an option is assumed to lack it
}

/** An option of a command that older servers, and clusters at a lower feature level, reject. */
export class Feature {
  readonly #isRejection: (error: unknown) => boolean
  #missingUntil = 0

  constructor(isRejection = isUnsupported) {
    this.#isRejection = isRejection
  }

  /** Calls `preferred`, or `fallback` if the server rejects the option, or has done so recently. */
  async use<T>(preferred: () => Promise<T>, fallback: () => Promise<T>): Promise<T> {
    if (now() >= this.#missingUntil) {
      try {
        return await preferred()
      } catch (error) {
        if (!this.#isRejection(error)) {
          throw error
        }
        this.#missingUntil = now() + limits.missingFor
      }
    }
    return fallback()
  }
}
