import type { Connection } from './connection.js'
import { parseGroupInfo } from './group-info.js'
import { now } from './time.js'

// How long an answer is used, in milliseconds.
const WHILE_UNDECIDED = 2000
const ONCE_DECIDED = 60_000 // on a topic, XQ.INFO waits for every shard, and so can delay the other lookups

/** Finds out whether a wait for a result is futile, because the group forgets its finished jobs. */
export class HistoryCheck {
  readonly #connection: Connection
  readonly #stream: string
  readonly #group: string
  #dueAt = 0

  constructor(connection: Connection, stream: string, group: string) {
    this.#connection = connection
    this.#stream = stream
    this.#group = group
  }

  /** Like `isMissing`, but returns false if a recent check has. */
  async isMissingIfDue(): Promise<boolean> {
    return now() >= this.#dueAt && this.isMissing()
  }

  /** Returns false if XQ.INFO fails, or if no worker has started: the first one may set HISTORY. */
  async isMissing(): Promise<boolean> {
    this.#dueAt = now() + WHILE_UNDECIDED
    const reply = await this.#connection.send<unknown[]>(['XQ.INFO', this.#stream, this.#group]).catch(() => undefined)
    const info = reply && parseGroupInfo(reply, this.#group)
    if (!info || info.settings.has('HISTORY')) {
      this.#dueAt = now() + ONCE_DECIDED
    } else if (info.used || info.consumers > 0) {
      this.#dueAt = 0
      return true
    }
    return false
  }
}
