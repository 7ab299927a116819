import { dependenciesOf, type Dependency, resultsOf } from './dependencies.js'
import { MAX_DELAY } from './errors.js'
import type { Job } from './job.js'
import { check, checkCount, checkKeys, checkTimeout } from './options.js'
import { checkHasRun, type Policy } from './policy.js'
import type { Queue, ResultOptions } from './queue.js'
import { checkBackoff } from './settings.js'
import { checkType } from './typed-fields.js'
import { addTypedJob, decodeData, encodeResult, resultOfType, type TypedAddOptions } from './typed.js'

const DEFAULT_ATTEMPTS = 25
const DEFAULT_BACKOFF = [2000, 7_200_000]

export interface JobTypeOptions {
  /** Moves a job to the dead-letter queue after this many attempts, which can be Infinity. Default: 25. */
  maxAttempts?: number
  /** The retry delay in milliseconds, which doubles from `first` up to `longest`. Default: 2 s to 2 h. */
  backoff?: [first: number, longest: number]
  /** Limits an attempt, like the option of `Worker`. Default: no limit. */
  timeout?: number
}

/** Processes the jobs of one type. `JobType.handle` returns it, for a `TypedWorker`. */
export interface TypedHandler {
  readonly type: string
  /** @internal */
  readonly policy: Policy
}

/** A kind of job, whose data and result are stored as JSON. Producers and workers share one value. */
export class JobType<Data, Result = void> {
  readonly name: string
  readonly #limits: Omit<Policy, 'handler'>

  constructor(name: string, options: JobTypeOptions = {}) {
    checkKeys('JobType', options, ['maxAttempts', 'backoff', 'timeout'])
    const { maxAttempts = DEFAULT_ATTEMPTS, timeout = Infinity } = options
    const [first, longest] = checkBackoff('backoff', options.backoff ?? DEFAULT_BACKOFF)
    check(first <= longest && longest <= MAX_DELAY, 'backoff', 'in ascending order, and at most 30 days', options.backoff)
    this.name = checkType(name)
    this.#limits = {
      type: name,
      maxAttempts: maxAttempts === Infinity ? Infinity : checkCount('maxAttempts', maxAttempts),
      backoff: [first, longest],
      timeout: checkTimeout(timeout),
    }
  }

  /** Adds a job, like `addTypedJob`. */
  add(queue: Queue, data: Data, options?: TypedAddOptions): Promise<string> {
    return addTypedJob(queue, this.name, data, options)
  }

  /** Waits for the result of a job, like `typedResult`. Throws PermanentError if the job has another type. */
  result(queue: Queue, id: string, options: ResultOptions = {}): Promise<Result> {
    return resultOfType(queue, id, options, this.name)
  }

  /**
   * Returns the results of a job's dependencies of this type, in the order of their steps. A step without
   * a result yields null. Throws PermanentError if one has not succeeded, or its result was dropped.
   */
  results(job: Pick<Job, 'fields'>): Result[] {
    return resultsOf(job, this.name)
  }

  /** Like `results`, but returns the outcome of each dependency, for a step with `always`. */
  dependencies(job: Pick<Job, 'fields'>): Dependency<Result>[] {
    return dependenciesOf(job, this.name)
  }

  /** Returns the handler that calls a function for each attempt. The data is not validated against `Data`. */
  handle(run: (data: Data, job: Job) => Result | Promise<Result>): TypedHandler {
    check(typeof run === 'function', 'the handler', 'a function', run)
    const handler = async (job: Job) => encodeResult(checkHasRun(await run(decodeData(job) as Data, job)))
    return { type: this.name, policy: { ...this.#limits, handler } }
  }
}
