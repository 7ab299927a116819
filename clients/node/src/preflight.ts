import type { Caller } from './caller.js'
import { ignoreMissing, isOutage, textOf, TimeoutError } from './errors.js'
import { ErrorReply, field } from './resp.js'
import { SORTS } from './settings.js'
import { parseSettings } from './status.js'
import { now, within } from './time.js'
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
  readonly #track: <T>(start: () => Promise<T>) => Promise<T>
  #turn: Promise<unknown> = Promise.resolve() // the end of the latest check
  #info: unknown[] = []
  #infoExpires = 0
  #uniqueExpires = 0

  /** `track` runs a call unless the queue is closed. */
  constructor(caller: Caller, group: string, track: <T>(start: () => Promise<T>) => Promise<T>) {
    this.#caller = caller
    this.#group = group
    this.#track = track
  }

  /** Returns the field by which the queue orders keys. */
  run(needs: TypedFields, timeout: number): Promise<string> {
    return this.#inTurn(timeout, deadline => this.#check(needs, deadline))
  }

  /** Reports whether the group is known to serve tenants in turn. */
  isFair(timeout: number): Promise<boolean> {
    return this.#inTurn(timeout, async deadline => {
      await this.#refresh(deadline)
      return sortOf(this.#ownGroup() ?? []) === FAIR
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
      await this.#refresh(deadline)
      keyField = this.#keyField()
      this.#checkSort('key', `ORDERBY ${keyField}`)
    } else if (priority !== undefined) {
      await this.#refresh(deadline)
      this.#checkSort('priority', 'PRIORITYBY priority')
    } else if (tenant !== undefined) {
      await this.#refresh(deadline)
      this.#checkTenantKey()
      this.#checkSort('tenant', FAIR)
    }
    if (unique !== undefined && now() >= this.#uniqueExpires) {
      await this.#ensureUnique(deadline)
      this.#uniqueExpires = now() + CACHE
    }
    return keyField
  }

  /** XQ.LAYOUT has the fields of XQ.INFO that describe a topic. If both are rejected, nothing is checked. */
  async #refresh(deadline: number): Promise<void> {
    if (now() < this.#infoExpires) {
      return
    }
    const { stream } = this.#caller
    const timeout = Math.min((deadline - now()) / 2, INFO_TIMEOUT)
    const reply = await this.#caller.read<unknown[]>(['XQ.INFO', stream], timeout)
      .catch(ignoreMissing)
      .catch(() => this.#send(deadline, 'XQ.LAYOUT'))
      .catch(ignoreRejection)
    this.#info = reply ?? []
    this.#infoExpires = now() + CACHE
  }

  #keyField(): string {
    if (!field(this.#info, 'shards')) {
      return 'key'
    }
    const name = String(field(this.#info, 'key'))
    if (name === '' || RESERVED.includes(name)) {
      throw this.#wrongTopicKey('key', name)
    }
    return name
  }

  #checkTenantKey(): void {
    const name = String(field(this.#info, 'key'))
    if (field(this.#info, 'shards') && name !== 'tenant') {
      throw this.#wrongTopicKey('tenant', name)
    }
  }

  #wrongTopicKey(option: string, name: string): Error {
    const layout = name === '' ? 'has no KEY' : `has the KEY ${name}`
    return this.#unsupported(option, `the topic ${layout}; use a topic with the KEY ${option}`)
  }

  #ownGroup(): unknown[] | undefined {
    return groupsOf(this.#info).find(group => String(field(group, 'name')) === this.#group)
  }

  /** A group without consumers may be about to get its settings from the first worker. */
  #checkSort(option: string, needed: string): void {
    const group = this.#ownGroup()
    if (!group) {
      return
    }
    const sort = sortOf(group)
    const conflicts = sort === undefined ? Number(field(group, 'consumers')) > 0 : sort !== needed
    if (conflicts) {
      throw this.#unsupported(option, `group "${this.#group}" needs ${needed}, but has ${sort ?? 'no order'}`)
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
    return this.#caller.read([command, this.#caller.stream, ...words], Math.max(Math.ceil(deadline - now()), 1))
  }

  #unsupported(option: string, reason: string): Error {
    return new Error(`queue "${this.#caller.stream}" does not support the option ${option}: ${reason}`)
  }
}

function groupsOf(info: unknown[]): unknown[][] {
  return (field(info, 'groups') ?? []) as unknown[][]
}

function sortOf(group: unknown[]): string | undefined {
  return parseSettings(group).find(([name]) => SORTS.includes(name))?.flat().join(' ')
}

function ignoreRejection(error: unknown): undefined {
  if (!(error instanceof ErrorReply) || isOutage(error)) {
    throw error
  }
}
