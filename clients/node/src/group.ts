import type { Connection } from './connection.js'
import { codeOf, isFatal, MAX_DELAY, namingKey, textOf } from './errors.js'
import { type Lease, pairs } from './job.js'
import { check, checkCount, checkDuration, checkName } from './options.js'

/** Settings of the consumer group, for all its workers. Those left out keep their values. */
export interface GroupSettings {
  /** Redelivers a job after this many milliseconds without a heartbeat. For a new group: 30,000. */
  ackWait?: number
  /** Moves a job to the dead-letter queue after this many attempts. For a new group: no limit. */
  maxAttempts?: number
  /** The dead-letter queue of `maxAttempts`. Default: the current one, or `{name}.dead`. */
  deadLetter?: string
  /** The retry delay in milliseconds, which doubles from `first` up to `longest`. */
  backoff?: [first: number, longest: number]
  /** Runs jobs with the same value in this field one at a time, in order. */
  orderBy?: string
  /** Lets one read return this many jobs of an `orderBy` value. */
  batch?: number
  /** Delivers all jobs to one worker at a time, in order. */
  exclusive?: boolean
}

export const GROUP_SETTINGS = ['ackWait', 'maxAttempts', 'deadLetter', 'backoff', 'orderBy', 'batch', 'exclusive']

const DEFAULT_ACK_WAIT = 30_000

/** A group that does not exist. The server checks permissions and settings before it reports that. */
const MISSING_GROUP = 'millrace-settings-check'

/** The number of values after a setting's name in XQ.INFO, where it is not 1. */
const VALUES: Record<string, number> = {
  EXCLUSIVE: 0, PERSHARD: 0, BACKOFF: 2, DEADLETTER: 2, FILTER: 2, RATE: 2, KEYRATE: 2,
}

/** Creates and configures a consumer group, and follows the settings that concern a worker. */
export class Group {
  ackWait = DEFAULT_ACK_WAIT
  #orderBy?: Buffer
  #exclusive = false
  readonly #named: GroupSettings
  readonly #words: string[]

  constructor(readonly stream: string, readonly name: string, named: GroupSettings) {
    this.#named = { ...named }
    this.#words = settingWords(named)
  }

  /** Whether all jobs are in one order. */
  get sequential(): boolean {
    return this.#exclusive && !this.#orderBy
  }

  /** Creates the group if necessary, and sends the settings that the program has named. */
  async setUp(connection: Connection): Promise<void> {
    let created = false
    try {
      let info = await this.#info(connection).catch(ignoreMissing)
      if (!info) {
        created = await this.#create(connection)
        info = await this.#info(connection)
      }
      const words = this.#changes(info.settings, info.used)
      if (words.length > 0) {
        await connection.send(['XQ.ALTER', this.stream, 'GROUP', this.name, ...words])
      }
      created = false
      await this.refresh(connection)
    } catch (error) {
      if (created && isFatal(error)) { // below feature level 5, the server checks no values in advance
        const left = `group "${this.name}" of "${this.stream}" was created without its settings`
        throw new Error(`${textOf(error)}; ${left}: correct them, or delete the group`, { cause: error })
      }
      throw namingKey(error, this.stream)
    }
  }

  /** Creates the group if the server accepts its settings. Returns false if another client was first. */
  async #create(connection: Connection): Promise<boolean> {
    const words = this.#changes(new Map(), false)
    await connection.send(['XQ.ALTER', this.stream, 'GROUP', MISSING_GROUP, ...words]).catch(ignoreMissing)
    try {
      await connection.send(['XGROUP', 'CREATE', this.stream, this.name, '0', 'MKSTREAM'])
      return true
    } catch (error) {
      if (codeOf(error) !== 'BUSYGROUP') {
        throw error
      }
      return false
    }
  }

  /** Returns the words of XQ.ALTER for a group that has these settings. */
  #changes(settings: Map<string, Buffer[]>, used: boolean): (string | Buffer)[] {
    const { ackWait, maxAttempts, deadLetter, exclusive } = this.#named
    const words: (string | Buffer)[] = [...this.#words]
    if (ackWait === undefined && !settings.has('ACKWAIT')) {
      if (used) {
        throw new Error(`group "${this.name}" of "${this.stream}" is in use as a plain consumer group; ` +
          'set the option ackWait to turn it into a work queue, or choose another group')
      }
      words.push('ACKWAIT', String(DEFAULT_ACK_WAIT))
    }
    if (maxAttempts !== undefined) {
      const hasTag = /^[^{]*\{[^}]+\}/.test(this.stream)
      const usual = hasTag ? `${this.stream}.dead` : `{${this.stream}}.dead`
      words.push('DEADLETTER', String(maxAttempts), deadLetter ?? settings.get('DEADLETTER')?.[1] ?? usual)
    }
    if (exclusive !== undefined) {
      words.push(...exclusive ? ['EXCLUSIVE'] : ['UNSET', 'EXCLUSIVE'])
    }
    return words
  }

  async refresh(connection: Connection): Promise<void> {
    const { settings } = await this.#info(connection)
    this.ackWait = Number(settings.get('ACKWAIT')?.[0].toString() ?? this.ackWait)
    this.#orderBy = settings.get('ORDERBY')?.[0]
    this.#exclusive = settings.has('EXCLUSIVE')
  }

  /** Splits the jobs of a read into lanes. The jobs of a lane must run one at a time, in order. */
  lanes(leases: Lease[]): Iterable<Lease[]> {
    const orderBy = this.#orderBy
    const lanes = new Map<unknown, Lease[]>()
    for (const lease of leases) {
      const value = orderBy && lease.job.raw.find(([name]) => name.equals(orderBy))?.[1]
      const key = this.sequential ? '' : value?.toString('latin1') ?? lease
      const lane = lanes.get(key) ?? []
      lane.push(lease)
      lanes.set(key, lane)
    }
    return lanes.values()
  }

  async #info(connection: Connection) {
    const reply = await connection.send<unknown[]>(['XQ.INFO', this.stream, this.name])
    const [group] = field(reply, 'groups') as unknown[][]
    const words = field(group, 'settings') as (Buffer | number)[]
    const settings = new Map<string, Buffer[]>()
    while (words.length > 0) {
      const name = String(words.shift())
      settings.set(name, words.splice(0, VALUES[name] ?? 1) as Buffer[])
    }
    const used = field(group, 'deliveries') !== 0 || field(group, 'pending') !== 0
    return { settings, used }
  }
}

function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== 'NOGROUP' && textOf(error) !== 'ERR no such key') {
    throw error
  }
}

function field(reply: unknown[], name: string): unknown {
  return pairs(reply).find(([key]) => String(key) === name)?.[1]
}

/** Checks all settings, and returns the XQ.ALTER words of those that need no further context. */
function settingWords(named: GroupSettings): string[] {
  const { ackWait, maxAttempts, deadLetter, backoff, orderBy, batch, exclusive } = named
  const words: (string | number)[] = []
  if (ackWait !== undefined) {
    words.push('ACKWAIT', checkDuration('ackWait', ackWait))
    check(ackWait >= 100 && ackWait <= MAX_DELAY, 'ackWait', 'from 100 milliseconds to 30 days', ackWait)
  }
  if (backoff !== undefined) {
    check(Array.isArray(backoff) && backoff.length === 2, 'backoff', '[first, longest]', backoff)
    words.push('BACKOFF', ...backoff.map(delay => checkDuration('backoff', delay)))
  }
  if (orderBy !== undefined) {
    words.push('ORDERBY', checkName('orderBy', orderBy))
  }
  if (batch !== undefined) {
    words.push('BATCH', checkCount('batch', batch))
  }
  if (maxAttempts !== undefined) {
    checkCount('maxAttempts', maxAttempts)
  }
  if (deadLetter !== undefined) {
    checkName('deadLetter', deadLetter)
    check(maxAttempts !== undefined, 'maxAttempts', 'set along with deadLetter', maxAttempts)
  }
  check(exclusive === undefined || typeof exclusive === 'boolean', 'exclusive', 'a boolean', exclusive)
  return words.map(String)
}
