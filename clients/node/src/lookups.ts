import type { Caller } from './caller.js'
import { ignoreMissing, interruptsWait, isUnsupported, namingKey, PermanentError, textOf } from './errors.js'
import { HistoryCheck } from './history.js'
import { Pace } from './pace.js'
import type { Command } from './resp.js'
import {
  type Counts, isEntryId, JobFailedError, type JobStatus, JobUnknownError, NoHistoryError, parseCounts, parseStatus,
  rawResultOf, ResultDroppedError,
} from './status.js'
import { now, pause } from './time.js'
import type { Wait, WaitOptions, Waits } from './waits.js'

/** For how many milliseconds waits poll after the server has rejected BLOCK with NAME. */
const POLLS_NAMES_FOR = 60_000

const ACTIVE = ['waiting', 'running', 'retrying']

/** Reads the states of jobs, and waits for results. */
export class Lookups {
  readonly #caller: Caller
  readonly #stream: string
  readonly #group: string
  readonly #waits: Waits
  readonly #history: HistoryCheck
  readonly #pace = new Pace()
  #pollsNamesUntil = 0

  constructor(caller: Caller, group: string, waits: Waits) {
    this.#caller = caller
    this.#stream = caller.stream
    this.#group = group
    this.#waits = waits
    this.#history = new HistoryCheck(caller.connection, caller.stream, group)
  }

  async counts(): Promise<Counts> {
    const reply = await this.#caller.read<unknown[]>(['XQ.INFO', this.#stream]).catch(ignoreMissing)
    return parseCounts(reply ?? [], this.#group)
  }

  async job(id: string): Promise<JobStatus> {
    const { reply } = await this.#caller.call({ send: () => this.#find(id) })
    if (reply?.state === 'scheduled' && reply.id !== null) { // this group is missing, and another has received the job
      return { ...parseStatus([]), id: reply.id }
    }
    return reply ?? parseStatus([])
  }

  /** Throws if `type` is given, and the job has another. */
  async result(id: string, options: WaitOptions, type?: string): Promise<Buffer | null> {
    const ended = await this.#waits.run(`job ${id}`, options, async wait => {
      const job = await this.#awaitEnd(id, type, wait)
      if (job.state === 'unknown' && await this.#history.isMissing()) {
        throw this.#noHistory(id)
      }
      return job
    })
    return this.#resultOf(id, ended)
  }

  #resultOf(id: string, job: JobStatus): Buffer | null {
    const subject = `queue "${this.#stream}": job ${id}`
    if (job.resultDropped) {
      throw new ResultDroppedError(`${subject} is done, but its result was dropped: either the worker could not store it, ` +
        'and has logged why, or the history has reached its limit historyBytes', job)
    }
    if (job.state === 'done') {
      return rawResultOf(job)
    }
    if (job.blockedBy !== null) {
      throw new JobFailedError(`${subject} is blocked: its dependency ${job.blockedBy} has failed`, job)
    }
    if (job.state === 'unknown') {
      throw new JobUnknownError(`${subject} is unknown: it never existed or was forgotten, and may have succeeded; the ID is wrong, ` +
        'its schedule was cancelled, the queue was deleted, or the option history or historyBytes no longer covers it', job)
    }
    const reason = job.error?.split('\n')[0]
    throw new JobFailedError(`${subject} is ${job.state}${reason ? `: ${reason}` : ''}`, job)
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

  /** Returns the final status. */
  async #awaitEnd(id: string, type: string | undefined, wait: Wait): Promise<JobStatus> {
    const { signal } = wait
    const seen = { queue: false, job: false }
    for (;;) {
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
        wait.reason = job && hasQueue ? `it is ${job.state}` : `no worker has set up the group "${this.#group}"`
        while (hasQueue && job && isUnfinished(job) && !signal.aborted) {
          if (await this.#history.isMissingIfDue()) {
            throw this.#noHistory(id)
          }
          if (!this.#canBlock(job)) {
            break
          }
          id = job.id ?? id
          wait.reason = `it is ${job.state}`
          job = await this.#block(id, job)
          this.#checkType(id, job, type)
        }
        if (job && (hasQueue || job.state !== 'unknown') && !job.redrivenAs && !isUnfinished(job)) {
          return job
        }
        id = job?.redrivenAs ?? (isKnown ? job?.id : null) ?? id
      } catch (error) {
        if (!interruptsWait(error)) {
          throw namingKey(error, this.#stream)
        }
        wait.reason = textOf(error)
      }
      if (job?.state === 'scheduled') {
        wait.resetDelay()
        await pause(this.#pace.pause(job.due ?? 0), signal)
      } else {
        await this.#waits.pause(wait)
      }
    }
  }

  /** A job without an entry can be scheduled for days. */
  #canBlock(job: JobStatus): boolean {
    return job.id === null ? this.#waits.canBlockLong && now() >= this.#pollsNamesUntil : this.#waits.canBlock
  }

  /** Returns the next status of a job, or the same if the server cannot block for it. */
  async #block(id: string, job: JobStatus): Promise<JobStatus | undefined> {
    const selector = job.id === null ? ['NAME', id] : [id]
    // The name of a recurring schedule moves on to its next job, so the wait must learn the ID of this one.
    const since = job.id === null && job.due !== null ? ['SINCE', String(job.revision)] : []
    try {
      return await this.#ask(selector, command => this.#waits.block(command, since))
    } catch (error) {
      if (job.id !== null || !cannotBlockByName(error)) {
        throw error
      }
      this.#pollsNamesUntil = now() + POLLS_NAMES_FOR
      return job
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
  async #ask(words: string[], send = (command: Command) => this.#caller.connection.send<unknown[]>(command)): Promise<JobStatus | undefined> {
    try {
      return parseStatus(await send(['XQ.JOB', this.#stream, this.#group, ...words]))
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
