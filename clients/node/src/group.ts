import type { Connection } from './connection.js'
import { codeOf, ignoreMissing, isFatal, mayHaveRun, namingKey, textOf } from './errors.js'
import { describeFilter, Filter } from './filter.js'
import { type GroupInfo, parseGroupInfo } from './group-info.js'
import type { Job } from './job.js'
import type { Lease } from './lease.js'
import { checkName } from './options.js'
import type { Command } from './resp.js'
import { DEFAULT_CONSUMER_IDLE, type GroupSettings, groupWords, limitsThatDeleteKeys, retentionWords } from './settings.js'
import type { TypedGroup } from './typed-group.js'

const DEFAULT_ACK_WAIT = 30_000

/** A group that does not exist. The server checks permissions and settings before it reports that. */
const MISSING_GROUP = 'millrace-settings-check'

/** Creates and configures a consumer group, and follows the settings that concern a worker. */
export class Group {
  ackWait = DEFAULT_ACK_WAIT
  /** The limit of DEADLETTER, or 0. */
  maxAttempts = 0
  hasHistory = false
  /** Another client has replaced the filter that this worker has named. */
  hasOtherFilter = false
  #created = false // by this worker, and still without its settings
  #orderBy?: Buffer
  #priorityBy?: string
  #keyField = 'key' // on a topic, its KEY
  #exclusive = false
  #recheckLimit = false
  readonly #named: GroupSettings
  readonly #typed?: TypedGroup
  readonly #filter?: Filter

  /** `typed` supplies the settings that a worker of typed jobs does not name. */
  constructor(readonly stream: string, readonly name: string, named: GroupSettings, typed?: TypedGroup) {
    checkName('the name of the queue', stream)
    checkName('group', name)
    groupWords(named, '') // rejects invalid options at once
    retentionWords(named)
    const options = Object.entries({ ...named, retention: named.retention && { ...named.retention } })
    this.#named = Object.fromEntries(options.filter(([, value]) => value !== undefined))
    this.#typed = typed
    this.#filter = named.filter && new Filter(named.filter)
  }

  /** The option of XREADGROUP that asks for the worker's types, if any. */
  get typesOption(): string[] {
    return this.#typed?.readOption ?? []
  }

  /** Whether all jobs are in one order. */
  get sequential(): boolean {
    return this.#exclusive && !this.#orderBy
  }

  /** Creates the group if necessary, and sends the settings that the program has named. */
  async setUp(connection: Connection): Promise<void> {
    try {
      let info = await this.#describe(connection)
      if (!info.exists) {
        await this.#create(connection, info)
        info = await this.#describe(connection)
      }
      const words = this.#changes(info)
      if (!this.#named.retention && this.#typed?.deletesFinished(info)) { // first, so that a crash cannot skip it
        await this.#alter(connection, retentionWords({ retention: { maxLen: 0 } }))
      }
      if (words.length > 0) {
        await this.#alter(connection, ['GROUP', this.name, ...words])
      }
      this.#created = false
      if (this.#named.retention) { // only now, since ACKED protects the jobs of existing groups
        await this.#alterStream(connection, info.streamSettings)
      }
      await this.refresh(connection)
      this.#recheckLimit = true
    } catch (error) {
      if (this.#created && isFatal(error)) { // a conflict with COMPACTBY is not checked in advance
        const left = `group "${this.name}" of "${this.stream}" was created without its settings`
        throw new Error(`${textOf(error)}; ${left}: correct them, or delete the group`, { cause: error })
      }
      throw namingKey(error, this.stream)
    }
  }

  /** Creates the group if the server accepts its settings, unless another client is first. */
  async #create(connection: Connection, info: GroupInfo): Promise<void> {
    const words = this.#changes(info)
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

  /** Returns the words of XQ.ALTER for the group. Throws if the worker must not join it. */
  #changes(info: GroupInfo): (string | Buffer)[] {
    const { settings, used } = info
    const group = `group "${this.name}" of "${this.stream}"`
    if (this.#named.ackWait === undefined && !settings.has('ACKWAIT') && used) {
      throw new Error(`${group} is in use as a plain consumer group; ` +
        'set the option ackWait to turn it into a work queue, or choose another group')
    }
    this.#checkFilter(info)

    const defaults = {
      ackWait: settings.has('ACKWAIT') ? undefined : DEFAULT_ACK_WAIT,
      consumerIdle: this.#created && !settings.has('CONSUMERIDLE') ? DEFAULT_CONSUMER_IDLE : undefined,
      ...this.#typed?.settingsFor(info),
    }
    return groupWords({ ...defaults, ...this.#named }, this.#deadLetter(info))
  }

  /** A new filter would make the group skip the jobs of its other workers, and retention would delete them. */
  #checkFilter({ filter, used, consumers }: GroupInfo): void {
    const isInUse = used || consumers > 0
    if (!isInUse || !this.#filter || this.#filter.equals(filter) || this.#named.replaceFilter) {
      return
    }
    throw new Error(`group "${this.name}" of "${this.stream}" is in use with ${describeFilter(filter)}, but this worker has ` +
      `${String(this.#filter)}; give it a group of its own with the option group, or set replaceFilter to change the filter ` +
      'for all workers, after which the group skips the jobs that do not match')
  }

  #followFilter({ filter }: GroupInfo): void {
    const differs = this.#filter !== undefined && !this.#filter.equals(filter)
    if (differs && !this.hasOtherFilter) {
      console.warn(`millrace: worker of "${this.stream}": group "${this.name}" now has ${describeFilter(filter)}, but this worker has ` +
        `${String(this.#filter)}, and returns other jobs; give each filter a group of its own`)
    }
    this.hasOtherFilter = differs
  }

  /** Reports whether a job passes the filter that the worker has named, if any. */
  matches(job: Job): boolean {
    return this.#filter?.matches(job) ?? true
  }

  #deadLetter({ settings }: GroupInfo): string | Buffer {
    const hasTag = /^[^{]*\{[^}]+\}/.test(this.stream)
    return settings.get('DEADLETTER')?.[1] ?? (hasTag ? `${this.stream}.dead` : `{${this.stream}}.dead`)
  }

  /** A worker that has started at the same time may have stored its own lower limit. Later changes are the operator's. */
  async #raiseLimitOnce(connection: Connection, info: GroupInfo): Promise<void> {
    const maxAttempts = this.#recheckLimit ? this.#typed?.raisedLimit(info) : undefined
    if (maxAttempts !== undefined) {
      await this.#alter(connection, ['GROUP', this.name, ...groupWords({ maxAttempts }, this.#deadLetter(info))])
      this.maxAttempts = maxAttempts
    }
    this.#recheckLimit = false
  }

  async refresh(connection: Connection): Promise<void> {
    const info = parseGroupInfo(await connection.send(['XQ.INFO', this.stream, this.name]), this.name)
    const { settings, keyField } = info
    this.ackWait = Number(settings.get('ACKWAIT')?.[0].toString() ?? this.ackWait)
    this.maxAttempts = Number(settings.get('DEADLETTER')?.[0].toString() ?? 0)
    this.hasHistory = settings.has('HISTORY')
    this.#orderBy = settings.get('ORDERBY')?.[0]
    this.#priorityBy = settings.get('PRIORITYBY')?.[0].toString()
    this.#keyField = keyField || 'key'
    this.#exclusive = settings.has('EXCLUSIVE')
    this.#followFilter(info)
    await this.#raiseLimitOnce(connection, info)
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

  /** Unlike `refresh`, this sees the other groups too. */
  async #describe(connection: Connection): Promise<GroupInfo> {
    return parseGroupInfo(await connection.send<unknown[]>(['XQ.INFO', this.stream]).catch(ignoreMissing) ?? [], this.name)
  }
}
