// Adds the steps of a workflow.
import type { Caller } from './caller.js'
import { codeOf, ignoreRejection, isUnsupported, needsUpgrade, WorkflowCancelledError } from './errors.js'
import { encodeFields } from './fields.js'
import type { Preflight } from './preflight.js'
import { now, timeUntil } from './time.js'
import { transact } from './transaction.js'
import type { WorkflowOperations } from './workflow-operations.js'
import type { NewStep } from './workflow.js'

export interface Addition {
  workflow: string
  steps: NewStep[]
  /** The tenant of the job whose handler has built the steps. */
  tenant?: string
}

export class WorkflowAdder {
  readonly #caller: Caller
  readonly #group: string
  readonly #preflight: Preflight
  readonly #operations: WorkflowOperations

  constructor(caller: Caller, group: string, preflight: Preflight, operations: WorkflowOperations) {
    this.#caller = caller
    this.#group = group
    this.#preflight = preflight
    this.#operations = operations
  }

  async add(addition: Addition, timeout: number, trace?: object): Promise<void> {
    const { workflow } = addition
    const deadline = now() + timeout
    const steps = await this.#prepare(addition, deadline)

    const commands = steps.map(({ name, after, always, fields }) => [
      'XQ.SCHEDULE', this.#caller.stream, name, 'AFTER', this.#group, String(after.length), ...after,
      ...always ? ['ALWAYS'] : [], '*', ...encodeFields(fields, trace),
    ])
    const replies = await transact(this.#caller, `workflow "${workflow}"`, commands, deadline)
      .catch((error: unknown) => { throw this.#explain(workflow, error) })

    if (replies.every(reply => reply === 0)) {
      await this.#checkNotCancelled(workflow, deadline)
    }
  }

  /** Checks the options of the steps, and returns them with their tenants. */
  async #prepare({ steps, tenant }: Addition, deadline: number): Promise<NewStep[]> {
    for (const option of ['key', 'priority', 'tenant'] as const) {
      const step = steps.find(step => step.needs[option] !== undefined)
      if (step) {
        await this.#preflight.run(step.needs, timeUntil(deadline))
      }
    }

    const isFair = tenant !== undefined && await this.#preflight.isFair(timeUntil(deadline))
    return isFair ? steps.map(step => inheriting(step, tenant)) : steps
  }

  /** Steps that were cancelled one by one keep their names, so adding them again does nothing. */
  async #checkNotCancelled(workflow: string, deadline: number): Promise<void> {
    const status = await this.#operations.info(workflow, timeUntil(deadline))
      .catch(ignoreRejection)
      .catch((error: unknown) => { throw this.#caller.unknown(`workflow "${workflow}"`, error) })
    if (status && status.finished !== null && status.counts.cancelled > 0) {
      throw this.#cancelled(workflow, 'has ended with cancelled steps')
    }
  }

  #explain(workflow: string, cause: unknown): unknown {
    const subject = `queue "${this.#caller.stream}": workflow "${workflow}"`
    if (codeOf(cause) === 'CANCELLED') {
      return this.#cancelled(workflow, 'was cancelled', { cause })
    }
    if (isUnsupported(cause)) {
      return new Error(`${subject} ${needsUpgrade('0.9.0', 9)}`, { cause })
    }
    if (codeOf(cause) === 'CROSSSLOT') { // the steps belong to several shards
      return new Error(`${subject} is not supported on a topic: use a plain stream`, { cause })
    }
    return cause
  }

  #cancelled(workflow: string, reason: string, options?: ErrorOptions): Error {
    return new WorkflowCancelledError(`queue "${this.#caller.stream}": workflow "${workflow}" ${reason}, so no step was added: ` +
      'use another ID, or call forget once it has ended', options)
  }
}

/** Gives a step the tenant of the handler's job, unless it has a tenant or another order of its own. */
function inheriting(step: NewStep, tenant: string): NewStep {
  const hasOwn = Object.values(step.needs).some(value => value !== undefined)
  return hasOwn ? step : { ...step, fields: { ...step.fields, tenant } }
}
