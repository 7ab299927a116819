// The replies of XQ.WORKFLOW.
import { ReplyMap } from './resp.js'
import type { JobState } from './status.js'

/**
 * A workflow is `blocked` if it cannot continue without an operator. It has ended if it is `done`,
 * `cancelled`, or `incomplete` because a step was cancelled, deleted or skipped.
 */
export type WorkflowState = 'running' | 'cancelling' | 'blocked' | 'done' | 'incomplete' | 'cancelled'

/** The numbers of a workflow's steps. */
export interface StepCounts {
  /** The steps that will change without an operator. */
  active: number
  blocked: number
  parked: number
  dead: number
  done: number
  cancelled: number
  unknown: number
}

/** What the server knows about a workflow. Times are Unix milliseconds. */
export interface WorkflowStatus {
  id: string
  group: string
  state: WorkflowState
  created: number
  /** Null until the workflow has ended. */
  finished: number | null
  /** When the workflow was cancelled, if it was. */
  cancelled: number | null
  deadLetterQueue: string | null
  steps: number
  counts: StepCounts
}

/** A field that does not apply, or that the history has dropped, is null or empty. Times are Unix milliseconds. */
export interface StepStatus {
  /** The `id` of the `Step`, which works in `result`, `job` and `abort`. */
  name: string
  type: string
  /** A step is `cancelling` until the handler of the cancelled job has stopped. */
  state: JobState | 'blocked' | 'cancelling'
  /** The entry ID, once the step is released. */
  id: string | null
  always: boolean
  attempts: number | null
  added: number | null
  released: number | null
  /** The start of the latest attempt. */
  started: number | null
  finished: number | null
  error: string | null
  progress: string | null
  /** The ID of the dead letter. */
  deadId: string | null
  /** A dependency whose failure blocks the step. */
  blockedBy: string | null
  /** The names of the dependencies. */
  after: string[]
}

/** The workflow never existed, or the server has forgotten it. */
export class UnknownWorkflowError extends Error {
  override name = 'UnknownWorkflowError'
}

/** Reports whether a workflow will change without an operator. */
export function isOngoing({ state }: WorkflowStatus): boolean {
  return state === 'running' || state === 'cancelling'
}

export function parseWorkflow(reply: unknown[]): WorkflowStatus {
  const values = new ReplyMap(reply)
  const counts = new ReplyMap(values.list('counts'))
  const count = (name: string) => counts.number(name) ?? 0
  return {
    id: values.text('id') ?? '',
    group: values.text('group') ?? '',
    state: values.text('state') as WorkflowState,
    created: values.number('created') ?? 0,
    finished: values.number('finished'),
    cancelled: values.number('cancelled'),
    deadLetterQueue: values.text('dead-letter-queue'),
    steps: values.number('steps') ?? 0,
    counts: {
      active: count('active'),
      blocked: count('blocked'),
      parked: count('parked'),
      dead: count('dead'),
      done: count('done'),
      cancelled: count('cancelled'),
      unknown: count('unknown'),
    },
  }
}

export function parseStep(reply: unknown[]): StepStatus {
  const values = new ReplyMap(reply)
  return {
    name: values.text('name') ?? '',
    type: values.text('type') ?? '',
    state: values.text('state') as StepStatus['state'],
    id: values.text('id'),
    always: values.number('always') === 1,
    attempts: values.number('attempts'),
    added: values.number('added'),
    released: values.number('released'),
    started: values.number('started'),
    finished: values.number('finished'),
    error: values.text('error'),
    progress: values.text('progress'),
    deadId: values.text('dead-id'),
    blockedBy: values.text('blocked-by'),
    after: values.list('after').map(String),
  }
}
