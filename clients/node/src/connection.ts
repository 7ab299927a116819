import type { ConnectionOptions as TlsOptions } from 'node:tls'
import { codeOf, ConnectionError, isFatal, textOf } from './errors.js'
import { type Endpoint, Link, onlyReply, type Ticket } from './link.js'
import { check, checkKeys, checkName } from './options.js'
import { type Command, encode, ErrorReply } from './resp.js'
import { checkServer } from './server.js'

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

/** Sends each command at most once. After a failure, the next command finds the node again. */
export class Connection {
  timeout = TIMEOUT
  readonly #endpoint: Endpoint
  readonly #sentinels: Endpoint[] = []
  readonly #master: string
  #link?: Link // the latest, which may be to a Sentinel
  #opening?: Promise<Link>
  #checked = false // a feature level never decreases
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

  /** Whether a reply is arriving. */
  get receiving(): boolean {
    return this.#link?.receiving ?? false
  }

  /** Connects, unless the connection is open. */
  connect(): Link | Promise<Link> {
    if (!this.#opening && this.#link?.usable) {
      return this.#link
    }
    return this.#opening ??= this.#open().finally(() => { this.#opening = undefined })
  }

  /** Returns the reply, with strings as bytes. Throws the server's error or a ConnectionError. */
  send<T>(command: Command, ticket?: Ticket): Promise<T> {
    return this.exchange(encode(command), 1, ticket).then(onlyReply<T>)
  }

  /** Returns the replies to encoded commands. Several must be idempotent: MOVED repeats them all. */
  async exchange(payload: string | Buffer, commands: number, ticket?: Ticket): Promise<unknown[]> {
    const link = await this.connect()
    const replies = await link.exchange(payload, commands, ticket)
    if (!replies.some(reply => reply instanceof ErrorReply && codeOf(reply) === 'MOVED')) {
      return replies
    }
    await prepare(link, link.proxying ??= link.send(['MILLRACE', 'PROXY']))
    return link.exchange(payload, commands, ticket)
  }

  close(): void {
    this.#closed = true
    this.#link?.destroy()
  }

  async #open(): Promise<Link> {
    await this.#link?.closed // it may still be receiving its last replies
    const master = this.#sentinels.length > 0 ? await this.#findMaster() : {}
    const link = await this.#dial({ ...this.#endpoint, ...master }, () => this.timeout)
    if (!this.#checked) {
      await prepare(link, checkServer(link))
      this.#checked = true
    }
    return link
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

/** Awaits a step that precedes the caller's command. If it fails, that command was not sent. */
async function prepare(link: Link, step: Promise<unknown>): Promise<void> {
  try {
    await step
  } catch (error) {
    link.destroy()
    throw error instanceof ConnectionError ? new ConnectionError(error.message, false, { cause: error.cause }) : error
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
    username: decodeLogin(url.username),
    password: decodeLogin(url.password),
    database: Number(url.pathname.slice(1)),
  }
}

function decodeLogin(text: string): string | undefined {
  try {
    return decodeURIComponent(text) || undefined
  } catch {
    throw new TypeError('url must have a percent-encoded user and password: write % as %25')
  }
}
