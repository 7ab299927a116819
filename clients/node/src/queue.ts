import { randomUUID } from 'node:crypto'
import { Bulk } from './bulk.js'
import { CALL_TIMEOUT, Caller, type Track } from './caller.js'
import { Connection, CONNECTION_OPTIONS, type ConnectionOptions } from './connection.js'
import { encodeFields } from './fields.js'
import { originOfJob } from './job-workflow.js'
import type { Job } from './job.js'
import { Lookups } from './lookups.js'
import { check, checkDelay, checkDuration, checkFlag, checkKeys, checkName, checkTimeout, JOB_TYPE } from './options.js'
import { Preflight } from './preflight.js'
import { Producer } from './producer.js'
import { currentJob, currentTenant } from './running.js'
import { type Counts, isEntryId, type JobStatus } from './status.js'
import { Telemetry } from './telemetry.js'
import { now } from './time.js'
import { type WaitOptions, Waits } from './waits.js'
import { WorkflowAdder } from './workflow-adder.js'
import { checkWorkflowId, type Origin, qualifiedId } from './workflow-names.js'
import { WorkflowOperations } from './workflow-operations.js'
import { type NewStep, Workflow } from './workflow.js'

export interface QueueOptions extends ConnectionOptions {
  /** The consumer group that `job`, `result` and `counts` describe, and that runs workflows. Default: `workers`. */
  group?: string
  /** Records OpenTelemetry spans and metrics, and adds the fields `traceparent` and `tracestate`. */
  telemetry?: boolean
}

export interface AddOptions {
  /**
   * A deduplication ID. A job with the same ID is not added again within the stream's
   * deduplication window, 100 s by default. With `delay`, `every` or `cron`, it names the schedule.
   */
  id?: string
  /**
   * Adds the job after this many milliseconds, or at once if that is 0 or less. `id` then prevents
   * duplicates among delayed jobs, until the deduplication window after the due time has ended.
   * Cancelling the job frees its `id`, and while this process runs the job, it can add a successor with that `id`.
   */
  delay?: number
  /**
   * Adds the job at this interval in milliseconds, first after `delay` or else after one interval.
   * Needs an `id`. Repeating the call with the same interval keeps the due time.
   */
  every?: number
  /** Adds the job whenever this cron rule matches. Needs an `id`, whose schedule it replaces. */
  cron?: string
  /** The IANA time zone of `cron`. Default: UTC. */
  timeZone?: string
  /** The deadline of the call in milliseconds, including connecting and retries. Default: 30,000. */
  timeout?: number
}

export interface AddManyOptions<Fields> {
  /** Returns the deduplication ID of a job, as in `add`. */
  id?: (fields: Fields) => string
  /** The deadline of each batch in milliseconds. Default: 30,000. */
  timeout?: number
}

export type ResultOptions = WaitOptions

/** Adds jobs to a stream or a topic, and follows them. It connects on first use. */
export class Queue {
  readonly name: string
  /** @internal For addTypedJob. */
  readonly _preflight: Preflight
  readonly #group: string
  readonly #caller: Caller
  readonly #reader: Caller // on a connection of its own, so that lookups and adds do not delay each other
  readonly #waits: Waits
  readonly #lookups: Lookups
  readonly #telemetry?: Telemetry
  readonly #producer: Producer
  readonly #operations: WorkflowOperations
  readonly #adder: WorkflowAdder
  readonly #calls = new Set<Promise<unknown>>()
  #closed?: Error

  constructor(name: string, options: QueueOptions = {}) {
    checkKeys('Queue', options, [...CONNECTION_OPTIONS, 'group', 'telemetry'])
    this.name = checkName('the name of the queue', name)
    this.#caller = new Caller(name, new Connection(options))
    this.#reader = new Caller(name, new Connection(options))
    this.#waits = new Waits(name, options)
    this.#group = checkName('group', options.group ?? 'workers')
    this.#lookups = new Lookups(this.#reader, this.#group, this.#waits)
    this.#producer = new Producer(this.#caller, this.#group)
    this.#telemetry = Telemetry.ifEnabled(options.telemetry, name)

    const track: Track = start => this.#track(start)
    this._preflight = new Preflight(this.#reader, this.#group, track)
    this.#operations = new WorkflowOperations(this.#reader, this.#waits, track)
    this.#adder = new WorkflowAdder(this.#caller, this.#group, this._preflight, this.#operations)
  }

  /**
   * Adds a job, and returns its entry ID, or the name of its schedule. Strings and bytes are stored
   * as they are, other values as JSON. It retries through an outage until `timeout` without adding a
   * duplicate, and throws UnknownOutcomeError if it cannot find out whether the job was added.
   */
  add(fields: object, options: AddOptions = {}): Promise<string> {
    const add = (trace?: object) => this.#add(fields, options, trace)
    return this.#track(() => this.#telemetry?.send(add, () => 1, typeOf(options)) ?? add())
  }

  /**
   * Adds any number of jobs in order and in bounded memory, and returns their number. It retries
   * like `add`. After a failure it throws AddManyError, which counts the jobs that were added.
   */
  async addMany<Fields extends object>(
    jobs: Iterable<Fields> | AsyncIterable<Fields>,
    options: AddManyOptions<Fields> = {},
  ): Promise<number> {
    checkKeys('addMany', options, ['id', 'timeout'])
    const { id, timeout = CALL_TIMEOUT } = options
    check(Symbol.iterator in Object(jobs) || Symbol.asyncIterator in Object(jobs), 'the jobs', 'iterable', jobs)
    check(id === undefined || typeof id === 'function', 'id', 'a function', id)
    const bulk = new Bulk(this.#caller, checkTimeout(timeout))
    const add = (trace?: object) => bulk.run(jobs, fields => (
      this.#producer.xadd(encodeFields(fields, trace), id && checkName('id', id(fields)))
    ))
    return this.#track(() => this.#telemetry?.send(add, () => bulk.added) ?? add())
  }

  /**
   * Returns the workflow with this ID, by default a random one, to add steps or to follow it. It sends nothing.
   *
   * A handler uses `job.workflow` for its own queue. For another queue, it passes `job.id`, so that a
   * retry adds no step twice; the workflow's `id` then also names the job's queue and group.
   * In a fair queue, a handler's steps inherit the tenant of its job.
   */
  workflow(id: string = randomUUID()): Workflow {
    return this.#newWorkflow({ workflow: this.#workflowId(checkWorkflowId(id)) }, currentTenant())
  }

  /** @internal For `job.workflow`. */
  async _workflowOf({ id, fields }: Job): Promise<Workflow> {
    const origin = await this.#track(() => originOfJob(this.#reader, this.#group, id))
    return this.#newWorkflow(origin, fields.tenant || undefined)
  }

  /** Returns the status of a job, by the ID or name that `add` has returned. */
  job(id: string): Promise<JobStatus> {
    return this.#track(() => this.#lookups.job(checkName('id', id)))
  }

  /**
   * Waits until a job is done, also through outages, and returns its result, or null if it has none.
   * Throws JobFailedError if the job ends otherwise or is blocked, or its subclass JobUnknownError if the
   * group has no record of it. Throws ResultDroppedError if the result is gone, and NoHistoryError
   * if the workers lack the option `history`.
   */
  result(id: string, options?: ResultOptions & { raw?: false }): Promise<string | null>
  /** With `raw`, it returns the result's bytes, which need not be valid UTF-8. */
  result(id: string, options: ResultOptions & { raw: true }): Promise<Buffer | null>
  async result(id: string, options: ResultOptions & { raw?: boolean } = {}): Promise<string | Buffer | null> {
    checkKeys('result', options, ['timeout', 'signal', 'raw'])
    const raw = checkFlag('raw', options.raw)
    this.#checkOpen()
    const timeout = checkTimeout(options.timeout ?? Infinity)
    const result = await this.#lookups.result(checkName('id', id), { timeout, signal: options.signal }, typeOf(options))
    return raw ? result : result?.toString() ?? null
  }

  /** Returns the number of jobs in each state. */
  counts(): Promise<Counts> {
    return this.#track(() => this.#lookups.counts())
  }

  /** Cancels a delayed or recurring job. Returns false if none with this ID is waiting. */
  cancel(id: string): Promise<boolean> {
    return this.#track(() => this.#cancel(checkName('id', id)))
  }

  /**
   * Cancels a scheduled, waiting or running job for all groups, and returns whether it did. The job
   * may already have run in part. Its handler's signal is aborted at the next heartbeat.
   */
  abort(id: string): Promise<boolean> {
    return this.#track(() => this.#abort(checkName('id', id)))
  }

  /** Waits for the calls in progress, rejects the waits for jobs and workflows, and closes the connections. */
  async close(): Promise<void> {
    this.#closed ??= new Error(`queue "${this.name}" is closed`)
    await Promise.allSettled(this.#calls)
    this.#waits.close(this.#closed)
    this.#reader.connection.close()
    this.#caller.connection.close()
  }

  #add(fields: object, options: AddOptions, trace?: object): Promise<string> {
    checkKeys('add', options, ['id', 'delay', 'every', 'cron', 'timeZone', 'timeout'])
    const id = options.id === undefined ? undefined : checkName('id', options.id)
    const delay = options.delay === undefined ? undefined : checkDelay(options.delay ?? 0)
    const deadline = now() + checkTimeout(options.timeout ?? CALL_TIMEOUT)
    const type = typeOf(options)

    const rule = recurrence(options)
    if (rule && id) { // without the trace, which would never end
      return this.#producer.addRecurring(id, rule, { type, entry: encodeFields(fields), deadline })
    }
    return this.#producer.add(id, delay, { type, entry: encodeFields(fields, trace), deadline })
  }

  /** `tenant` is that of the job whose handler builds the steps. */
  #newWorkflow(origin: Origin, tenant: string | undefined): Workflow {
    const send = (steps: NewStep[], timeout: number) => {
      const add = (trace?: object) => this.#adder.add({ workflow: origin.workflow, steps, tenant }, timeout, trace)
      return this.#track(() => this.#telemetry?.send(add, () => steps.length) ?? add())
    }
    return new Workflow(origin, send, this.#operations)
  }

  /** The ID of the current job is qualified outside its queue and group, where another job can have it too. */
  #workflowId(id: string): string {
    const job = currentJob()
    if (job?.id !== id) {
      return id
    }
    const isOwn = job.stream === this.name && job.group === this.#group
    return isOwn ? id : qualifiedId(job.stream, job.group, id)
  }

  async #cancel(name: string): Promise<boolean> {
    const what = `the cancellation of "${name}"`
    const { reply, repeated } = await this.#caller.write<number>(what, ['XQ.CANCEL', this.name, name])
    if (reply === 0 && repeated) {
      throw this.#caller.unknown(what, 'a reply was lost, and the job is no longer scheduled')
    }
    return reply > 0
  }

  async #abort(id: string): Promise<boolean> {
    if ((isEntryId(id) && await this.#abortEntry(id)) || await this.#cancel(id)) {
      return true
    }
    let job = await this.#lookups.job(id) // a schedule or a redrive may have added another entry
    while (job.redrivenAs) {
      job = await this.#lookups.job(job.redrivenAs)
    }
    if (job.id !== null && job.state === 'waiting' && job.revision === null) {
      return await this.#abortEntry(job.id) || this.#deleteEntry(job.id)
    }
    return job.id !== null && job.id !== id && this.#abortEntry(job.id)
  }

  /** Cancels a job whose group no worker has set up, so that XQ.ABORT finds no queue. */
  async #deleteEntry(id: string): Promise<boolean> {
    const what = `the cancellation of job ${id}`
    const { reply, repeated } = await this.#caller.write<number>(what, ['XDEL', this.name, id])
    if (reply === 0 && repeated) {
      throw this.#caller.unknown(what, 'a reply was lost, and the job is no longer waiting')
    }
    return reply > 0
  }

  async #abortEntry(id: string): Promise<boolean> {
    const what = `the cancellation of job ${id}`
    const { reply: [aborted], repeated } = await this.#caller.write<number[]>(what, ['XQ.ABORT', this.name, id])
    if (aborted === 1 || !repeated) {
      return aborted === 1
    }
    const state = await this.#lookups.job(id).then(job => job.state, () => 'unknown')
    if (state === 'unknown') {
      throw this.#caller.unknown(what, 'a reply was lost, and the job has no record')
    }
    return state === 'cancelled'
  }

  #checkOpen(): void {
    if (this.#closed) {
      throw new Error(this.#closed.message)
    }
  }

  async #track<T>(start: () => Promise<T>): Promise<T> {
    this.#checkOpen()
    const call = start()
    this.#calls.add(call)
    try {
      return await call
    } finally {
      this.#calls.delete(call)
    }
  }
}

function typeOf(options?: object & { [JOB_TYPE]?: string }): string | undefined {
  return options?.[JOB_TYPE]
}

/** Returns the words of XQ.SCHEDULE for a recurring job, or undefined for any other. */
function recurrence({ id, delay, every, cron, timeZone }: AddOptions): string[] | undefined {
  if (cron !== undefined) {
    if (id === undefined || delay !== undefined || every !== undefined) {
      throw new TypeError('cron needs an id, which names the schedule, and cannot have a delay or every')
    }
    const zone = timeZone === undefined ? [] : ['TZ', checkName('timeZone', timeZone)]
    return ['CRON', checkName('cron', cron), ...zone]
  }
  if (timeZone !== undefined) {
    throw new TypeError('timeZone applies only to cron')
  }
  if (every === undefined) {
    return undefined
  }
  if (id === undefined) {
    throw new TypeError('every needs an id, which names the schedule')
  }
  check(checkDuration('every', every) >= 1000, 'every', 'at least 1000 milliseconds', every)
  return ['IN', checkDelay(delay ?? every), 'EVERY', Math.ceil(every), 'KEEPDUE'].map(String)
}
