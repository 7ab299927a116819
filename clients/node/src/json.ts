// JSON with exact integers. Node 20 has neither JSON.rawJSON nor the source text in a reviver, so a
// bigint passes through the built-in functions as a string with a random prefix.
import { randomUUID } from 'node:crypto'
import { types } from 'node:util'
import { textOf } from './errors.js'
import { copyBytes, rejectOpaque } from './fields.js'
import { check } from './options.js'

const PREFIX = randomUUID()
const PREFIXED = new RegExp(`"${PREFIX}(-?\\d+)"`, 'g')
/** An escape, a quote or a number. A pattern for whole strings would overflow the stack on long ones. */
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g

/**
 * Returns JSON in which a bigint is a number, and bytes are base64. Rejects values that JSON would
 * lose. Errors begin with `what`.
 */
export function stringifyExact(what: string, value: unknown): string {
  let json: string | undefined
  try {
    json = JSON.stringify(value, replace)
  } catch (cause) {
    throw new TypeError(`${what} must be a JSON value: ${textOf(cause)}`, { cause })
  }
  check(json !== undefined, what, 'a JSON value', value)
  return json.replace(PREFIXED, '$1')
}

function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
  if (typeof value === 'object') {
    const original = this[key] // before its toJSON
    if (types.isDate(original) && value === null) {
      throw new TypeError('JSON has no Invalid Date')
    }
    return copyBytes(original)?.toString('base64') ?? rejectOpaque(key, value)
  }
  if (typeof value === 'number' && !Number.isFinite(value)) {
    throw new TypeError(`JSON has no ${value}`)
  }
  return typeof value === 'bigint' ? `${PREFIX}${value}` : value
}

/** Is like JSON.parse, but returns an integer beyond Number.MAX_SAFE_INTEGER as a bigint. */
export function parseExact(json: string): unknown {
  const value: unknown = JSON.parse(json) // the replacement below needs valid JSON
  if (!/\d{16}/.test(json)) {
    return value
  }
  let inString = false
  const prefixed = json.replace(TOKEN, token => {
    if (token === '"') {
      inString = !inString
    }
    const isLarge = !inString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))
    return isLarge ? `"${PREFIX}${token}"` : token
  })
  return JSON.parse(prefixed, revive)
}

function revive(_: string, value: unknown): unknown {
  return typeof value === 'string' && value.startsWith(PREFIX) ? BigInt(value.slice(PREFIX.length)) : value
}
