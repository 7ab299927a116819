import { connect, isIP, type Socket } from 'node:net'
import { clearInterval, setImmediate, setInterval } from 'node:timers'
import { connect as connectTls, type ConnectionOptions as TlsOptions, TLSSocket } from 'node:tls'
import { ConnectionError, isTlsRejection, needsReconnect, textOf } from './errors.js'
import { type Command, Decoder, encode, ErrorReply, join } from './resp.js'
import { deferred, now } from './time.js'

export interface Endpoint {
  host: string
  port: number
  tls?: TlsOptions
  username?: string
  password?: string
  database?: number
}

/** Limits when a request may be sent, and records whether it was. */
export interface Ticket {
  sendBefore: number
  sent: boolean
}

interface Request {
  payload: string | Buffer // emptied once it is sent
  size: number
  commands: number
  replies: unknown[]
  ticket?: Ticket
  resolve: (replies: unknown[]) => void
  reject: (error: Error) => void
  next?: Request
}

/** Bytes per write. The end of each write shows that a large request is making progress. */
const WRITE_SIZE = 64 << 10

// Progress is invisible while a request is in the kernel's buffers. So the timeout is extended by
// the time that this many bytes of it take at this rate.
const KERNEL_BUFFERS = 4 << 20
const SLOW_BYTES_PER_MS = 128

/** A list of requests. Array.shift is too slow for a long pipeline. */
class Requests {
  first?: Request
  #last?: Request

  push(request: Request): void {
    request.next = undefined
    if (this.#last) {
      this.#last.next = request
    }
    this.first ??= request
    this.#last = request
  }

  shift(): Request | undefined {
    const request = this.first
    this.first = request?.next
    if (!this.first) {
      this.#last = undefined
    }
    return request
  }
}

/**
 * One TCP connection, which never reconnects. Its timeout measures silence, so a slow transfer can
 * finish. That needs access to the socket, which node-redis does not provide.
 */
export class Link {
  proxying?: Promise<unknown>
  readonly #endpoint: Endpoint
  readonly #timeout: () => number
  readonly #connected = deferred()
  readonly #closed = deferred()
  readonly #decoder = new Decoder(reply => this.#receive(reply))
  readonly #unsent = new Requests()
  readonly #sent = new Requests()
  #socket?: Socket
  #failure?: unknown
  #retiring = false // closing at once would lose the replies to other commands
  #writing = false
  #silence = 0
  #watchdog?: NodeJS.Timeout

  constructor(endpoint: Endpoint, timeout: () => number) {
    this.#endpoint = endpoint
    this.#timeout = timeout
  }

  get usable(): boolean {
    return this.#failure === undefined && !this.#retiring
  }

  /** Whether a reply is arriving. */
  get receiving(): boolean {
    return this.#sent.first !== undefined && this.#decoder.incomplete
  }

  /** Resolves soon after the link has become unusable. */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  async connect(): Promise<void> {
    const { username, password, database } = this.#endpoint
    try {
      this.#dial()
    } catch (error) {
      this.destroy(error)
    }
    try {
      await this.#connected.promise
      this.#unwatch()
      // A certificate may already have logged in the user, for whom AUTH would fail.
      if (password || (username && !this.#hasCertificate())) {
        await this.send(['AUTH', ...username ? [username] : [], password ?? ''])
      }
      if (database) {
        await this.send(['SELECT', String(database)])
      }
    } catch (error) {
      this.destroy()
      throw error instanceof ErrorReply ? error : this.#error(false)
    }
  }

  async send<T>(command: Command): Promise<T> {
    return onlyReply(await this.exchange(encode(command), 1))
  }

  /** Sends encoded commands, and returns their replies, including the error replies. */
  exchange(payload: string | Buffer, commands: number, ticket?: Ticket): Promise<unknown[]> {
    if (!this.usable) {
      return Promise.reject(this.#error(false))
    }
    this.#watch()
    if (!this.#writing) {
      this.#writing = true
      setImmediate(() => this.#flush())
    }
    return new Promise((resolve, reject) => {
      this.#unsent.push({ payload, size: payload.length, commands, replies: [], ticket, resolve, reject })
    })
  }

  destroy(reason: unknown = 'the connection was closed'): void {
    if (this.#failure !== undefined) {
      return
    }
    this.#failure = reason
    this.#socket?.destroy()
    this.#unwatch()
    this.#connected.reject(reason)
    this.#closed.resolve()
    for (const requests of [this.#sent, this.#unsent]) {
      const error = this.#error(requests === this.#sent)
      while (requests.first) {
        requests.shift()?.reject(error)
      }
    }
  }

  #dial(): void {
    const { host, port, tls } = this.#endpoint
    const servername = tls?.servername ?? (isIP(host) ? undefined : host.replace(/\.$/, ''))
    const socket = tls ? connectTls({ ...tls, servername, host, port }) : connect({ host, port })
    this.#socket = socket
    this.#watch()
    socket.once(tls ? 'secureConnect' : 'connect', () => {
      socket.setNoDelay(true).setKeepAlive(true, 5000)
      this.#connected.resolve()
    })
    socket.on('error', error => this.destroy(error))
    socket.on('end', () => this.destroy('closed by the server'))
    socket.on('data', (bytes: Buffer) => {
      this.#noteProgress()
      try {
        this.#decoder.write(bytes)
      } catch (error) {
        this.destroy(error)
      }
    })
  }

  #hasCertificate(): boolean {
    return this.#socket instanceof TLSSocket && this.#socket.getX509Certificate() !== undefined
  }

  #flush(): void {
    const payloads: (string | Buffer)[] = []
    const time = now()
    let last: Request | undefined
    for (let size = 0; size < WRITE_SIZE && this.#unsent.first && this.usable;) {
      const request = this.#unsent.shift() as Request
      if (request.ticket) {
        if (time >= request.ticket.sendBefore) {
          request.reject(this.#error(false, 'timed out before the command was sent'))
          continue
        }
        request.ticket.sent = true
      }
      payloads.push(request.payload)
      request.payload = ''
      size += request.size
      this.#sent.push(request)
      last = request
    }
    if (last) {
      this.#write(join(payloads), last)
    } else {
      this.#writing = false
      this.#checkIdle()
    }
  }

  #write(bytes: Buffer, last: Request): void {
    this.#socket?.write(bytes.subarray(0, WRITE_SIZE), error => {
      if (error) { // the socket emits it too
        return
      }
      if (this.#sent.first === last) { // the kernel also accepts further requests to a frozen node
        this.#noteProgress()
      }
      if (bytes.length > WRITE_SIZE) {
        this.#write(bytes.subarray(WRITE_SIZE), last)
      } else {
        this.#flush()
      }
    })
  }

  #receive(reply: unknown): void {
    const request = this.#sent.first
    if (!request) { // the server is rejecting the connection
      this.destroy(reply instanceof ErrorReply ? reply : 'unexpected reply')
      return
    }
    this.#retiring ||= reply instanceof ErrorReply && needsReconnect(reply)
    if (request.replies.push(reply) === request.commands) {
      this.#sent.shift()
      request.resolve(request.replies)
      this.#checkIdle()
    }
  }

  #checkIdle(): void {
    if (this.#sent.first) {
      return
    }
    if (this.#retiring) {
      this.destroy()
    } else if (!this.#unsent.first) {
      this.#unwatch()
    }
  }

  /** Counts silence in steps, so that a blocked event loop is not mistaken for a frozen node. */
  #watch(): void {
    const timeout = this.#timeout()
    this.#watchdog ??= setInterval(() => {
      const buffered = Math.min(this.#sent.first?.size ?? 0, KERNEL_BUFFERS)
      const step = timeout / 2
      this.#silence += step
      if (this.#silence + step > timeout + buffered / SLOW_BYTES_PER_MS) {
        this.destroy(`no reply within ${this.#silence} ms`)
      }
    }, timeout / 2)
  }

  #noteProgress(): void {
    this.#silence = 0
    this.#watchdog?.refresh()
  }

  #unwatch(): void {
    clearInterval(this.#watchdog)
    this.#watchdog = undefined
    this.#silence = 0
  }

  #error(sent: boolean, cause = this.#failure ?? 'the node is unavailable'): Error {
    if (cause instanceof ErrorReply) {
      return cause
    }
    const text = `connection to ${this.#endpoint.host}:${this.#endpoint.port}: ${textOf(cause).trim()}`
    if (isTlsRejection(cause)) { // in TLS 1.3, this can follow the handshake
      return new Error(`${text} (TLS failed; check the port and the certificates)`, { cause })
    }
    return new ConnectionError(text, sent, typeof cause === 'string' ? undefined : { cause })
  }
}

/** Returns the reply to a single command, or throws it if it is an error. */
export function onlyReply<T>([reply]: unknown[]): T {
  if (reply instanceof ErrorReply) {
    throw reply
  }
  return reply as T
}
