import type { Command } from './connection.js'
import { check } from './options.js'

/** One delivery of a stream entry. */
export interface Job {
  /** The entry ID. It is the same in every attempt. */
  readonly id: string
  /** The fields as UTF-8 text. Of a repeated name, this has the last value. */
  readonly fields: Record<string, string>
  /** The fields as stored, in order. */
  readonly raw: [name: Buffer, value: Buffer][]
  /** 1 for the first attempt. */
  readonly attempt: number
  /** Aborted if the worker has lost the job, or the timeout of `close` has passed. */
  readonly signal: AbortSignal
}

/** An entry in the reply to XREADGROUP with CLAIM. */
export type Entry = [id: Buffer, fields: Buffer[] | null, idle: number, earlierDeliveries: number]

/** A job that the worker holds, from its delivery until its result is stored. */
export class Lease {
  readonly job: Job
  /** When the server last confirmed that the worker owns the job. */
  renewed = performance.now()
  /** The worker is known not to own this delivery, so it must send no result. */
  lost = false
  /** The handler was told to stop, or must not start. */
  cancelled = false
  /** The handler has ended, or will never start. */
  ended = false
  readonly #abort = new AbortController()

  constructor([id, flat, , earlierDeliveries]: Entry) {
    const raw = pairs(flat ?? [])
    const abort = this.#abort
    this.job = {
      id: id.toString(),
      // Unlike an assignment, fromEntries makes __proto__ an ordinary field.
      fields: Object.fromEntries(raw.map(([name, value]) => [name.toString(), value.toString()])),
      raw,
      attempt: Number(earlierDeliveries) + 1,
      get signal() { return abort.signal }, // Node creates it on first use, which is slow
    }
  }

  cancel(reason: string): void {
    if (!this.ended && !this.cancelled) {
      this.cancelled = true
      this.#abort.abort(new Error(`job ${this.job.id} was cancelled: ${reason}`))
    }
  }

  lose(): void {
    this.lost = true
    this.cancel('this worker no longer owns it')
  }
}

export function pairs<T>(flat: T[]): [T, T][] {
  const all: [T, T][] = []
  for (let i = 0; i < flat.length; i += 2) {
    all.push([flat[i], flat[i + 1]])
  }
  return all
}

/** Returns the names and values of a new entry. As in JSON, undefined values are left out. */
export function encodeFields(fields: object): Command {
  const isRecord = Object.prototype.toString.call(fields) === '[object Object]'
  check(isRecord, 'a job', 'an object of fields', fields)
  const flat = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .flatMap(([name, value]) => [name, encodeValue(name, value)])
  check(flat.length > 0, 'a job', 'an object with at least one field', fields)
  return flat
}

function encodeValue(name: string, value: unknown): string | Buffer {
  if (value instanceof Uint8Array) {
    return Buffer.from(value) // a copy, so that a retry sends the same bytes
  }
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint') {
    return String(value)
  }
  if (value instanceof Date) {
    return value.toISOString()
  }
  const json = value instanceof Map || value instanceof Set ? undefined : JSON.stringify(value)
  check(json !== undefined, `field "${name}"`, 'a string, bytes or a JSON value', value)
  return json as string
}
