// How a worker runs a job, and what follows a failure.
import { types } from 'node:util'
import { RetryAfter, retryOf } from './errors.js'
import type { Job } from './job.js'

// The delay of a foreign job grows with its age, so that a backlog which no worker can run keeps none busy.
// It is random, because jobs that come due together exceed the free slots of the right worker, and are returned again.
const FIRST_FOREIGN_DELAY = 2000
const MAX_FOREIGN_DELAY = 300_000

/** A plain worker has one policy, and a typed worker one for each type. */
export interface Policy {
  /** For logs and telemetry. Only a type that the worker knows has one, which bounds the labels of metrics. */
  type?: string
  handler: (job: Job) => unknown
  timeout: number
  /** Infinity leaves the limit to the group. It is 0 if the handler only rejects the job. */
  maxAttempts: number
  /** Replaces the group's BACKOFF. */
  backoff?: [first: number, longest: number]
}

/** Returns a job to its group without using an attempt, because it is meant for another worker. */
export class ForeignJob extends RetryAfter {}

/** Ends a job that has arrived with no attempt left, as after a crash in its last one. */
export class AttemptsUsedUp extends Error {}

/** Returns the policy that ends an attempt with an error, and calls no handler. */
export function rejecting(error: Error, type?: string): Policy {
  return { type, handler: () => { throw error }, timeout: Infinity, maxAttempts: 0 }
}

/** Returns the policy for a job that is meant for another worker. */
export function returning(job: Job, reason: string): Policy {
  const longest = Math.max((Date.now() - parseInt(job.id)) / 4, FIRST_FOREIGN_DELAY)
  const delay = Math.min(longest * (1 - Math.random() * 0.9), MAX_FOREIGN_DELAY)
  return rejecting(new ForeignJob(delay, reason))
}

/** Returns what a program's handler has returned. Throws if that shows that the handler has not run. */
export function checkHasRun<T>(returned: T): T {
  if (types.isGeneratorObject(returned)) {
    throw new TypeError('the handler is a generator, so its body has not run')
  }
  return returned
}

/** Returns the number of a job's last attempt. `groupLimit` is that of DEADLETTER, or 0. */
export function lastAttempt(policy: Policy, groupLimit: number): number {
  return Math.min(policy.maxAttempts, groupLimit || Infinity)
}

/** Returns the mode and the delay of XQ.NACK for a failed attempt. */
export function nackOf(thrown: unknown, attempt: number, policy: Policy, groupLimit: number): { mode: string, delay?: number } {
  const requested = retryOf(thrown)
  if (policy.maxAttempts === 0) {
    return thrown instanceof ForeignJob ? { mode: 'SILENT', delay: thrown.delay } : { mode: 'FATAL' }
  }
  if (requested === 'never') {
    return { mode: 'FATAL' }
  }
  if (attempt < policy.maxAttempts) {
    return { mode: 'FAIL', delay: requested ?? (policy.backoff && backoffAfter(attempt, policy.backoff)) }
  }
  // If the group's limit has just been raised, the job returns at once, and ends with AttemptsUsedUp.
  return groupLimit > 0 && attempt >= groupLimit ? { mode: 'FAIL', delay: 0 } : { mode: 'FATAL' }
}

/** The jitter of up to 25% keeps jobs that have failed together from being retried together. */
function backoffAfter(attempt: number, [first, longest]: [number, number]): number {
  const nominal = Math.min(first * 2 ** Math.min(attempt - 1, 32), longest)
  return Math.ceil(nominal * (1 - Math.random() / 4))
}
