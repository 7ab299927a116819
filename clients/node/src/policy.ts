// How a worker runs a job, and what follows a failure.
import { RetryAfter, retryOf } from './errors.js'
import type { Job } from './job.js'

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

/** Returns a job to its group without using an attempt, because the worker does not know its type. */
export class UnknownType extends RetryAfter {}

/** Ends a job that has arrived with no attempt left, as after a crash in its last one. */
export class AttemptsUsedUp extends Error {}

/** Returns the number of a job's last attempt. `groupLimit` is that of DEADLETTER, or 0. */
export function lastAttempt(policy: Policy, groupLimit: number): number {
  return Math.min(policy.maxAttempts, groupLimit || Infinity)
}

/** Returns the mode and the delay of XQ.NACK for a failed attempt. */
export function nackOf(thrown: unknown, attempt: number, policy: Policy, groupLimit: number): { mode: string, delay?: number } {
  const requested = retryOf(thrown)
  if (policy.maxAttempts === 0) {
    return thrown instanceof UnknownType ? { mode: 'SILENT', delay: thrown.delay } : { mode: 'FATAL' }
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
