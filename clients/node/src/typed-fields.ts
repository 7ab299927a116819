// The fields of a new typed job.
import { rejectHidden } from './fields.js'
import { stringifyExact } from './json.js'
import { check, checkName } from './options.js'

const TYPE = /^[^\p{White_Space}\p{Cc}]+$/u
export const MAX_PRIORITY = 255

/** The options of a typed job that become fields. Each depends on the settings of the queue. */
export interface TypedFields {
  /** Jobs with the same key run one at a time, in order. The workers need `orderBy: 'key'`. */
  key?: string
  /**
   * Adds no job while another of the same type with this value waits, and returns the ID of that
   * job. It needs a stream, and cannot be combined with a `delay`, unless the job recurs.
   */
  unique?: string
  /** From 0 to 255; higher priorities run first. The workers need `prioritized`, or `priorityBy: 'priority'`. */
  priority?: number
  /** The queue serves its tenants in turn. The workers need `fair`, or `fairBy: 'tenant'`. */
  tenant?: string
}

export function encodeJob(type: string, data: unknown, { key, unique, priority, tenant }: TypedFields): object {
  const fields: Record<string, string> = { type: checkType(type), data: stringifyExact('the data', data, rejectHidden) }
  if (key !== undefined) {
    fields.key = checkName('key', key)
  }
  if (unique !== undefined) {
    fields.unique = `${type} ${checkName('unique', unique)}`
  }
  if (priority !== undefined) {
    if (key !== undefined) {
      throw new TypeError('a job cannot have both key and priority: a queue is either ordered or prioritized')
    }
    const valid = Number.isInteger(priority) && priority >= 0 && priority <= MAX_PRIORITY
    check(valid, 'priority', `an integer from 0 to ${MAX_PRIORITY}`, priority)
    fields.priority = String(priority)
  }
  if (tenant !== undefined) {
    if (key !== undefined || priority !== undefined) {
      throw new TypeError(`a job cannot have both tenant and ${key === undefined ? 'priority' : 'key'}: a fair queue has no other order`)
    }
    fields.tenant = checkName('tenant', tenant)
  }
  return fields
}

export function checkType(type: string): string {
  check(isType(type), 'the type', 'a non-empty string without whitespace or control characters', type)
  return type
}

export function isType(type: unknown): boolean {
  return typeof type === 'string' && TYPE.test(type)
}
