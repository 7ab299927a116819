// JSON with exact integers.
import { types } from 'node:util'
import { textOf } from './errors.js'
import { copyBytes, type Reject, rejectOpaque, zonedTimeText } from './fields.js'
import { check } from './options.js'

/** TypeScript does not declare JSON.rawJSON, or a reviver's context. */
const exact = JSON as unknown as {
  rawJSON(text: string): unknown
  parse(text: string, reviver: typeof revive): unknown
}

/**
 * Returns JSON in which a bigint is a number, and bytes are base64. Rejects values that JSON would
 * lose. Errors begin with `what`.
 */
export function stringifyExact(what: string, value: unknown, reject: Reject = rejectOpaque): string {
  let json: string | undefined
  try {
    json = JSON.stringify(value, function (this: Record<string, unknown>, key, value: unknown) {
      return zonedTimeText(this, key, value) ?? replace(this, key, value, reject)
    })
  } catch (cause) {
    throw new TypeError(`${what} must be a JSON value: ${textOf(cause)}`, { cause })
  }
  check(json !== undefined, what, 'a JSON value', value)
  return json
}

function replace(holder: Record<string, unknown>, key: string, value: unknown, reject: Reject): unknown {
  if (typeof value === 'object') {
    const original = holder[key] // before its toJSON
    if (types.isDate(original) && value === null) {
      throw new TypeError('JSON has no Invalid Date')
    }
    return copyBytes(original)?.toString('base64') ?? reject(key, value)
  }
  if (typeof value === 'number' && !Number.isFinite(value)) {
    throw new TypeError(`JSON has no ${value}`)
  }
  return typeof value === 'bigint' ? exact.rawJSON(String(value)) : value
}

/** Is like JSON.parse, but returns an integer beyond Number.MAX_SAFE_INTEGER as a bigint. */
export function parseExact(json: string): unknown {
  return /\d{16}/.test(json) ? exact.parse(json, revive) : JSON.parse(json) // a reviver is slow
}

function revive(_: string, value: unknown, { source = '' }: { source?: string }): unknown {
  return !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value
}
