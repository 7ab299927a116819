// A program for version 0.8.0. It must compile against every later version, so it only ever gains lines.
import {
  addTypedJob, encodeResult, type JobStatus, parseTypedJob, Queue, ResultDroppedError, type TypedAddOptions, type TypedJob,
  typedResult, Worker,
} from 'millrace'

interface Mail { to: string }

// Literals: with only the required members, and with all.

const noOptions: TypedAddOptions = {}
const options: TypedAddOptions = {
  id: 'a', delay: 1, every: 1, cron: '* * * * *', timeZone: 'UTC', timeout: 1, key: 'k', unique: 'u', priority: 1,
}
export const jobs: [TypedJob, TypedJob<Mail>] = [
  { type: 'mail', data: null },
  { type: 'mail', data: { to: 'ann' }, key: 'k', priority: 1 },
]
export const parsed: TypedJob = parseTypedJob({ id: '1-0', fields: { type: 'mail', data: '1' } })
export const dropped = (job: JobStatus): Error => new ResultDroppedError('dropped', job)

export const worker = new Worker('jobs', job => {
  const { type, data, key, priority } = parseTypedJob<Mail>(job)
  const parts: [string, string, string | undefined, number | undefined] = [type, data.to, key, priority]
  return encodeResult(parts)
}, { orderBy: 'key', history: 600_000 })

export async function produce(queue: Queue): Promise<number | JobStatus> {
  const id: string = await addTypedJob(queue, 'mail', { to: 'ann' })
  await typedResult(queue, await addTypedJob(queue, 'mail', 1n, noOptions))
  await addTypedJob(queue, 'mail', null, options)
  try {
    return await typedResult<number>(queue, id, { timeout: 1, signal: AbortSignal.abort() })
  } catch (error) {
    if (error instanceof ResultDroppedError) {
      return error.job
    }
    throw error
  }
}
