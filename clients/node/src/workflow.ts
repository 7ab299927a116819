// Workflows: typed jobs that wait for other jobs.
import { randomUUID } from 'node:crypto'
import { CALL_TIMEOUT } from './caller.js'
import { stepName } from './dependencies.js'
import { check, checkFlag, checkKeys, checkName, checkTimeout } from './options.js'
import { encodeJob, type TypedFields } from './typed-fields.js'

const MAX_DEPENDENCIES = 10_000

/** A `JobType`, as far as a workflow depends on it. */
export interface StepType<Data, Result> {
  readonly name: string
  add(queue: never, data: Data): unknown
  results(job: never): Result[]
}

/** A job of a workflow. */
export interface Step {
  /** Identifies the job in `result`, `job` and `abort`: `<workflow ID>/<type>/<number>`. */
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

/** Typed jobs with dependencies, which are added together. `queue.workflow` returns it. */
export class Workflow {
  readonly id: string
  readonly #send: (steps: NewStep[], timeout: number) => Promise<void>
  readonly #steps = new Map<Step, NewStep>()
  readonly #counts = new Map<string, number>()

  /** @internal */
  constructor(id: string | undefined, send: (steps: NewStep[], timeout: number) => Promise<void>) {
    this.id = id === undefined ? randomUUID() : checkName('the ID of the workflow', id)
    this.#send = send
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
    const step = Object.freeze({ id: stepName(this.id, type.name, number) })
    this.#counts.set(type.name, number + 1)
    this.#steps.set(step, { name: step.id, after, always, fields, needs })
    return step
  }

  /**
   * Adds all steps in one transaction. Within the group's history, a repeated call adds nothing, nor
   * does another workflow with the same ID and steps. It retries through an outage until `timeout`,
   * by default 30,000 ms, and throws UnknownOutcomeError if the steps may have been added.
   */
  async add(options: { timeout?: number } = {}): Promise<void> {
    checkKeys('add', options, ['timeout'])
    const timeout = checkTimeout(options.timeout ?? CALL_TIMEOUT)
    if (this.#steps.size > 0) {
      await this.#send([...this.#steps.values()], timeout)
    }
  }

  #namesOf(after: readonly Step[]): string[] {
    check(Array.isArray(after), 'after', 'an array of steps', after)
    const steps = [...new Set(after)]
    if (steps.length > MAX_DEPENDENCIES) {
      throw new RangeError(`after has ${steps.length} steps; the limit is ${MAX_DEPENDENCIES}: let intermediate steps wait for parts of them`)
    }
    for (const step of steps) {
      check(this.#steps.has(step), 'each value of after', `a step of workflow "${this.id}"`, step)
    }
    return steps.map(step => step.id)
  }
}
