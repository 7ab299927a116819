import type { Caller, Track } from './caller.js'
import { ignoreMissing, ignoreRejection, textOf, TimeoutError } from './errors.js'
import { describeTopicKey, type GroupInfo, parseGroupInfo } from './group-info.js'
import { field } from './resp.js'
import { groupsOf, parseSettings } from './status.js'
import { now, timeUntil, within } from './time.js'
import type { TypedFields } from './typed-fields.js'

// In milliseconds.
const CACHE = 2000
const INFO_TIMEOUT = 2000 // on a topic, XQ.INFO waits for every shard, but XADD needs only one

/** These fields of a typed job cannot hold its key. */
const RESERVED = ['type', 'data', 'unique', 'priority']

const FAIR = 'FAIRBY tenant'

/** Checks that the server will honor the options of a typed job, and sets UNIQUEBY. */
export class Preflight {
  readonly #caller: Caller
  readonly #group: string
  readonly #track: Track
  #turn: Promise<unknown> = Promise.resolve() // the end of the latest check
  #cached?: { info: GroupInfo, expires: number }
  #fairness?: { isFair: boolean, expires: number }
  #uniqueExpires = 0

  constructor(caller: Caller, group: string, track: Track) {
    this.#caller = caller
    this.#group = group
    this.#track = track
  }

  /** Returns the field by which the queue orders keys. */
  run(needs: TypedFields, timeout: number): Promise<string> {
    return this.#inTurn(timeout, deadline => this.#check(needs, deadline))
  }

  /**
   * Reports whether the group is known to serve tenants in turn. Unlike the checks, it waits for
   * XQ.INFO through an outage, because its answer changes what is stored.
   */
  isFair(timeout: number): Promise<boolean> {
    return this.#inTurn(timeout, async deadline => {
      if (!this.#fairness || now() >= this.#fairness.expires) {
        const reply = await this.#send(deadline, 'XQ.INFO').catch(ignoreRejection)
        this.#fairness = { isFair: parseGroupInfo(reply ?? [], this.#group).sort === FAIR, expires: now() + CACHE }
      }
      return this.#fairness.isFair
    })
  }

  /** Checks run one at a time, so that concurrent adds share one lookup, and keep their order. */
  #inTurn<T>(timeout: number, check: (deadline: number) => Promise<T>): Promise<T> {
    return this.#track(async () => {
      const deadline = now() + timeout
      const checked = this.#turn.then(() => check(deadline))
      this.#turn = checked.catch(() => {})
      if (!await within(timeout, checked)) {
        throw new TimeoutError(`timed out after ${timeout} ms waiting for the server`)
      }
      return checked
    })
  }

  async #check({ key, priority, tenant, unique }: TypedFields, deadline: number): Promise<string> {
    let keyField = 'key'
    if (key !== undefined) {
      keyField = this.#checkKey(await this.#info(deadline))
    } else if (priority !== undefined) {
      this.#checkSort(await this.#info(deadline), 'priority', 'PRIORITYBY priority')
    } else if (tenant !== undefined) {
      this.#checkTenant(await this.#info(deadline))
    }

    if (unique !== undefined && now() >= this.#uniqueExpires) {
      await this.#ensureUnique(deadline)
      this.#uniqueExpires = now() + CACHE
    }
    return keyField
  }

  /** XQ.LAYOUT has the fields of XQ.INFO that describe a topic. If both are rejected, nothing is checked. */
  async #info(deadline: number): Promise<GroupInfo> {
    if (!this.#cached || now() >= this.#cached.expires) {
      const timeout = Math.min((deadline - now()) / 2, INFO_TIMEOUT)
      const reply = await this.#caller.read<unknown[]>(['XQ.INFO', this.#caller.stream], timeout)
        .catch(ignoreMissing)
        .catch(() => this.#send(deadline, 'XQ.LAYOUT'))
        .catch(ignoreRejection)
      this.#cached = { info: parseGroupInfo(reply ?? [], this.#group), expires: now() + CACHE }
    }
    return this.#cached.info
  }

  #checkKey(info: GroupInfo): string {
    if (info.keyField === '' || RESERVED.includes(info.keyField)) {
      throw this.#wrongTopicKey(info, 'key')
    }
    this.#checkSort(info, 'key', `ORDERBY ${info.keyField}`)
    return info.keyField
  }

  #checkTenant(info: GroupInfo): void {
    if (info.isTopic && info.keyField !== 'tenant') {
      throw this.#wrongTopicKey(info, 'tenant')
    }
    this.#checkSort(info, 'tenant', FAIR)
  }

  #wrongTopicKey(info: GroupInfo, option: string): Error {
    return this.#unsupported(option, `the topic ${describeTopicKey(info)}; use a topic with the KEY ${option}`)
  }

  /** A group without consumers may be about to get its settings from the first worker. */
  #checkSort({ sort, consumers }: GroupInfo, option: string, needed: string): void {
    const conflicts = sort === '' ? consumers > 0 : sort !== needed
    if (conflicts) {
      throw this.#unsupported(option, `group "${this.#group}" needs ${needed}, but has ${sort || 'no order'}`)
    }
  }

  async #ensureUnique(deadline: number): Promise<void> {
    const info = await this.#send(deadline, 'XQ.INFO').catch(ignoreMissing) ?? []
    if (field(info, 'shards')) {
      throw this.#unsupported('unique', 'it is a sharded topic; use a stream')
    }
    for (const group of groupsOf(info)) {
      const filter = parseSettings(group).find(([name, [by]]) => name === 'FILTER' && String(by) !== 'unique')
      if (filter) {
        const reason = `group "${String(field(group, 'name'))}" filters on the field ${String(filter[1][0])}`
        throw this.#unsupported('unique', `${reason}, which turns off UNIQUEBY`)
      }
    }
    const index = parseSettings(info).find(([name]) => name === 'UNIQUEBY' || name === 'COMPACTBY')?.flat().join(' ')
    if (index === undefined) {
      await this.#setUnique(deadline)
    } else if (index !== 'UNIQUEBY unique') {
      throw this.#unsupported('unique', `the stream has ${index}, and can have only one index`)
    }
  }

  async #setUnique(deadline: number): Promise<void> {
    const alter = () => this.#send(deadline, 'XQ.ALTER', 'UNIQUEBY', 'unique')
    try {
      await alter()
    } catch (error) {
      ignoreMissing(error)
      await this.#createStream(deadline)
      await alter()
    }
  }

  /**
   * XQ.SET would create the stream too, but remove the retention that a worker has just set. The
   * server accepts the ID 0-1 only if the stream has never had an entry, so MAXLEN 0 deletes no job.
   */
  async #createStream(deadline: number): Promise<void> {
    try {
      await this.#send(deadline, 'XADD', 'MAXLEN', '0', '0-1', 'type', '')
    } catch (error) {
      if (!textOf(error).includes('equal or smaller')) {
        throw error
      }
    }
  }

  /** Retries through outages. The commands are idempotent, and none adds the job. */
  #send(deadline: number, command: string, ...words: string[]): Promise<unknown[]> {
    return this.#caller.read([command, this.#caller.stream, ...words], timeUntil(deadline))
  }

  #unsupported(option: string, reason: string): Error {
    return new Error(`queue "${this.#caller.stream}" does not support the option ${option}: ${reason}`)
  }
}
