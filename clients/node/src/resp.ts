// The Redis protocol, version 2. node-redis does not export its decoder, so its version is pinned.
import { Decoder as ReplyDecoder, RESP_TYPES } from '@redis/client/dist/lib/RESP/decoder.js'

export { ErrorReply } from '@redis/client/dist/lib/errors.js'

export type Command = (string | Buffer)[]

const STRINGS_AS_BYTES = { [RESP_TYPES.BLOB_STRING]: Buffer }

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
  /** Whether bytes have arrived since the last reply. */
  incomplete = false
  readonly #decoder: ReplyDecoder

  constructor(emit: (reply: unknown) => void) {
    const onReply = (reply: unknown) => {
      this.incomplete = false
      emit(reply)
    }
    this.#decoder = new ReplyDecoder({ onReply, onErrorReply: onReply, onPush: onReply, getTypeMapping: () => STRINGS_AS_BYTES })
  }

  /** Emits the replies that these bytes complete. Throws if they violate the protocol. */
  write(piece: Buffer): void {
    this.incomplete = true
    try {
      this.#decoder.write(piece)
    } catch (cause) {
      throw new Error('the reply is not in the Redis protocol; check the port', { cause })
    }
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

/** A reply that lists names and values. A value that is missing reads as null. */
export class ReplyMap {
  readonly #values: Map<string, unknown>

  constructor(reply: unknown[]) {
    this.#values = new Map(pairs(reply).map(([name, value]) => [String(name), value]))
  }

  has(name: string): boolean {
    return this.#values.has(name)
  }

  bytes(name: string): Buffer | null {
    return this.#values.get(name) as Buffer | null ?? null
  }

  text(name: string): string | null {
    return this.bytes(name)?.toString() ?? null
  }

  number(name: string): number | null {
    return this.#values.get(name) as number | null ?? null
  }

  list(name: string): unknown[] {
    return this.#values.get(name) as unknown[] | null ?? []
  }
}
