import type { Connection } from './connection.js'
import { codeOf, ignoreMissing, isFatal, mayHaveRun, namingKey, textOf } from './errors.js'
import type { Job, Lease } from './job.js'
import { type Command, field } from './resp.js'
import { type GroupSettings, groupWords, limitsThatDeleteKeys, retentionWords } from './settings.js'
import { parseSettings } from './status.js'

const DEFAULT_ACK_WAIT = 30_000
const DEFAULT_CONSUMER_IDLE = 3_600_000

/** A group that does not exist. The server checks permissions and settings before it reports that. */
const MISSING_GROUP = 'millrace-settings-check'

/** Creates and configures a consumer group, and follows the settings that concern a worker. */
export class Group {
  ackWait = DEFAULT_ACK_WAIT
  /** The limit of DEADLETTER, or 0. */
  maxAttempts = 0
  hasHistory = false
  #created = false // by this worker, and still without its settings
  #orderBy?: Buffer
  #priorityBy?: string
  #keyField = 'key' // on a topic, its KEY
  #exclusive = false
  readonly #named: GroupSettings
  readonly #words: string[]

  constructor(readonly stream: string, readonly name: string, named: GroupSettings) {
    this.#words = groupWords(named)
    retentionWords(named) // rejects invalid options at once
    this.#named = { ...named, retention: named.retention && { ...named.retention } }
  }

  /** Whether all jobs are in one order. */
  get sequential(): boolean {
    return this.#exclusive && !this.#orderBy
  }

  /** Creates the group if necessary, and sends the settings that the program has named. */
  async setUp(connection: Connection): Promise<void> {
    try {
      let info = await this.#info(connection).catch(ignoreMissing)
      if (!info) {
        await this.#create(connection)
        info = await this.#info(connection)
      }
      const words = this.#changes(info.settings, info.used)
      if (words.length > 0) {
        await this.#alter(connection, ['GROUP', this.name, ...words])
      }
      this.#created = false
      if (this.#named.retention) { // only now, since ACKED protects the jobs of existing groups
        await this.#alterStream(connection, info.streamSettings)
      }
      await this.refresh(connection)
    } catch (error) {
      if (this.#created && isFatal(error)) { // a conflict with COMPACTBY is not checked in advance
        const left = `group "${this.name}" of "${this.stream}" was created without its settings`
        throw new Error(`${textOf(error)}; ${left}: correct them, or delete the group`, { cause: error })
      }
      throw namingKey(error, this.stream)
    }
  }

  /** Creates the group if the server accepts its settings, unless another client is first. */
  async #create(connection: Connection): Promise<void> {
    const words = this.#changes(new Map(), false)
    await this.#alter(connection, ['GROUP', MISSING_GROUP, ...words]).catch(ignoreMissing)
    try {
      await connection.send(['XGROUP', 'CREATE', this.stream, this.name, '0', 'MKSTREAM'])
      this.#created = true
    } catch (error) {
      this.#created ||= mayHaveRun(error)
      if (codeOf(error) !== 'BUSYGROUP') {
        throw error
      }
    }
  }

  async #alterStream(connection: Connection, stored: Map<string, Buffer[]>): Promise<void> {
    const retention = { ...this.#named.retention }
    const skipped = limitsThatDeleteKeys(retention, stored)
    if (skipped.length > 0) {
      console.warn(`millrace: worker of "${this.stream}": the stream is compacted, so retention skips ${skipped.join(', ')}, ` +
        'which would delete the latest values of keys; remove that from the options, or set it with XQ.ALTER if you intend that')
    }
    skipped.forEach(name => delete retention[name])
    await this.#alter(connection, retentionWords({ ...this.#named, retention }))
  }

  async #alter(connection: Connection, words: Command): Promise<void> {
    try {
      await connection.send(['XQ.ALTER', this.stream, ...words])
    } catch (error) {
      if (textOf(error).endsWith('add PERSHARD')) {
        throw new Error(`${textOf(error)} with the option perShard`, { cause: error })
      }
      if (error instanceof Error && /^NOPERM.* key$/.test(error.message) && words.includes('DEADLETTER')) {
        const dead = String(words[words.indexOf('DEADLETTER') + 2])
        error.message += `: the worker also needs write access to the dead-letter queue "${dead}"`
      }
      throw error
    }
  }

  /** Returns the words of XQ.ALTER for a group that has these settings. */
  #changes(settings: Map<string, Buffer[]>, used: boolean): (string | Buffer)[] {
    const { ackWait, maxAttempts, deadLetter, consumerIdle, exclusive } = this.#named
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
    if (this.#created && consumerIdle === undefined && !settings.has('CONSUMERIDLE')) {
      words.push('CONSUMERIDLE', String(DEFAULT_CONSUMER_IDLE))
    }
    if (exclusive !== undefined) {
      words.push(...exclusive ? ['EXCLUSIVE'] : ['UNSET', 'EXCLUSIVE'])
    }
    return words
  }

  async refresh(connection: Connection): Promise<void> {
    const { settings, keyField } = await this.#info(connection)
    this.ackWait = Number(settings.get('ACKWAIT')?.[0].toString() ?? this.ackWait)
    this.maxAttempts = Number(settings.get('DEADLETTER')?.[0].toString() ?? 0)
    this.hasHistory = settings.has('HISTORY')
    this.#orderBy = settings.get('ORDERBY')?.[0]
    this.#priorityBy = settings.get('PRIORITYBY')?.[0].toString()
    this.#keyField = keyField
    this.#exclusive = settings.has('EXCLUSIVE')
  }

  /**
   * Describes why the group would ignore the key or priority of a typed job, if so. A group that keeps
   * the order of keys accepts priorities too, or no group could run a backlog that has both.
   */
  sortConflict({ id, fields }: Job): string | undefined {
    if (!fields.key && fields.priority === undefined) {
      return undefined
    }
    const keepsKeys = this.sequential || ['key', this.#keyField].includes(this.#orderBy?.toString() ?? '')
    if (keepsKeys || (!fields.key && this.#priorityBy === 'priority')) {
      return undefined
    }
    const [name, option, value] = fields.key ? ['key', 'orderBy', this.#keyField] : ['priority', 'priorityBy', 'priority']
    return `group "${this.name}" of "${this.stream}" would ignore the ${name} of job ${id}: set the option ${option} to "${value}"`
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
    const settings = new Map(parseSettings(group))
    const used = field(group, 'deliveries') !== 0 || field(group, 'pending') !== 0
    const keyField = (field(reply, 'key') as Buffer | undefined)?.toString() || 'key'
    return { settings, used, keyField, streamSettings: new Map(parseSettings(reply)) }
  }
}
