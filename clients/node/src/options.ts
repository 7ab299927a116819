// Checks of arguments, for callers without TypeScript.
import { inspect } from 'node:util'

/**
 * An internal option of `add` and `result`: the type of a typed job. The ID of such a job, if delayed,
 * names no other job while the server knows this one.
 */
export const JOB_TYPE = Symbol('job type')

export function check(valid: boolean, name: string, expected: string, value: unknown): void {
  if (!valid) {
    throw new TypeError(`${name} must be ${expected}, not ${inspect(value)}`)
  }
}

export function checkName(name: string, value: string): string {
  check(typeof value === 'string' && value !== '', name, 'a non-empty string', value)
  return value
}

export function checkCount(name: string, value: number): number {
  check(Number.isSafeInteger(value) && value > 0, name, 'a positive integer', value)
  return value
}

/** Returns the duration in whole milliseconds. */
export function checkDuration(name: string, value: number): number {
  const valid = typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER
  check(valid, name, 'a number of milliseconds, 0 or more', value)
  return Math.ceil(value)
}

/** Returns a delay in whole milliseconds, or 0 if it has passed. */
export function checkDelay(value: number): number {
  const valid = typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER
  check(valid, 'delay', 'a number of milliseconds', value)
  return Math.max(Math.ceil(value), 0)
}

export function checkTimeout(value: number): number {
  check(typeof value === 'number' && value > 0, 'timeout', 'a positive number of milliseconds', value)
  return value
}

export function checkFlag(name: string, value: boolean | undefined): boolean | undefined {
  check(value === undefined || typeof value === 'boolean', name, 'a boolean', value)
  return value
}

/** Rejects unknown options: a misspelled one would silently turn off a guarantee. */
export function checkKeys(owner: string, options: object, known: string[]): void {
  if (typeof options !== 'object' || options === null) {
    throw new TypeError(`the options of ${owner} must be an object with any of ${known.join(', ')}`)
  }
  for (const key of Object.keys(options)) {
    if (!known.includes(key)) {
      throw new TypeError(`${owner} has no option "${key}"; its options are ${known.join(', ')}`)
    }
  }
}
