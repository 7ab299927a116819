// The Redis protocol, version 2.

export type Command = (string | Buffer)[]

/** An error reply of the server. */
export class ErrorReply extends Error {}

const LF = 10
const ZERO = 48
const MAX_LINE = 1 << 20

/** Returns the command as it is sent: as text, unless it contains bytes. */
export function encode(command: Command): string | Buffer {
  const parts: (string | Buffer)[] = []
  let text = `*${command.length}\r\n`
  for (const word of command) {
    if (typeof word === 'string') {
      text += `$${Buffer.byteLength(word)}\r\n${word}\r\n`
    } else {
      parts.push(`${text}$${word.length}\r\n`, word)
      text = '\r\n'
    }
  }
  return parts.length === 0 ? text : join([...parts, text])
}

export function join(parts: (string | Buffer)[]): Buffer {
  if (parts.every(part => typeof part === 'string')) {
    return Buffer.from(parts.join(''))
  }
  return Buffer.concat(parts.map(part => typeof part === 'string' ? Buffer.from(part) : part))
}

/** Decodes replies that arrive in any pieces. Bulk strings stay bytes. */
export class Decoder {
  readonly #emit: (reply: unknown) => void
  readonly #arrays: { elements: unknown[], length: number }[] = [] // incomplete, outermost first
  #pieces: Buffer[] = [] // of an incomplete value
  #missing = 0 // bytes of that value, so that a large one is copied only once

  constructor(emit: (reply: unknown) => void) {
    this.#emit = emit
  }

  /** Whether a reply has begun, and not ended. */
  get incomplete(): boolean {
    return this.#pieces.length > 0 || this.#arrays.length > 0
  }

  /** Emits the replies that these bytes complete. Throws if they violate the protocol. */
  write(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#missing -= piece.length
    if (this.#missing > 0) {
      return
    }
    const bytes = this.#pieces.length === 1 ? piece : Buffer.concat(this.#pieces)
    this.#pieces = []
    for (let at = 0; at < bytes.length;) {
      const end = this.#decode(bytes, at)
      if (end > bytes.length) {
        this.#pieces = [bytes.subarray(at)]
        this.#missing = end - bytes.length
      }
      at = end
    }
  }

  /** Returns the end of the value at a position, which is beyond the bytes if it is incomplete. */
  #decode(bytes: Buffer, at: number): number {
    let next = at + 1
    while (next <= bytes.length && bytes[next - 1] !== LF) { // on short lines, faster than indexOf
      next++
    }
    if (next > bytes.length) {
      checkProtocol(bytes.length - at < MAX_LINE)
      return next
    }
    const type = String.fromCharCode(bytes[at])
    if (type === '+' || type === '-') {
      const line = bytes.toString('utf8', at + 1, next - 2)
      this.#add(type === '+' ? line : new ErrorReply(line))
      return next
    }
    const number = parseNumber(bytes, at + 1, next - 2)
    checkProtocol(':*$'.includes(type) && Number.isInteger(number))
    if (type === ':') {
      this.#add(number)
    } else if (number < 0) {
      this.#add(null)
    } else if (type === '$') {
      const end = next + number + 2
      if (end <= bytes.length) {
        this.#add(bytes.subarray(next, next + number))
      }
      return end
    } else if (number === 0) {
      this.#add([])
    } else {
      this.#arrays.push({ elements: [], length: number })
    }
    return next
  }

  #add(value: unknown): void {
    const array = this.#arrays.at(-1)
    if (!array) {
      this.#emit(value)
    } else if (array.elements.push(value) === array.length) {
      this.#arrays.pop()
      this.#add(array.elements)
    }
  }
}

/** Avoids a string for each length. */
function parseNumber(bytes: Buffer, start: number, end: number): number {
  let number = 0
  for (let at = start; at < end; at++) {
    const digit = bytes[at] - ZERO
    if (digit < 0 || digit > 9) {
      return Number(bytes.toString('latin1', start, end))
    }
    number = number * 10 + digit
  }
  return number
}

function checkProtocol(valid: boolean): void {
  if (!valid) {
    throw new Error('the reply is not in the Redis protocol; check the port')
  }
}

export function pairs<T>(flat: T[]): [T, T][] {
  const all: [T, T][] = []
  for (let i = 0; i < flat.length; i += 2) {
    all.push([flat[i], flat[i + 1]])
  }
  return all
}

/** Returns a value of a reply that lists names and values. */
export function field(reply: unknown[], name: string): unknown {
  return pairs(reply).find(([key]) => String(key) === name)?.[1]
}
