// The encoding of fields, results and progress.
import { types } from 'node:util'
import { textOf } from './errors.js'
import { check } from './options.js'
import type { Command } from './resp.js'

/**
 * Returns the names and values of a new entry. As in JSON, undefined values are left out. The
 * fields of `trace` replace those with the same names.
 */
export function encodeFields(fields: object, trace?: object): Command {
  check(typeOf(fields) === 'Object', 'a job', 'an object of fields', fields)
  const flat = flatten(trace ? { ...fields, traceparent: undefined, tracestate: undefined } : fields)
  check(flat.length > 0, 'a job', 'an object with at least one field', fields)
  return trace ? [...flat, ...flatten(trace)] : flat
}

function flatten(fields: object): Command {
  const flat: Command = []
  for (const name of Object.keys(fields)) {
    const value: unknown = fields[name as keyof object]
    if (value !== undefined) {
      flat.push(name, typeof value === 'string' ? value : encodeValue(`field "${name}"`, value))
    }
  }
  return flat
}

/** Returns the stored form of a value, of at most `limit` bytes. Errors begin with `what`. */
export function encodeLimited(what: string, value: unknown, limit: number): string | Buffer {
  const encoded = encodeValue(what, value)
  const size = Buffer.byteLength(encoded)
  if (size > limit) {
    throw new RangeError(`${what} has ${size} bytes; the limit is ${limit}`)
  }
  return encoded
}

function encodeValue(what: string, value: unknown): string | Buffer {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint') {
    return String(value)
  }
  const bytes = copyBytes(value) // so that a retry sends the same ones
  if (bytes) {
    return bytes
  }
  let json: string | undefined
  try {
    json = types.isDate(value) ? value.toISOString() : JSON.stringify(value, rejectOpaque)
  } catch (cause) {
    throw new TypeError(`${what} must be a string, bytes or a JSON value: ${textOf(cause)}`, { cause })
  }
  check(json !== undefined, what, 'a string, bytes or a JSON value', value)
  return json
}

/** Returns the content of a Buffer or a similar value, and undefined for any other. */
export function copyBytes(value: unknown): Buffer | undefined {
  if (types.isUint8Array(value) || types.isDataView(value)) {
    return Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.byteLength))
  }
  return types.isAnyArrayBuffer(value) ? Buffer.from(new Uint8Array(value)) : undefined
}

/** Rejects the objects whose content JSON omits, such as a Set or a Promise. */
export function rejectOpaque(key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return value
  }
  const type = typeOf(value)
  if (type === 'Object' || types.isBoxedPrimitive(value) || types.isTypedArray(value)) {
    return value
  }
  if (['Map', 'Set', 'Promise'].includes(type) || Object.keys(value).length === 0) {
    throw new TypeError(`JSON would lose the content of the ${type}${key && ` at "${key}"`}`)
  }
  return value
}

/** Unlike instanceof, this works on objects of another realm, as in Jest. */
function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}
