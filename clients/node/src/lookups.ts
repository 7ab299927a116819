import { Caller } from './caller.js'
import { Connection, type ConnectionOptions } from './connection.js'
import { codeOf, ignoreMissing, isOutage, isUnsupported, namingKey, PermanentError, textOf, TimeoutError } from './errors.js'
import { HistoryCheck } from './history.js'
import { Pace } from './pace.js'
import {
  type Counts, isEntryId, JobFailedError, type JobStatus, NoHistoryError, parseCounts, parseStatus, rawResultOf,
  ResultDroppedError,
} from './status.js'
import { now, pause, within } from './time.js'

/** This many waits block on a connection of their own. The others poll on a shared one. */
const BLOCKING = 4
// In milliseconds.
const BLOCK = 2000
const POLLS_NAMES_FOR = 60_000 // after the server has rejected BLOCK with NAME
const FIRST_POLL = 10
const LONGEST_POLL = 500
const POLLS_PER_MS = 5 // of all waits together

const ACTIVE = ['waiting', 'running', 'retrying']

/** Reads the states of jobs and waits for results, on other connections than those that add jobs. */
export class Lookups {
  readonly caller: Caller
  readonly #stream: string
  readonly #group: string
  readonly #blocking: Connection[]
  readonly #free: Connection[]
  readonly #history: HistoryCheck
  readonly #pace = new Pace()
  readonly #waits = new Set<AbortController>()
  /** The waits of each signal share one listener, because Node warns about more than ten. */
  readonly #signals = new Map<AbortSignal, { waits: Set<AbortController>, abort: () => void }>()
  #pollsNamesUntil = 0

  constructor(stream: string, group: string, options: ConnectionOptions) {
    this.#stream = stream
    this.#group = group
    this.caller = new Caller(stream, new Connection(options))
    this.#history = new HistoryCheck(this.caller.connection, stream, group)
    this.#blocking = Array.from({ length: BLOCKING }, () => new Connection(options))
    this.#free = [...this.#blocking]
  }

  async counts(): Promise<Counts> {
    const reply = await this.caller.read<unknown[]>(['XQ.INFO', this.#stream]).catch(ignoreMissing)
    return parseCounts(reply ?? [], this.#group)
  }

  async job(id: string): Promise<JobStatus> {
    const { reply } = await this.caller.call({ send: () => this.#find(id) })
    if (reply?.state === 'scheduled' && reply.id !== null) { // this group is missing, and another has received the job
      return { ...parseStatus([]), id: reply.id }
    }
    return reply ?? parseStatus([])
  }

  /** Throws if `type` is given, and the job has another. */
  async result(id: string, timeout: number, signal?: AbortSignal, type?: string): Promise<Buffer | null> {
    signal?.throwIfAborted()
    const wait = new AbortController()
    const unfollow = signal && this.#follow(signal, wait)
    let latest = 'the server has not replied'
    this.#waits.add(wait)
    try {
      const finished = this.#awaitEnd(id, type, wait.signal, text => { latest = text }).then(async job => {
        if (job.state === 'unknown' && await this.#history.isMissing()) {
          throw this.#noHistory(id)
        }
        return job
      })
      if (!await within(timeout, finished, wait.signal)) {
        wait.signal.throwIfAborted()
        throw new TimeoutError(`queue "${this.#stream}": timed out after ${timeout} ms waiting for job ${id}: ${latest}`)
      }
      return this.#resultOf(id, await finished)
    } finally {
      wait.abort('ended')
      this.#waits.delete(wait)
      unfollow?.()
    }
  }

  /** Rejects the waits with this error, and closes the connections. */
  close(error: Error): void {
    this.#waits.forEach(wait => wait.abort(error))
    this.#blocking.forEach(connection => connection.close())
    this.caller.connection.close()
  }

  #follow(signal: AbortSignal, wait: AbortController): () => void {
    const waits = this.#signals.get(signal)?.waits ?? new Set()
    const abort = this.#signals.get(signal)?.abort ?? (() => waits.forEach(wait => wait.abort(signal.reason)))
    this.#signals.set(signal, { waits: waits.add(wait), abort })
    signal.addEventListener('abort', abort)
    return () => {
      waits.delete(wait)
      if (waits.size === 0) {
        signal.removeEventListener('abort', abort)
        this.#signals.delete(signal)
      }
    }
  }

  #resultOf(id: string, job: JobStatus): Buffer | null {
    if (job.resultDropped) {
      throw new ResultDroppedError(`queue "${this.#stream}": job ${id} is done, but its result was not stored: see the worker's log`, job)
    }
    if (job.state === 'done') {
      return rawResultOf(job)
    }
    if (job.blockedBy !== null) {
      throw new JobFailedError(`queue "${this.#stream}": job ${id} is blocked: its dependency ${job.blockedBy} has failed`, job)
    }
    const unknown = 'the group has no record of it: the ID is wrong, its schedule was cancelled, ' +
      'the queue was deleted, or the option history does not cover when it finished'
    const reason = job.state === 'unknown' ? unknown : job.error?.split('\n')[0]
    throw new JobFailedError(`queue "${this.#stream}": job ${id} is ${job.state}${reason ? `: ${reason}` : ''}`, job)
  }

  #checkType(id: string, job: JobStatus | undefined, type: string | undefined): void {
    if (type !== undefined && job?.type && job.type !== type) {
      throw new PermanentError(`queue "${this.#stream}": job ${id} has the type "${job.type}", not "${type}": ` +
        'ask for its result through that type, or check the ID')
    }
  }

  #noHistory(id: string): Error {
    return new NoHistoryError(`queue "${this.#stream}": cannot report the outcome of job ${id}, because ` +
      `group "${this.#group}" keeps no finished jobs: give its workers the option history`)
  }

  /** Returns the final status. `note` receives the reason for each wait. */
  async #awaitEnd(id: string, type: string | undefined, signal: AbortSignal, note: (text: string) => void): Promise<JobStatus> {
    const seen = { queue: false, job: false }
    for (let delay = FIRST_POLL; ; delay = Math.min(delay * 1.5, LONGEST_POLL)) {
      signal.throwIfAborted()
      let job: JobStatus | undefined
      try {
        job = await this.#find(id)
        this.#checkType(id, job, type)
        const hasQueue = Boolean(job?.revision)
        const isKnown = job !== undefined && job.state !== 'unknown'
        if ((seen.queue && !hasQueue) || (seen.job && !isKnown)) {
          return { ...parseStatus([]), id: job?.id ?? null }
        }
        seen.queue = hasQueue
        seen.job = isKnown
        note(job && hasQueue ? `it is ${job.state}` : `no worker has set up the group "${this.#group}"`)
        while (hasQueue && job && isUnfinished(job) && !signal.aborted) {
          if (await this.#history.isMissingIfDue()) {
            throw this.#noHistory(id)
          }
          if (!this.#canBlock(job)) {
            break
          }
          id = job.id ?? id
          note(`it is ${job.state}`)
          job = await this.#block(id, job)
          this.#checkType(id, job, type)
        }
        if (job && (hasQueue || job.state !== 'unknown') && !job.redrivenAs && !isUnfinished(job)) {
          return job
        }
        id = job?.redrivenAs ?? (isKnown ? job?.id : null) ?? id
      } catch (error) {
        if (!isOutage(error) && codeOf(error) !== 'UNBLOCKED') {
          throw namingKey(error, this.#stream)
        }
        note(textOf(error))
      }
      if (job?.state === 'scheduled') {
        delay = FIRST_POLL
        await pause(this.#pace.pause(job.due ?? 0), signal)
      } else {
        await pause(Math.max(delay, this.#waits.size / POLLS_PER_MS), signal)
      }
    }
  }

  /** A job can be scheduled for days, so such waits leave one connection to the others. */
  #canBlock(job: JobStatus): boolean {
    return job.id === null ? this.#free.length > 1 && now() >= this.#pollsNamesUntil : this.#free.length > 0
  }

  /** Returns the next status of a job, or the same if the server cannot block for it. */
  async #block(id: string, job: JobStatus): Promise<JobStatus | undefined> {
    const connection = this.#free.pop() as Connection
    const selector = job.id === null ? ['NAME', id] : [id]
    // The name of a recurring schedule moves on to its next job, so the wait must learn the ID of this one.
    const since = job.id === null && job.due !== null ? ['SINCE', String(job.revision)] : []
    try {
      return await this.#ask([...selector, 'BLOCK', String(BLOCK), ...since], connection)
    } catch (error) {
      if (job.id !== null || !cannotBlockByName(error)) {
        throw error
      }
      this.#pollsNamesUntil = now() + POLLS_NAMES_FOR
      return job
    } finally {
      this.#free.push(connection)
    }
  }

  /** The name of a schedule can look like an entry ID, as 2030-12 does. */
  async #find(id: string): Promise<JobStatus | undefined> {
    if (!isEntryId(id)) {
      return this.#ask(['NAME', id, 'ORNEW'])
    }
    const job = await this.#ask([id, 'ORNEW'])
    const named = job?.state === 'unknown' ? await this.#ask(['NAME', id, 'ORNEW']) : undefined
    return named && named.state !== 'unknown' ? named : job
  }

  /** Returns undefined if the stream is missing, or without ORNEW, until a worker has set up the group. */
  async #ask(words: string[], connection = this.caller.connection): Promise<JobStatus | undefined> {
    try {
      return parseStatus(await connection.send(['XQ.JOB', this.#stream, this.#group, ...words]))
    } catch (error) {
      return textOf(error).startsWith('ERR the group is not a work queue') ? undefined : ignoreMissing(error)
    }
  }
}

/** Reports whether a job can still succeed without an operator. */
function isUnfinished(job: JobStatus): boolean {
  return job.state === 'scheduled' ? job.blockedBy === null : ACTIVE.includes(job.state)
}

function cannotBlockByName(error: unknown): boolean {
  return isUnsupported(error) || textOf(error).includes('cannot block with NAME')
}
