// The settings that a worker of typed jobs gives its group. They are those of the Go package messaging/jobs.
import { describeTopicKey, type GroupInfo } from './group-info.js'
import { DEFAULT_CONSUMER_IDLE, type GroupSettings } from './settings.js'

const DEFAULT_HISTORY = 86_400_000
/** The highest limit of DEADLETTER. */
const MAX_DELIVERIES = 1_000_000
const STREAM_LIMITS = ['MAXLEN', 'MAXAGE', 'MAXBYTES', 'REFUSE', 'REFUSEBYTES', 'COMPACTBY']
/** The most types that a read can name. */
const MAX_TYPES = 1024

export const TYPED_GROUP = 'workers'

/** The option of typed jobs by which a queue sorts them. */
export type Order = 'key' | 'priority' | 'tenant'

export class TypedGroup {
  /** The option of XREADGROUP that asks for the worker's types. It is empty if there are too many. */
  readonly readOption: string[]
  readonly #stream: string
  readonly #attempts: number
  readonly #order: Order

  /** `attempts` is the most of any type. */
  constructor(stream: string, types: string[], attempts: number, order: Order) {
    this.readOption = types.length > MAX_TYPES ? [] : ['TYPES', String(types.length), ...types]
    this.#stream = stream
    this.#attempts = Math.min(attempts, MAX_DELIVERIES)
    this.#order = order
  }

  /** Returns the settings to send. Throws if the group sorts its jobs in another way. */
  settingsFor(info: GroupInfo): GroupSettings {
    const lacks = (name: string) => !info.used && !info.settings.has(name)
    return {
      ...this.#sortSettings(info),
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

  #sortSettings(info: GroupInfo): GroupSettings {
    const [needs, settings] = this.#neededSort(info)
    const compactBy = info.streamSettings.get('COMPACTBY')?.[0].toString()
    if (compactBy !== undefined && needs && needs !== `ORDERBY ${compactBy}`) {
      throw new Error(`"${this.#stream}" is compacted by ${compactBy}, and its queues are ordered by that field, ` +
        `but this worker needs ${needs}; use another stream`)
    }

    if (info.sort === needs) {
      return {}
    }
    if (info.sort) {
      throw this.#otherSort(info, needs)
    }
    return settings
  }

  /** Returns the sort as XQ.INFO reports it, and as settings. */
  #neededSort(info: GroupInfo): [string, GroupSettings] {
    const { isTopic, keyField } = info
    switch (this.#order) {
      case 'key':
        return [keyField && `ORDERBY ${keyField}`, { orderBy: keyField }]
      case 'priority':
        return ['PRIORITYBY priority', { priorityBy: 'priority' }]
      case 'tenant':
        if (isTopic && keyField !== 'tenant') {
          throw new Error(`the topic "${this.#stream}" ${describeTopicKey(info)}, but a fair worker needs a topic with the KEY tenant`)
        }
        return ['FAIRBY tenant', { fairBy: 'tenant' }]
    }
  }

  #otherSort({ settings, sort: has }: GroupInfo, needs: string): Error {
    const [sort, field] = has.split(' ')
    const dependents = ['BATCH', 'KEYLIMIT', 'KEYRATE'].filter(name => settings.has(name))
    const command = ['XQ.ALTER', this.#stream, 'GROUP', TYPED_GROUP, needs, 'UNSET', sort, ...dependents].filter(Boolean).join(' ')
    const ifFair = field === 'tenant' ? 'set the option fair' : 'use a plain Worker for that field'
    const advice = sort === 'FAIRBY' ? `the queue is fair, so ${ifFair}` : 'give all workers the same options prioritized and fair'
    return new Error(`the group of "${this.#stream}" has ${has}, but this worker needs ${needs || 'no order'}; ${advice}, ` +
      `or replace the order, also for the waiting jobs, with: ${command}`)
  }
}
