import { inspect } from 'node:util'
import { BaseWorker } from './base-worker.js'
import { CONNECTION_OPTIONS, type ConnectionOptions } from './connection.js'
import { Group } from './group.js'
import type { TypedHandler } from './job-type.js'
import type { Job } from './job.js'
import { check, checkFlag, checkKeys } from './options.js'
import { AttemptsUsedUp, type Policy, UnknownType } from './policy.js'
import { TypedGroup } from './typed-group.js'
import { notTyped } from './typed.js'
import type { WorkerOptions } from './worker.js'

const DEFAULT_CONCURRENCY = 16
// The delay of an unknown type grows with the job's age, so that a backlog which no worker knows keeps none busy.
// It is random, because jobs that come due together exceed the free slots of the right worker, and are returned again.
const FIRST_UNKNOWN_DELAY = 2000
const MAX_UNKNOWN_DELAY = 300_000

const SHARED_OPTIONS = ['telemetry', 'ackWait', 'history', 'rate', 'perShard', 'retention'] as const

export interface TypedWorkerOptions extends ConnectionOptions, Pick<WorkerOptions, typeof SHARED_OPTIONS[number]> {
  /** How many jobs run at once. Default: 16. */
  concurrency?: number
  /** Runs the jobs with the highest `priority` first, instead of keeping the order of each `key`. */
  prioritized?: boolean
}

/**
 * Runs typed jobs, each with the handler and the limits of its type, and stores their results. It
 * returns a job of another type to the queue, without using an attempt.
 */
export class TypedWorker extends BaseWorker {
  constructor(name: string, handlers: readonly TypedHandler[], options: TypedWorkerOptions = {}) {
    checkKeys('TypedWorker', options, [...CONNECTION_OPTIONS, ...SHARED_OPTIONS, 'concurrency', 'prioritized'])
    const { prioritized, concurrency = DEFAULT_CONCURRENCY, ...shared } = options
    const policies = policiesOf(handlers)
    const attempts = Math.max(...Array.from(policies.values(), policy => policy.maxAttempts))
    const typed = new TypedGroup(name, attempts, checkFlag('prioritized', prioritized) ?? false)
    super({
      connection: options,
      group: new Group(name, 'workers', shared, typed),
      policyOf: job => policyOf(job, policies),
      concurrency,
      keepsResults: true,
      telemetry: options.telemetry,
    })
  }
}

function policiesOf(handlers: readonly TypedHandler[]): Map<string, Policy> {
  const valid = Array.isArray(handlers) && handlers.length > 0 && handlers.every((handler?: TypedHandler) => handler?.policy)
  check(valid, 'the handlers', 'a non-empty array of values from JobType.handle', handlers)
  const policies = new Map<string, Policy>()
  for (const { type, policy } of handlers) {
    if (policies.has(type)) {
      throw new TypeError(`the worker has two handlers for the job type "${type}"`)
    }
    policies.set(type, policy)
  }
  return policies
}

function policyOf(job: Job, policies: Map<string, Policy>): Policy {
  const { type, data } = job.fields as Partial<Job['fields']>
  if (!type || data === undefined) {
    return rejecting(notTyped(job, 'it needs the fields type and data'))
  }
  const policy = policies.get(type)
  if (!policy) {
    const longest = Math.max((Date.now() - parseInt(job.id)) / 4, FIRST_UNKNOWN_DELAY)
    const delay = Math.min(longest * (1 - Math.random() * 0.9), MAX_UNKNOWN_DELAY)
    return rejecting(new UnknownType(delay, `this worker has no handler for the job type ${inspect(type, { maxStringLength: 100 })}`))
  }
  return job.attempt > policy.maxAttempts ? rejecting(new AttemptsUsedUp('the job has no attempt left'), type) : policy
}

function rejecting(error: Error, type?: string): Policy {
  return { type, handler: () => { throw error }, timeout: Infinity, maxAttempts: 0 }
}
