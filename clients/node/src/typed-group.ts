// The settings that a worker of typed jobs gives its group. They are those of the Go package messaging/jobs.
import type { GroupInfo } from './group-info.js'
import { DEFAULT_CONSUMER_IDLE, type GroupSettings, SORTS } from './settings.js'

const DEFAULT_HISTORY = 86_400_000
/** The highest limit of DEADLETTER. */
const MAX_DELIVERIES = 1_000_000
const STREAM_LIMITS = ['MAXLEN', 'MAXAGE', 'MAXBYTES', 'REFUSE', 'REFUSEBYTES', 'COMPACTBY']

export class TypedGroup {
  readonly #stream: string
  readonly #attempts: number
  readonly #prioritized: boolean

  /** `attempts` is the most of any type. */
  constructor(stream: string, attempts: number, prioritized: boolean) {
    this.#stream = stream
    this.#attempts = Math.min(attempts, MAX_DELIVERIES)
    this.#prioritized = prioritized
  }

  /** Returns the settings to send. Throws if the group sorts its jobs in another way. */
  settingsFor(info: GroupInfo): GroupSettings {
    const lacks = (name: string) => !info.used && !info.settings.has(name)
    return {
      ...this.#order(info),
      maxAttempts: lacks('DEADLETTER') ? this.#attempts : this.raisedLimit(info),
      history: lacks('HISTORY') ? DEFAULT_HISTORY : undefined,
      consumerIdle: lacks('CONSUMERIDLE') ? DEFAULT_CONSUMER_IDLE : undefined,
    }
  }

  /** Returns the worker's attempts if the group allows fewer. */
  raisedLimit({ settings }: GroupInfo): number | undefined {
    return Number(settings.get('DEADLETTER')?.[0] ?? Infinity) < this.#attempts ? this.#attempts : undefined
  }

  /** Reports whether the stream should delete finished jobs: nobody has configured the queue, or needs its entries. */
  deletesFinished({ settings, used, ownsStream, streamSettings }: GroupInfo): boolean {
    return settings.size === 0 && !used && ownsStream && !STREAM_LIMITS.some(name => streamSettings.has(name))
  }

  #order({ settings, streamSettings, keyField }: GroupInfo): GroupSettings {
    const needs = this.#prioritized ? 'PRIORITYBY priority' : keyField && `ORDERBY ${keyField}`
    const compactBy = streamSettings.get('COMPACTBY')?.[0].toString()
    if (compactBy !== undefined && needs && needs !== `ORDERBY ${compactBy}`) {
      throw new Error(`"${this.#stream}" is compacted by ${compactBy}, and its queues are ordered by that field, ` +
        `but this worker needs ${needs}; use another stream`)
    }
    const sort = SORTS.find(name => settings.has(name))
    const has = sort ? `${sort} ${String(settings.get(sort)?.[0])}` : ''
    if (has === needs) {
      return {}
    }
    if (has) {
      throw new Error(`the group of "${this.#stream}" has ${has}, but this worker needs ${needs || 'no order'}; ` +
        'give all workers the same option prioritized, or unset the order')
    }
    return this.#prioritized ? { priorityBy: 'priority' } : { orderBy: keyField }
  }
}
