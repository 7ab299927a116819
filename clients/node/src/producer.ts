import { randomUUID } from 'node:crypto'
import { isMainThread } from 'node:worker_threads'
import type { Caller } from './caller.js'
import { ignoreRejection } from './errors.js'
import { Feature } from './feature.js'
import type { Ticket } from './link.js'
import type { Command } from './resp.js'
import { CONSUMER_PREFIX, currentJobId, otherRunningJobs, type RunningJob } from './running.js'
import { type JobStatus, parseStatus } from './status.js'
import { now, timeUntil } from './time.js'

/** The IDMP producer of jobs with a deduplication ID. The Python package uses the same. */
const SHARED_PRODUCER = 'jobs'

export interface NewJob {
  /** Only a typed job has one. */
  type?: string
  entry: Command
  deadline: number
}

interface DelayedJob extends NewJob {
  name: string
  delay: number
  due: number
  /** The program has not chosen the name, or must not reuse it while the server knows the job. */
  once: boolean
}

/** Chooses the command that adds one job, so that a retry or a repeated call adds no duplicate. */
export class Producer {
  readonly #caller: Caller
  readonly #group: string
  readonly #name = randomUUID()
  readonly #dedup = new Feature() // level 9
  readonly #sameType = new Feature() // level 10
  #added = 0

  constructor(caller: Caller, group: string) {
    this.#caller = caller
    this.#group = group
  }

  /** Returns the entry ID, or the name of the schedule. */
  add(id: string | undefined, delay: number | undefined, job: NewJob): Promise<string> {
    if (delay === undefined) {
      return this.#addNow(id, job)
    }

    const once = id === undefined || job.type !== undefined
    const delayed = { ...job, name: id ?? randomUUID(), delay, due: now() + delay, once }
    const withoutDedup = () => delay > 0 ? this.#addDelayed(delayed) : this.#addNow(id, job)
    return id === undefined ? withoutDedup() : this.#dedup.use(() => this.#addDeduplicated(delayed), withoutDedup)
  }

  /** `rule` has the words of XQ.SCHEDULE. Returns the name. */
  async addRecurring(name: string, rule: string[], job: NewJob): Promise<string> {
    await this.#withSameType(job, sameType => {
      const command = ['XQ.SCHEDULE', this.#caller.stream, name, ...sameType, ...rule, '*', ...job.entry]
      return this.#caller.write(`schedule "${name}"`, command, timeUntil(job.deadline))
    })
    return name
  }

  xadd(entry: Command, id?: string): Command {
    const producer = id === undefined ? this.#name : SHARED_PRODUCER
    return ['XADD', this.#caller.stream, 'IDMP', producer, id ?? String(++this.#added), '*', ...entry]
  }

  #addNow(id: string | undefined, { type, entry, deadline }: NewJob): Promise<string> {
    const isTypedId = id !== undefined && type !== undefined
    const command = this.xadd(entry, isTypedId ? `${type} ${id}` : id)
    const send = (ticket: Ticket) => this.#caller.connection.send(command, ticket)
    return this.#caller.deduplicated('the job', 1, timeUntil(deadline), send).then(String)
  }

  /** DEDUP detects a repetition also after the due time. */
  async #addDeduplicated(job: DelayedJob): Promise<string> {
    const { stream } = this.#caller
    // A typed job's ID promises that a repeated call adds nothing during the run.
    const running = job.once ? [] : otherRunningJobs(stream)
    const mayFollowOther = running.length > 0 || (!isMainThread && !job.once)
    const other = mayFollowOther ? await this.#findRunning(job, running) : undefined
    const predecessor = other ?? currentJobId(stream)

    const conditions = ['DEDUP', ...job.once ? ['ONCE'] : [], ...predecessor ? ['EXCEPT', predecessor] : []]
    await this.#withSameType(job, sameType => {
      const send = (ticket: Ticket) => this.#schedule(job, [...conditions, ...sameType], ticket)
      return this.#caller.deduplicated(`delayed job "${job.name}"`, 1, timeUntil(job.deadline), send, job.due)
    })
    return job.name
  }

  /**
   * Returns the ID of the job that the name of a new job finds, if this process runs it. A worker
   * thread cannot see the handlers of the main thread, but the server names their consumers.
   */
  async #findRunning(job: DelayedJob, running: RunningJob[]): Promise<string | undefined> {
    const groups = running.length > 0 ? running.map(({ group }) => group) : [this.#group]
    for (const group of new Set(groups)) {
      const { id, state, consumer } = await this.#lookUp(group, job)
      const runsInOtherThread = !isMainThread && state === 'running' && consumer?.startsWith(CONSUMER_PREFIX)
      if (id !== null && (runsInOtherThread || running.some(other => other.id === id))) {
        return id
      }
    }
  }

  /** Without permission for XQ.JOB, or without the group, the job is unknown. */
  async #lookUp(group: string, { name, deadline }: DelayedJob): Promise<JobStatus> {
    const command = ['XQ.JOB', this.#caller.stream, group, 'NAME', name]
    return parseStatus(await this.#caller.read<unknown[]>(command, timeUntil(deadline)).catch(ignoreRejection) ?? [])
  }

  /**
   * NX detects a repetition only until the job is due, because its name is then free again. ONCE
   * detects it while the server knows the job, so it is for names that programs do not reuse.
   */
  async #addDelayed(job: DelayedJob): Promise<string> {
    const what = `delayed job "${job.name}"`
    const send = (ticket: Ticket) => this.#schedule(job, [job.once ? 'ONCE' : 'NX'], ticket)
    const { reply, repeated } = await this.#caller.call({ what, timeout: timeUntil(job.deadline), send, resendBefore: () => job.due })
    if (reply === 1 && repeated && now() >= job.due) {
      throw this.#caller.unknown(what, 'a retry ended after the due time, so the job may run twice')
    }
    return job.name
  }

  #schedule({ name, delay, due, entry }: DelayedJob, conditions: string[], ticket: Ticket): Promise<number> {
    const left = Math.min(Math.max(Math.ceil(due - now()), 0), delay)
    return this.#caller.connection.send(['XQ.SCHEDULE', this.#caller.stream, name, ...conditions, 'IN', String(left), '*', ...entry], ticket)
  }

  /** Calls `send` with the option that keeps a typed job from taking the name of another type's job. */
  #withSameType<T>({ type }: NewJob, send: (option: string[]) => Promise<T>): Promise<T> {
    return type === undefined ? send([]) : this.#sameType.use(() => send(['SAMETYPE']), () => send([]))
  }
}
