// The jobs that this process runs. The successor of a job may have the same ID.
import { AsyncLocalStorage } from 'node:async_hooks'
import { hostname } from 'node:os'
import { isEntryId } from './status.js'

/** Begins the name of each consumer of this process, in all its threads. */
export const CONSUMER_PREFIX = `${hostname()}-${process.pid}-`

export interface RunningJob {
  stream: string
  group: string
  id: string
  tenant?: string
}

const current = new AsyncLocalStorage<RunningJob>()
const all = new Set<RunningJob>()

/**
 * Calls a handler in the context of its job, which counts as running until the handler ends. It returns
 * a promise only if the handler does, because each costs a few percent of a short job.
 */
export function runAs(job: RunningJob, handler: () => unknown): unknown {
  let outcome: unknown
  all.add(job)
  try {
    outcome = current.run(job, handler)
  } finally {
    if (!isThenable(outcome)) {
      all.delete(job)
    }
  }
  return isThenable(outcome) ? Promise.resolve(outcome).finally(() => all.delete(job)) : outcome
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === 'function'
}

/** Returns the handler's job, or the job that `millrace consume` has started this program for. */
export function currentJob(): RunningJob | undefined {
  return current.getStore() ?? consumedJob()
}

function consumedJob(): RunningJob | undefined {
  const { JOB_STREAM: stream, JOB_GROUP: group = '', JOB_ID: id = '' } = process.env
  return stream && isEntryId(id) ? { stream, group, id } : undefined
}

/** Returns the entry ID of the current job if it belongs to this stream. Another stream can have the same ID. */
export function currentJobId(stream: string): string | undefined {
  const job = currentJob()
  return job?.stream === stream ? job.id : undefined
}

/** Returns the tenant of the handler's job. */
export function currentTenant(): string | undefined {
  return current.getStore()?.tenant || undefined
}

/** Returns the jobs of a queue that the other handlers of this thread run. */
export function otherRunningJobs(stream: string): RunningJob[] {
  const own = current.getStore()
  return [...all].filter(job => job.stream === stream && job !== own)
}
