import type { ConnectionOptions as TlsOptions } from 'node:tls'
import { createClient, ErrorReply, RESP_TYPES } from 'redis'
import { codeOf, ConnectionError, isFatal, isTlsRejection, needsReconnect, textOf } from './errors.js'
import { check, checkKeys, checkName } from './options.js'

export interface SentinelOptions {
  /** The server's `sentinel-name`. Default: `mymaster`. */
  name?: string
  /** The Sentinels, each as `host:port`. */
  addresses: string[]
  /** The server's `sentinel-password`. */
  password?: string
}

export interface ConnectionOptions {
  /** `redis[s]://[user:password@]host[:port][/database]`. Default: `redis://127.0.0.1:6379`. */
  url?: string
  /** Finds the node through Sentinel. `url` still gives the user, password, database and TLS. */
  sentinel?: SentinelOptions
  /** Certificates for a `rediss://` URL, as for `tls.connect`. */
  tls?: TlsOptions
}

export const CONNECTION_OPTIONS = ['url', 'sentinel', 'tls']

/** How long a node may stay silent, in milliseconds. A frozen node closes no connection. */
export const TIMEOUT = 5000
const SENTINEL_TIMEOUT = 1000
const AS_BYTES = { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } }

export type Command = (string | Buffer)[]

interface Endpoint {
  host: string
  port: number
  tls?: TlsOptions
  username?: string
  password?: string
  database?: number
}

// createClient builds a class whenever its options change, which blocks the event loop for tens of
// milliseconds. So all connections are duplicates of one client, which never connects.
let template: ReturnType<typeof createTemplate> | undefined

function createTemplate() {
  return createClient({
    RESP: 2,
    disableClientInfo: true,
    disableOfflineQueue: true,
    commandOptions: { timeout: undefined },
  })
}

/** One TCP connection. It never reconnects, so node-redis cannot send a command twice. */
class Link {
  proxying?: Promise<unknown>
  readonly #address: string
  readonly #client
  readonly #socket = new AbortController() // unlike destroy, also ends a TCP or TLS handshake
  #failure?: unknown
  #waiting = 0
  #closeWhenIdle = false // closing at once would lose the replies to other commands
  #silentHalves = 0
  #watchdog?: NodeJS.Timeout

  constructor({ host, port, tls, ...login }: Endpoint, readonly timeout: () => number) {
    const socket = { host, port, reconnectStrategy: false as const, signal: this.#socket.signal }
    this.#address = `${host}:${port}`
    template ??= createTemplate()
    this.#client = template.duplicate({ ...login, socket: tls ? { ...tls, ...socket, tls: true } : socket })
    this.#client.on('error', (error: unknown) => { this.#failure ??= error })
  }

  get usable(): boolean {
    return this.#client.isReady
  }

  async connect(): Promise<void> {
    await this.#watch(this.#client.connect(), false)
  }

  send<T>(command: Command): Promise<T> {
    const sent = this.usable
    return this.#watch(this.#client.sendCommand<T>(command, AS_BYTES), sent)
  }

  destroy(reason = 'the connection was closed'): void {
    this.#failure ??= reason
    if (this.#client.isOpen) {
      const connected = this.usable
      this.#client.destroy()
      if (!connected) {
        this.#socket.abort()
      }
    }
  }

  /** Awaits a reply. The timeout counts from the latest reply, so a long pipeline can finish. */
  async #watch<T>(reply: Promise<T>, sent: boolean): Promise<T> {
    if (this.#waiting++ === 0) {
      // In two halves, so that a blocked event loop is not mistaken for a frozen node.
      const timeout = this.timeout()
      this.#watchdog = setInterval(() => {
        if (++this.#silentHalves === 2) {
          this.destroy(`no reply within ${timeout} ms`)
        }
      }, timeout / 2)
    }
    try {
      return await reply
    } catch (error) {
      if (error instanceof ErrorReply) {
        this.#closeWhenIdle ||= needsReconnect(error)
        throw error
      }
      const cause = this.#failure ?? error
      const text = `connection to ${this.#address}: ${textOf(cause).trim()}`
      if (isTlsRejection(cause)) { // in TLS 1.3, this can follow the handshake
        throw new Error(`${text} (TLS failed; check the port and the certificates)`, { cause: error })
      }
      throw new ConnectionError(text, sent, { cause: error })
    } finally {
      this.#silentHalves = 0
      if (--this.#waiting === 0) {
        clearInterval(this.#watchdog)
        if (this.#closeWhenIdle) {
          this.destroy()
        }
      } else {
        this.#watchdog?.refresh()
      }
    }
  }
}

/** Sends each command at most once. After a failure, the next command finds the node again. */
export class Connection {
  timeout = TIMEOUT
  readonly #endpoint: Endpoint
  readonly #sentinels: Endpoint[] = []
  readonly #master: string
  #link?: Link // the latest, which may be to a Sentinel
  #opening?: Promise<Link>
  #closed = false

  constructor({ url = 'redis://127.0.0.1:6379', sentinel, tls }: ConnectionOptions) {
    this.#endpoint = parseUrl(url, tls)
    this.#master = checkName('sentinel.name', sentinel?.name ?? 'mymaster')
    if (sentinel !== undefined) {
      checkKeys('sentinel', sentinel, ['name', 'addresses', 'password'])
      const { addresses, password } = sentinel
      const valid = Array.isArray(addresses) && addresses.length > 0 &&
        addresses.every(address => /^[^/@]+:\d+$/.test(address) && URL.canParse(`redis://${address}`))
      check(valid, 'sentinel.addresses', 'a list of "host:port"', addresses)
      this.#sentinels = addresses.map(address => (
        { ...parseUrl(`redis://${address}`), password, tls: this.#endpoint.tls }
      ))
    }
  }

  /** Connects, unless the connection is open. */
  connect(): Link | Promise<Link> {
    if (!this.#opening && this.#link?.usable) {
      return this.#link
    }
    return this.#opening ??= this.#open().finally(() => { this.#opening = undefined })
  }

  /** Returns the reply, with strings as bytes. Throws the server's error or a ConnectionError. */
  async send<T>(command: Command): Promise<T> {
    const link = await this.connect()
    try {
      return await link.send<T>(command)
    } catch (error) {
      if (codeOf(error) !== 'MOVED') {
        throw error
      }
    }
    try {
      await (link.proxying ??= link.send(['MILLRACE', 'PROXY']))
    } catch (error) {
      link.destroy()
      throw error instanceof ConnectionError ? new ConnectionError(error.message, false) : error
    }
    return link.send<T>(command)
  }

  close(): void {
    this.#closed = true
    this.#link?.destroy()
  }

  async #open(): Promise<Link> {
    const master = this.#sentinels.length > 0 ? await this.#findMaster() : {}
    return this.#dial({ ...this.#endpoint, ...master }, () => this.timeout)
  }

  async #dial(endpoint: Endpoint, timeout: () => number): Promise<Link> {
    if (this.#closed) {
      throw new ConnectionError('the connection was closed', false)
    }
    this.#link?.destroy()
    const link = new Link(endpoint, timeout)
    this.#link = link
    await link.connect()
    return link
  }

  async #findMaster(): Promise<{ host: string, port: number }> {
    const errors: unknown[] = []
    while (errors.length < this.#sentinels.length) {
      try {
        const link = await this.#dial(this.#sentinels[0], () => SENTINEL_TIMEOUT)
        const reply = await link.send<Buffer[] | null>(['SENTINEL', 'get-master-addr-by-name', this.#master])
        if (reply) {
          return { host: reply[0].toString(), port: Number(reply[1].toString()) }
        }
        errors.push(new Error('unknown name; compare sentinel.name with the setting sentinel-name'))
      } catch (error) {
        errors.push(error)
      } finally {
        this.#link?.destroy()
      }
      this.#sentinels.push(...this.#sentinels.splice(0, 1)) // ask it last from now on
    }
    const text = `no Sentinel returned the master "${this.#master}": ${[...new Set(errors.map(textOf))].join('; ')}`
    throw errors.every(isFatal) ? new Error(text) : new ConnectionError(text, false)
  }
}

function parseUrl(text: string, tls?: TlsOptions): Endpoint {
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (!url?.hostname || !/^rediss?:$/.test(url.protocol) || !/^\/?\d*$/.test(url.pathname) || url.search) {
    // The URL is not quoted, because it can contain a password.
    throw new TypeError('url must have the form redis[s]://[user:password@]host[:port][/database]')
  }
  if (tls && url.protocol !== 'rediss:') {
    throw new TypeError('the option tls needs a url that starts with rediss://')
  }
  return {
    host: url.hostname.replace(/^\[|\]$/g, ''),
    port: Number(url.port || 6379),
    tls: url.protocol === 'rediss:' ? tls ?? {} : undefined,
    username: decodeURIComponent(url.username) || undefined,
    password: decodeURIComponent(url.password) || undefined,
    database: Number(url.pathname.slice(1)),
  }
}
