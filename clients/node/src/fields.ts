// The encoding of fields, results and progress.
import { types } from 'node:util'
import { textOf } from './errors.js'
import { check } from './options.js'
import type { Command } from './resp.js'

/** Returns a value for JSON.stringify, or throws if JSON would lose its content. */
export type Reject = (key: string, value: unknown) => unknown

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
      flat.push(name, typeof value === 'string' ? value : encodeValue(`field "${name}"`, value, rejectHidden))
    }
  }
  return flat
}

/** Returns the stored form of a value, of at most `limit` bytes. Errors begin with `what`. */
export function encodeLimited(what: string, value: unknown, limit: number): string | Buffer {
  const encoded = encodeValue(what, value, rejectOpaque)
  const size = Buffer.byteLength(encoded)
  if (size > limit) {
    throw new RangeError(`${what} has ${size} bytes; the limit is ${limit}`)
  }
  return encoded
}

function encodeValue(what: string, value: unknown, reject: Reject): string | Buffer {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint') {
    return String(value)
  }
  const bytes = copyBytes(value) // so that a retry sends the same ones
  if (bytes) {
    return bytes
  }
  let json: string | undefined
  try {
    json = timeText(value) ?? JSON.stringify(value, function (this: Record<string, unknown>, key, value: unknown) {
      return zonedTimeText(this, key, value) ?? reject(key, value)
    })
  } catch (cause) {
    throw new TypeError(`${what} must be a string, bytes or a JSON value: ${textOf(cause)}`, { cause })
  }
  check(json !== undefined, what, 'a string, bytes or a JSON value', value)
  return json
}

/** Returns a point in time as RFC 3339 in UTC, and undefined for any other value. */
function timeText(value: unknown): string | undefined {
  if (types.isDate(value)) {
    return value.toISOString()
  }
  switch (typeOf(value)) {
    case 'Temporal.Instant':
      return String(value)
    case 'Temporal.ZonedDateTime':
      return (value as { toInstant(): { toString(): string } }).toInstant().toString()
  }
}

/**
 * For a replacer of JSON.stringify, returns the text of a Temporal.ZonedDateTime. Its toJSON
 * appends the time zone in brackets, which RFC 3339 does not allow.
 */
export function zonedTimeText(holder: Record<string, unknown>, key: string, json: unknown): string | undefined {
  const isZoned = typeof json === 'string' && json.endsWith(']') && typeOf(holder[key]) === 'Temporal.ZonedDateTime'
  return isZoned ? timeText(holder[key]) : undefined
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

/** Is like rejectOpaque, and also rejects an object with only private fields. It is for new jobs. */
export function rejectHidden(key: string, value: unknown): unknown {
  if (typeOf(value) === 'Object' && hasOnlyPrivateFields(value as object)) {
    const name = (value as object).constructor?.name || 'object'
    throw new TypeError(`JSON would lose the private fields of the ${name}${key && ` at "${key}"`}; give it a method toJSON`)
  }
  return rejectOpaque(key, value)
}

/**
 * Private fields cannot be listed, so this looks for their names in the source of the classes, or for
 * the getters that remain after a compiler has replaced them. An instance of another class is just empty.
 */
function hasOnlyPrivateFields(value: object): boolean {
  const classes = prototypesOf(value).slice(0, -1) // without Object.prototype
  if (classes.length === 0 || Object.keys(value).length > 0) {
    return false
  }
  return classes.some(prototype => {
    const hasGetter = Object.values(Object.getOwnPropertyDescriptors(prototype)).some(property => 'get' in property)
    return hasGetter || /#[\p{ID_Start}$_]/u.test(String(prototype.constructor))
  })
}

function prototypesOf(value: object): object[] {
  const prototype = Object.getPrototypeOf(value) as object | null
  return prototype === null ? [] : [prototype, ...prototypesOf(prototype)]
}

/** Unlike instanceof, this works on objects of another realm, as in Jest. */
function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}
