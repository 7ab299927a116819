// The job that the current code runs for. Its successor may have the same ID.
import { AsyncLocalStorage } from 'node:async_hooks'
import { isEntryId } from './status.js'

/** Holds the entry ID during a call of a handler. */
export const running = new AsyncLocalStorage<string>()

/** Returns the entry ID of the handler's job, or of the job that `millrace consume` has started this program for. */
export function runningJob(stream: string): string | undefined {
  const id = running.getStore() ?? (process.env.JOB_STREAM === stream ? process.env.JOB_ID : undefined)
  return id !== undefined && isEntryId(id) ? id : undefined
}
