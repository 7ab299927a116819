import { randomBytes } from 'node:crypto'
import { setMaxListeners } from 'node:events'
import { clearInterval, setInterval } from 'node:timers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Connection, type ConnectionOptions, TIMEOUT } from './connection.js'
import { codeOf, isFatal, isUnsupported, mayHaveRun, needsReconnect, retryPause, textOf } from './errors.js'
import { Feature } from './feature.js'
import { encodeLimited } from './fields.js'
import type { Group } from './group.js'
import { type Entry, Lease, type LeaseHooks } from './lease.js'
import { AttemptsUsedUp, lastAttempt, nackOf, returning } from './policy.js'
import { type Command, ErrorReply } from './resp.js'
import { CONSUMER_PREFIX } from './running.js'
import { parseStatus } from './status.js'
import { now, pause } from './time.js'

/** How long a read waits for jobs, in milliseconds, and so how long it can delay a shutdown. */
const BLOCK = 500
const PENDING_PAGE = 1000
const MAX_READ_SIZE = 1 << 20
const MAX_RESULT = 64 << 10
const PROGRESS_INTERVAL = 100
const MAX_FAILED = 10_000
/** How long an optional command is not sent after the server has denied it, in milliseconds. */
const DENIED_PAUSE = 300_000
/** The server's errors for an attempt whose worker has reported nothing. */
const UNREPORTED = /^(timed out: not acknowledged|abandoned:)/

/** What a consumer needs from its worker. */
interface Hooks extends Omit<LeaseHooks, 'sendProgress'> {
  /** Receives the errors of heartbeats and results. */
  report: (error: unknown) => void
  /** Receives an error that costs only a result or a progress, and a description of that loss. */
  warn: (loss: string, error: unknown) => void
}

/**
 * The server side of a worker: it reads jobs, keeps them alive, and stores their results.
 *
 * Invariants:
 *
 *  1. Heartbeats cover a job from its delivery until its result is stored.
 *  2. No result is sent for a job that is known to be lost. It is released when its handler has
 *     ended, and not earlier: until then, a cancelled job holds back its ORDERBY value and the
 *     steps that clean up after it.
 *  3. XQ.NACK cannot name a delivery. So if the server may already have taken a job back, its
 *     XQ.NACK is never in flight together with a read, which could deliver the job again.
 */
export class Consumer {
  readonly name = CONSUMER_PREFIX + randomBytes(4).toString('hex')
  /** The latest delivery of each job whose result is not yet stored. */
  readonly held = new Map<string, Lease>()
  /** The attempts that this worker has failed, oldest first, of jobs that have one attempt left. */
  readonly #failed = new Map<string, number>()
  readonly #group: Group
  readonly #leaseHooks: LeaseHooks
  readonly #report: Hooks['report']
  readonly #warn: Hooks['warn']
  readonly #reads: Connection
  readonly #results: Connection
  readonly #heartbeats: Connection
  readonly #settings: Connection // XQ.INFO on a topic can wait for a partition; heartbeats must not
  readonly #types = new Feature(error => isUnsupported(error) || textOf(error).startsWith('ERR TYPES needs a work queue'))
  readonly #closed = new AbortController()
  /** The jobs for the next acknowledgment, by whether their results were dropped. */
  readonly #acks = new Map<boolean, { leases: Lease[], stored: Promise<void> }>()
  #turn: Promise<unknown> = Promise.resolve() // the end of the line for invariant 3
  #recoverAt = Infinity // when to look for the jobs of a lost reply
  #timer?: NodeJS.Timeout
  #lookUpAt = 0
  #markDroppedAt = 0
  #touching = false
  #touchingArrivals = false
  #refreshing = false

  constructor(group: Group, options: ConnectionOptions, { policyOf, workflowOf, report, warn }: Hooks) {
    this.#group = group
    this.#leaseHooks = { policyOf, workflowOf, sendProgress: lease => void this.#sendProgress(lease) }
    this.#warn = warn
    this.#report = error => {
      if (!this.#closed.signal.aborted) {
        report(error)
      }
    }
    this.#reads = new Connection(options)
    this.#results = new Connection(options)
    this.#heartbeats = new Connection(options)
    this.#settings = new Connection(options)
    setMaxListeners(0, this.#closed.signal)
  }

  async setUp(): Promise<void> {
    await this.#group.setUp(this.#reads)
    this.#scheduleHeartbeat()
  }

  /** Returns up to `count` jobs. Each must be passed to ack, fail or release. */
  async read(count: number): Promise<Lease[]> {
    const leases = await this.#inTurn(async () => {
      await this.#recoverLostReply()
      const { typesOption } = this.#group
      const readAny = () => this.#receive(count, [])
      return typesOption.length === 0 ? readAny() : this.#types.use(() => this.#receive(count, typesOption), readAny)
    })
    await this.#markForeign(leases)
    return leases
  }

  /** Returns the jobs in their last attempt whose previous attempt may have ended in a crash. */
  async suspects(leases: Lease[]): Promise<Lease[]> {
    const last = leases.filter(({ job, policy }) => {
      const limit = lastAttempt(policy, this.#group.maxAttempts)
      return limit >= 2 && job.attempt >= limit && this.#failed.get(job.id) !== job.attempt - 1
    })
    if (last.length === 0 || now() < this.#lookUpAt) {
      return last
    }
    const errors = await Promise.all(last.map(lease => this.#reportedError(lease, this.#reads)))
    return last.filter((_, i) => errors[i] === undefined)
  }

  /** Acknowledges a job with its result, or marks the result as dropped if it cannot be stored. */
  ackWith(lease: Lease, value: unknown): Promise<void> {
    const { stream, name } = this.#group
    const warn = (error: unknown) => this.#warn(`${lease.name} is acknowledged without its result`, error)
    let result: string | Buffer
    try {
      result = encodeLimited('the result', value, MAX_RESULT)
    } catch (error) {
      warn(error)
      return this.ack(lease, true)
    }
    return this.#store([lease], async () => {
      try {
        await this.#send([lease], ids => ['XQ.ACK', stream, name, ...ids, result])
      } catch (error) {
        if (needsReconnect(error)) {
          throw error
        }
        warn(error)
        await this.#sendAcks([lease], true)
      }
    })
  }

  /** Acknowledges a job, in one command with all that end in the same turn of the event loop. */
  ack(lease: Lease, resultDropped: boolean): Promise<void> {
    let batch = this.#acks.get(resultDropped)
    if (!batch) {
      const leases: Lease[] = []
      const stored = nextTurn().then(() => {
        this.#acks.delete(resultDropped)
        return this.#store(leases, () => this.#sendAcks(leases, resultDropped))
      })
      batch = { leases, stored }
      this.#acks.set(resultDropped, batch)
    }
    batch.leases.push(lease)
    return batch.stored
  }

  async fail(lease: Lease, thrown: unknown, text: string): Promise<void> {
    const { mode, delay } = nackOf(thrown, lease.job.attempt, lease.policy, this.#group.maxAttempts)
    if (mode === 'FAIL') {
      this.#rememberFailure(lease)
    } else if (lease.policy.maxAttempts === 0 && thrown instanceof AttemptsUsedUp) { // the dead letter keeps the real error
      text = await this.#reportedError(lease, this.#results) ?? text
    }
    const options = [...delay === undefined ? [] : ['DELAY', String(delay)], 'ERROR', text]
    const send = () => this.#send([lease], ids => [...this.#nack(mode, ids), ...options])
    return this.#store([lease], retry => retry || this.#isOverdue(lease) ? this.#inTurn(send) : send())
  }

  /** Returns jobs to the group without using up an attempt. */
  async release(leases: Lease[], delay?: number): Promise<void> {
    const command = (ids: string[]) => [...this.#nack('SILENT', ids), ...delay ? ['DELAY', String(delay)] : []]
    await this.#store(leases, () => this.#inTurn(() => this.#send(leases, command)))
  }

  /** Deletes the consumer if it has no jobs, which lets a standby of EXCLUSIVE take over at once. */
  async leave(): Promise<void> {
    const { stream, name } = this.#group
    if (await this.#releaseUnheld() === 0) {
      await this.#reads.send(['XGROUP', 'DELCONSUMER', stream, name, this.name])
    }
  }

  close(): void {
    this.#closed.abort()
    clearInterval(this.#timer)
    for (const connection of [this.#reads, this.#results, this.#heartbeats, this.#settings]) {
      connection.close()
    }
  }

  async #receive(count: number, typesOption: string[]): Promise<Lease[]> {
    const { stream, name, ackWait } = this.#group
    // In a work queue, CLAIM only adds the delivery counts to the reply.
    // The longest-blocked reader gets a job. With a fixed timeout, that can always be a worker that must return it.
    const block = Math.ceil(BLOCK * (1 - Math.random() / 2))
    const options = ['COUNT', count, 'MAXSIZE', MAX_READ_SIZE, 'BLOCK', block, 'CLAIM', ackWait].map(String)
    const command = ['XREADGROUP', 'GROUP', name, this.name, ...options, ...typesOption, 'STREAMS', stream, '>']
    try {
      const reply = await this.#reads.send<[Buffer, Entry[]][] | null>(command)
      return (reply?.[0]?.[1] ?? []).map(entry => this.#hold(entry))
    } catch (error) {
      if (mayHaveRun(error) || this.#recoverAt < Infinity) {
        this.#recoverAt = 0
      }
      throw error
    }
  }

  /**
   * A job that fails the worker's filter was pending before the group got that filter, or else the
   * group has another one now. Only the group's current settings show which.
   */
  async #markForeign(leases: Lease[]): Promise<void> {
    const group = this.#group
    const unmatched = leases.filter(lease => !group.matches(lease.job))
    if (unmatched.length === 0) {
      return
    }

    const hasOwnFilter = !group.hasOtherFilter && await this.refresh() && !group.hasOtherFilter
    if (!hasOwnFilter) {
      for (const lease of unmatched) {
        lease.policy = returning(lease.job, 'it does not match the filter of this worker')
      }
    }
  }

  #hold(entry: Entry): Lease {
    const lease = new Lease(entry, this.#leaseHooks)
    if (this.#failed.get(lease.job.id) !== lease.job.attempt - 1) { // a redrive has restarted the attempts
      this.#failed.delete(lease.job.id)
    }
    this.held.get(lease.job.id)?.lose()
    this.held.set(lease.job.id, lease)
    return lease
  }

  async #sendAcks(leases: Lease[], resultsDropped: boolean): Promise<void> {
    const { stream, name } = this.#group
    if (resultsDropped && now() >= this.#markDroppedAt) {
      try {
        return await this.#send(leases, ids => ['XQ.ACK', stream, name, ...ids.flatMap(id => [id, '']), 'DROPPED'])
      } catch (error) {
        if (needsReconnect(error)) {
          throw error
        }
        this.#markDroppedAt = codeOf(error) === 'NOPERM' ? now() + DENIED_PAUSE : 0
      }
    }
    await this.#send(leases, ids => ['XACK', stream, name, ...ids])
  }

  #rememberFailure({ job: { id, attempt }, policy }: Lease): void {
    if (attempt + 1 === lastAttempt(policy, this.#group.maxAttempts)) {
      this.#failed.set(id, attempt)
    }
    for (const oldest of this.#failed.keys()) {
      if (this.#failed.size <= MAX_FAILED) {
        break
      }
      this.#failed.delete(oldest)
    }
  }

  /** Returns the error of the previous attempt, if its worker has reported one. */
  async #reportedError({ job }: Lease, connection: Connection): Promise<string | undefined> {
    try {
      const { error } = parseStatus(await connection.send(['XQ.JOB', this.#group.stream, this.#group.name, job.id]))
      return error === null || UNREPORTED.test(error) ? undefined : error
    } catch (error) {
      if (error instanceof ErrorReply && isFatal(error)) {
        this.#lookUpAt = now() + DENIED_PAUSE
      }
      return undefined
    }
  }

  /** Progress uses the connection of the results, so that it arrives before the end of its attempt. */
  async #sendProgress(lease: Lease): Promise<void> {
    const { signal } = this.#closed
    const isCurrent = () => !lease.ended && !lease.cancelled && !signal.aborted
    let sent: string | Buffer | undefined
    for (let failures = 0; isCurrent() && lease.progress !== sent;) {
      try {
        await this.#results.connect()
        sent = lease.progress ?? ''
        if (isCurrent()) {
          const ticket = { sendBefore: lease.renewed + this.#group.ackWait, sent: false }
          await this.#results.send([...this.#touchCommand([lease.job.id]), 'PROGRESS', sent], ticket)
        }
        await pause(PROGRESS_INTERVAL, signal)
      } catch (error) {
        if (needsReconnect(error)) {
          sent = undefined
        } else {
          sent = lease.progress
          this.#warn(`the progress of ${lease.name} is not stored`, error)
        }
        await pause(retryPause(failures++), signal)
      }
    }
    lease.progress = undefined
  }

  async #releaseLost(leases: Lease[]): Promise<void> {
    const latest = leases.filter(lease => this.held.get(lease.job.id) === lease)
    if (latest.length > 0) {
      await this.#results.send(this.#nack('SILENT', latest.map(lease => lease.job.id)))
    }
  }

  #isOverdue(lease: Lease): boolean {
    return now() - lease.renewed >= this.#group.ackWait
  }

  #inTurn<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(action)
    this.#turn = result.catch(() => {})
    return result
  }

  #nack(mode: string, ids: string[]): string[] {
    return ['XQ.NACK', this.#group.stream, this.#group.name, this.name, mode, 'IDS', String(ids.length), ...ids]
  }

  #touchCommand(ids: string[]): string[] {
    return ['XQ.TOUCH', this.#group.stream, this.#group.name, this.name, 'IDS', String(ids.length), ...ids]
  }

  async #send(leases: Lease[], command: (ids: string[]) => Command): Promise<void> {
    await this.#results.connect() // can take seconds, in which a job can be lost
    const owned = leases.filter(lease => !lease.lost)
    if (owned.length > 0) {
      await this.#results.send(command(owned.map(lease => lease.job.id)))
      owned.forEach(lease => { lease.reported = true })
    }
  }

  /** Sends a result through any outage, and then forgets its jobs. It never throws. */
  async #store(leases: Lease[], send: (retry: boolean) => Promise<void>): Promise<void> {
    const { signal } = this.#closed
    for (let failures = 0; !signal.aborted && leases.some(lease => !lease.lost); failures++) {
      try {
        await send(failures > 0)
        break
      } catch (error) {
        if (codeOf(error) === 'NOGROUP') { // the next read reports it
          break
        }
        this.#report(error)
        if (isFatal(error)) {
          return // the jobs stay held: leave would release them as if they had never run
        }
      }
      await pause(retryPause(failures), signal)
    }

    const isStillRunning = (lease: Lease) => lease.lost && lease.overrun !== undefined
    for (const lease of leases.filter(isStillRunning)) {
      void lease.overrun?.then(() => this.#forget([lease]))
    }
    await this.#forget(leases.filter(lease => !isStillRunning(lease)))
  }

  /** Stops holding jobs, and first releases those that are lost (invariant 2). */
  async #forget(leases: Lease[]): Promise<void> {
    const lost = leases.filter(lease => lease.lost && !lease.reported)
    if (lost.length > 0) {
      await this.#inTurn(() => this.#releaseLost(lost)).catch(() => {}) // ACKWAIT releases them too
    }
    for (const lease of leases) {
      if (this.held.get(lease.job.id) === lease) {
        this.held.delete(lease.job.id)
      }
    }
  }

  /** Releases the jobs of a read whose reply was lost, so that they do not wait for ACKWAIT. */
  async #recoverLostReply(): Promise<void> {
    if (now() < this.#recoverAt) {
      return
    }
    try {
      await this.#releaseUnheld()
      this.#recoverAt = Infinity
    } catch (error) {
      if (this.#group.sequential || isFatal(error)) {
        throw error
      }
      this.#recoverAt = now() + TIMEOUT // a topic's other shards can still deliver
    }
  }

  /** Releases the consumer's pending jobs that the worker does not hold, and counts the others. */
  async #releaseUnheld(): Promise<number> {
    let kept = 0
    for await (const ids of this.#pending(this.#reads)) {
      const unheld = ids.filter(id => !this.held.has(id))
      if (unheld.length > 0) {
        await this.#reads.send(this.#nack('SILENT', unheld))
      }
      kept += ids.length - unheld.length
    }
    return kept
  }

  /** Returns the IDs of the consumer's pending jobs, in pages. */
  async *#pending(connection: Connection): AsyncGenerator<string[]> {
    const { stream, name } = this.#group
    for (let from = '-'; ;) {
      const command = ['XPENDING', stream, name, from, '+', String(PENDING_PAGE), this.name]
      const ids = (await connection.send<Buffer[][]>(command)).map(([id]) => id.toString())
      yield ids
      if (ids.length < PENDING_PAGE) {
        return
      }
      from = `(${ids[ids.length - 1]}`
    }
  }

  #scheduleHeartbeat(): void {
    const { ackWait } = this.#group
    clearInterval(this.#timer)
    if (!this.#closed.signal.aborted) {
      this.#heartbeats.timeout = Math.min(Math.max(Math.ceil(ackWait / 3), 1000), TIMEOUT)
      this.#timer = setInterval(() => this.#heartbeat(), Math.min(ackWait / 4, 2000))
    }
  }

  #heartbeat(): void {
    const leases = [...this.held.values()].filter(lease => !lease.lost)
    for (const lease of leases.filter(lease => this.#isOverdue(lease))) {
      lease.cancel(`no heartbeat has succeeded for ${this.#group.ackWait} ms`)
    }
    if (!this.#touching && leases.length > 0) {
      void this.#touch(leases)
    }
    if (!this.#touchingArrivals && this.#reads.receiving) {
      void this.#touchArrivals()
    }
    if (!this.#refreshing) {
      void this.refresh()
    }
  }

  async #touch(leases: Lease[]): Promise<void> {
    const ids = leases.map(lease => lease.job.id)
    const sent = now()
    this.#touching = true
    try {
      const owned = await this.#heartbeats.send<number[]>(this.#touchCommand(ids))
      for (const [i, lease] of leases.entries()) {
        if (owned[i] === 1) {
          lease.renewed = sent
        } else {
          lease.lose()
        }
      }
    } catch (error) {
      if (codeOf(error) === 'NOGROUP') {
        leases.forEach(lease => lease.lose())
      } else {
        this.#report(error)
      }
    } finally {
      this.#touching = false
    }
  }

  /** Renews the jobs of a reply that is still arriving, so that a slow link uses up no attempt. */
  async #touchArrivals(): Promise<void> {
    this.#touchingArrivals = true
    try {
      for await (const ids of this.#pending(this.#settings)) {
        if (ids.length > 0) {
          await this.#settings.send(this.#touchCommand(ids))
        }
      }
    } catch {
      // The next heartbeat tries again, and the read reports an outage.
    }
    this.#touchingArrivals = false
  }

  /** Reads the group's settings again, and reports whether it could. If not, the last ones stay in force. */
  async refresh(): Promise<boolean> {
    const { ackWait } = this.#group
    this.#refreshing = true
    const refreshed = await this.#group.refresh(this.#settings).then(() => true, () => false)
    this.#refreshing = false
    if (this.#group.ackWait !== ackWait) {
      this.#scheduleHeartbeat()
    }
    return refreshed
  }
}
