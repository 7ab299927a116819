// Workflows: typed jobs that wait for other jobs.
import { CALL_TIMEOUT } from './caller.js'
import { check, checkFlag, checkKeys, checkTimeout } from './options.js'
import { encodeJob, type TypedFields } from './typed-fields.js'
import type { WaitOptions } from './waits.js'
import { type Origin, stepName } from './workflow-names.js'
import type { WorkflowOperations } from './workflow-operations.js'
import type { StepStatus, WorkflowStatus } from './workflow-status.js'

const MAX_DEPENDENCIES = 10_000
/** Of all steps together. Their transaction would keep the server from serving other clients. */
const MAX_TOTAL_DEPENDENCIES = 200_000

/** A `JobType`, as far as a workflow depends on it. */
export interface StepType<Data, Result> {
  readonly name: string
  add(queue: never, data: Data): unknown
  results(job: never): Result[]
}

/** A job of a workflow. */
export interface Step {
  /** Identifies the job in `result`, `job` and `abort`. */
  readonly id: string
}

export interface StepOptions extends Pick<TypedFields, 'key' | 'priority' | 'tenant'> {
  /** The steps that must succeed first: at most 10,000, of the same workflow. */
  after?: readonly Step[]
  /** Runs the job once each step of `after` has succeeded, failed or been cancelled. */
  always?: boolean
}

/** @internal */
export interface NewStep {
  name: string
  after: string[]
  always: boolean
  fields: object
  needs: TypedFields
}

/**
 * Typed jobs with dependencies. `queue.workflow` and `job.workflow` return it. `step` and `add` build
 * it. The other methods act on all its steps in the server, whoever has added them, and throw
 * UnknownWorkflowError if there are none. They need feature level 10.
 */
export class Workflow {
  readonly id: string
  readonly #origin: Origin
  readonly #send: (steps: NewStep[], timeout: number) => Promise<void>
  readonly #operations: WorkflowOperations
  readonly #steps = new Map<Step, NewStep>()
  readonly #counts = new Map<string, number>()
  #dependencies = 0

  /** @internal */
  constructor(origin: Origin, send: (steps: NewStep[], timeout: number) => Promise<void>, operations: WorkflowOperations) {
    this.id = origin.workflow
    this.#origin = origin
    this.#send = send
    this.#operations = operations
  }

  /** Appends a job to the workflow. Nothing is sent until `add`. */
  step<Data, Result>(type: StepType<Data, Result>, data: NoInfer<Data>, options: StepOptions = {}): Step {
    checkKeys('step', options, ['after', 'always', 'key', 'priority', 'tenant'])
    check(typeof type?.results === 'function', 'the type', 'a JobType', type)
    const needs = { key: options.key, priority: options.priority, tenant: options.tenant }
    const fields = encodeJob(type.name, data, needs)
    const after = this.#namesOf(options.after ?? [])
    const always = checkFlag('always', options.always) ?? false

    const number = this.#counts.get(type.name) ?? 0
    const step = Object.freeze({ id: stepName(this.#origin, type.name, number) })
    this.#counts.set(type.name, number + 1)
    this.#dependencies += after.length
    this.#steps.set(step, { name: step.id, after, always, fields, needs })
    return step
  }

  /**
   * Adds all steps in one transaction. Within the group's history, a repeated call adds nothing, nor
   * does another workflow with the same ID and steps. It retries through an outage until `timeout`,
   * by default 30,000 ms, and throws UnknownOutcomeError if the steps may have been added.
   * Throws WorkflowCancelledError if the workflow was cancelled.
   */
  async add(options: { timeout?: number } = {}): Promise<void> {
    checkKeys('add', options, ['timeout'])
    const timeout = checkTimeout(options.timeout ?? CALL_TIMEOUT)
    if (this.#steps.size > 0) {
      await this.#send([...this.#steps.values()], timeout)
    }
  }

  /** Returns the state of the workflow, and the numbers of its steps. */
  status(): Promise<WorkflowStatus> {
    return this.#operations.status(this.id)
  }

  /** Returns each step, in byte order of the names. It reads them in pages. */
  steps(): AsyncIterableIterator<StepStatus> {
    return this.#operations.steps(this.id)
  }

  /**
   * Waits until the workflow has ended or is blocked, also through outages, and returns its status.
   * Only the state `done` means that every step has succeeded.
   */
  async wait(options: WaitOptions = {}): Promise<WorkflowStatus> {
    checkKeys('wait', options, ['timeout', 'signal'])
    return this.#operations.wait(this.id, { ...options, timeout: checkTimeout(options.timeout ?? Infinity) })
  }

  /** Runs the dead and parked steps again, and returns their number, which can be too low after an outage. */
  retry(): Promise<number> {
    return this.#operations.retry(this.id)
  }

  /** Cancels all steps except those with `always`. Returns false if the workflow had ended. */
  cancel(): Promise<boolean> {
    return this.#operations.cancel(this.id)
  }

  /** Removes an ended workflow from the history, so that its ID can be used again. */
  forget(): Promise<void> {
    return this.#operations.forget(this.id)
  }

  #namesOf(after: readonly Step[]): string[] {
    check(Array.isArray(after), 'after', 'an array of steps', after)
    const steps = [...new Set(after)]
    if (steps.length > MAX_DEPENDENCIES) {
      throw new RangeError(`after has ${steps.length} steps; the limit is ${MAX_DEPENDENCIES}: let intermediate steps wait for parts of them`)
    }
    if (this.#dependencies + steps.length > MAX_TOTAL_DEPENDENCIES) {
      throw new RangeError(`workflow "${this.id}" would have more than ${MAX_TOTAL_DEPENDENCIES} dependencies in all: ` +
        'add one step between the stages, which waits for the first, and for which the second waits')
    }
    for (const step of steps) {
      check(this.#steps.has(step), 'each value of after', `a step of workflow "${this.id}"`, step)
    }
    return steps.map(step => step.id)
  }
}
