// Typed jobs: the format of the Go package messaging/jobs.
import { CALL_TIMEOUT } from './caller.js'
import { PermanentError, textOf, toError } from './errors.js'
import { type Job, parseHooks } from './job.js'
import { parseExact, stringifyExact } from './json.js'
import { checkDelay, checkKeys, checkTimeout, JOB_TYPE } from './options.js'
import type { AddOptions, Queue, ResultOptions } from './queue.js'
import { now, timeUntil } from './time.js'
import { encodeJob, isType, MAX_PRIORITY, type TypedFields } from './typed-fields.js'

export interface TypedAddOptions extends AddOptions, TypedFields {}

/** The content of a typed job. */
export interface TypedJob<Data = unknown> {
  type: string
  /** An integer beyond `Number.MAX_SAFE_INTEGER` is a bigint. */
  data: Data
  key?: string
  priority?: number
  tenant?: string
}

/**
 * Adds a job of a type with `queue.add`, and returns its entry ID, or the name of its schedule.
 * `data` is any JSON value, and can contain bigints and bytes. Rejects options that the queue cannot honor.
 * Without a `delay`, an `id` deduplicates only jobs of this type. With a `delay`, `every` or `cron`, it
 * throws if `id` belongs to another type.
 * With a `delay`, it also adds nothing while `id` finds a job that is unfinished or in the history.
 */
export async function addTypedJob(queue: Queue, type: string, data: unknown, options: TypedAddOptions = {}): Promise<string> {
  checkKeys('addTypedJob', options, ['id', 'delay', 'every', 'cron', 'timeZone', 'timeout', 'key', 'unique', 'priority', 'tenant'])
  const { key, unique, priority, tenant, ...addOptions } = { ...options, [JOB_TYPE]: type }
  const fields = encodeJob(type, data, options)
  if (unique !== undefined && options.every === undefined && options.cron === undefined) {
    if (checkDelay(options.delay ?? 0) > 0) {
      throw new TypeError('unique cannot have a delay: the server does not check delayed jobs; use id instead')
    }
    delete addOptions.delay // it has passed, and only XADD checks unique
  }
  const needs = { key, unique, priority, tenant }
  if (Object.values(needs).every(value => value === undefined)) {
    return queue.add(fields, addOptions)
  }
  const timeout = checkTimeout(options.timeout ?? CALL_TIMEOUT)
  const deadline = now() + timeout
  const keyField = await queue._preflight.run(needs, timeout)
  return queue.add(key === undefined ? fields : { ...fields, [keyField]: key }, { ...addOptions, timeout: timeUntil(deadline) })
}

/**
 * Returns the type and the decoded data of a handler's job. Throws PermanentError if it is not a
 * typed job. The data is not validated against `Data`. If the group would ignore the job's key or
 * priority, it throws, and the worker releases the job and ends.
 */
export function parseTypedJob<Data = unknown>(job: Pick<Job, 'id' | 'fields'>): TypedJob<Data> {
  const { type, data, key, priority, tenant } = job.fields as Partial<Job['fields']>
  if (type === undefined || !isType(type)) {
    throw notTyped(job, 'the field type is missing or invalid')
  }
  if (data === undefined) {
    throw notTyped(job, 'the field data is missing')
  }
  if (priority !== undefined && !(/^\d{1,3}$/.test(priority) && Number(priority) <= MAX_PRIORITY)) {
    throw notTyped(job, `the field priority is not an integer from 0 to ${MAX_PRIORITY}`)
  }
  const decoded = decodeData(job) as Data
  parseHooks.get(job.fields)?.()
  const typed = { type, data: decoded, key: key || undefined, priority: priority ? Number(priority) : undefined }
  return tenant ? { ...typed, tenant } : typed
}

export function decodeData(job: Pick<Job, 'id' | 'fields'>): unknown {
  try {
    return parseExact(job.fields.data)
  } catch (error) {
    throw notTyped(job, `the field data is not JSON: ${textOf(error)}`)
  }
}

export function notTyped({ id }: Pick<Job, 'id'>, reason: string): Error {
  return new PermanentError(`job ${id} is not a typed job: ${reason}`)
}

/**
 * Returns what the handler of a typed job returns for a result: its JSON, or nothing for null and
 * undefined. It never throws, because the job has succeeded: for a value that is not JSON, it returns
 * an object that makes the worker report the problem and drop the result.
 */
export function encodeResult(value: unknown): unknown {
  try {
    return value === undefined || value === null ? undefined : stringifyExact('the result', value)
  } catch (error) {
    const reason = (error as Error).cause ?? error
    return { toJSON: () => { throw toError(reason) } }
  }
}

/**
 * Waits like `queue.result`, and returns the decoded result, or null if the job has none.
 * The result is not validated against `Result`.
 */
export function typedResult<Result = unknown>(queue: Queue, id: string, options: ResultOptions = {}): Promise<Result> {
  return resultOfType(queue, id, options)
}

/** Is like typedResult, but throws if `type` is given, and the job has another. */
export async function resultOfType<Result>(queue: Queue, id: string, options: ResultOptions, type?: string): Promise<Result> {
  checkKeys('typedResult', options, ['timeout', 'signal'])
  const typedOptions = { ...options, [JOB_TYPE]: type }
  const json = await queue.result(id, typedOptions) ?? 'null'
  try {
    return parseExact(json) as Result
  } catch (cause) {
    const text = `queue "${queue.name}": the result of job ${id} is not JSON; its handler must use encodeResult`
    throw new SyntaxError(text, { cause })
  }
}
