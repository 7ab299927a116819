import { inspect } from 'node:util'
import { BaseWorker } from './base-worker.js'
import { CONNECTION_OPTIONS, type ConnectionOptions } from './connection.js'
import { Group } from './group.js'
import type { TypedHandler } from './job-type.js'
import type { Job } from './job.js'
import { check, checkCount, checkFlag, checkKeys } from './options.js'
import { AttemptsUsedUp, type Policy, rejecting, returning } from './policy.js'
import { type Order, TYPED_GROUP, TypedGroup } from './typed-group.js'
import { notTyped } from './typed.js'
import type { WorkerOptions } from './worker.js'

const DEFAULT_CONCURRENCY = 16

const SHARED_OPTIONS = ['telemetry', 'ackWait', 'history', 'rate', 'perShard', 'retention'] as const

export interface TypedWorkerOptions extends ConnectionOptions, Pick<WorkerOptions, typeof SHARED_OPTIONS[number]> {
  /** How many jobs run at once. Default: 16. */
  concurrency?: number
  /** Runs the jobs with the highest `priority` first, instead of keeping the order of each `key`. */
  prioritized?: boolean
  /** Serves each `tenant` in turn, instead of keeping the order of each `key`. */
  fair?: boolean
  /** Limits each tenant to this many running jobs, across all workers. Needs `fair`. Default: the group's limit. */
  tenantLimit?: number
}

/**
 * Runs typed jobs, each with the handler and the limits of its type, and stores their results. It
 * asks the server only for jobs of its types, and returns any other without using an attempt.
 */
export class TypedWorker extends BaseWorker {
  constructor(name: string, handlers: readonly TypedHandler[], options: TypedWorkerOptions = {}) {
    checkKeys('TypedWorker', options, [...CONNECTION_OPTIONS, ...SHARED_OPTIONS, 'concurrency', 'prioritized', 'fair', 'tenantLimit'])
    const { ackWait, history, rate, perShard, retention, tenantLimit, concurrency = DEFAULT_CONCURRENCY } = options
    const policies = policiesOf(handlers)
    const attempts = Math.max(...Array.from(policies.values(), policy => policy.maxAttempts))
    const typed = new TypedGroup(name, [...policies.keys()], attempts, orderOf(options))

    super({
      connection: options,
      group: new Group(name, TYPED_GROUP, { ackWait, history, rate, perShard, retention, keyLimit: tenantLimit }, typed),
      policyOf: job => policyOf(job, policies),
      concurrency,
      keepsResults: true,
      telemetry: options.telemetry,
    })
  }
}

function orderOf({ prioritized, fair, tenantLimit }: TypedWorkerOptions): Order {
  checkFlag('prioritized', prioritized)
  checkFlag('fair', fair)
  if (prioritized && fair) {
    throw new TypeError('a worker cannot be both prioritized and fair: a queue has one order')
  }
  if (tenantLimit !== undefined) {
    checkCount('tenantLimit', tenantLimit)
    check(fair === true, 'fair', 'true along with tenantLimit', fair)
  }

  if (fair) {
    return 'tenant'
  }
  return prioritized ? 'priority' : 'key'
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
    return returning(job, `this worker has no handler for the job type ${inspect(type, { maxStringLength: 100 })}`)
  }
  return job.attempt > policy.maxAttempts ? rejecting(new AttemptsUsedUp('the job has no attempt left'), type) : policy
}
