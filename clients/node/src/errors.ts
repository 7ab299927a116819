import { inspect } from 'node:util'
import { checkDuration } from './options.js'

/** The longest ACKWAIT, and the longest DELAY of XQ.NACK: 30 days. */
export const MAX_DELAY = 2_592_000_000

/** Thrown by a handler if the job must not be retried. It becomes a dead letter, or is parked. */
export class PermanentError extends Error {
  override name = 'PermanentError'
}

/** Thrown by a handler to retry the job after `delay` milliseconds. The attempt counts. */
export class RetryAfter extends Error {
  override name = 'RetryAfter'
  readonly delay: number

  constructor(delay: number, message = `retry after ${delay} ms`, options?: ErrorOptions) {
    super(message, options)
    checkDuration('the delay of RetryAfter', delay)
    this.delay = Math.min(Math.ceil(delay), MAX_DELAY)
  }
}

/** The server may or may not have applied the call. Any other error means that it has not. */
export class UnknownOutcomeError extends Error {
  override name = 'UnknownOutcomeError'
}

/** A command got no reply. */
export class ConnectionError extends Error {
  override name = 'ConnectionError'

  constructor(message: string, readonly sent: boolean, options?: ErrorOptions) {
    super(message, options)
  }
}

/** Reports whether a certificate or a handshake was rejected. Other TLS errors are outages. */
export function isTlsRejection(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  return /CERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)|^ERR_OSSL_|^ERR_SSL_.*(UNKNOWN_CA|HANDSHAKE_FAILURE|_VERSION)/.test(code)
}

/** Returns the first word of the server's error reply, or '' for any other error. */
export function codeOf(error: unknown): string {
  return error instanceof Error ? /^[A-Z]+(?= |$)/.exec(error.message)?.[0] ?? '' : ''
}

/** Adds the key to a WRONGTYPE reply, which lacks it. Returns any other error unchanged. */
export function namingKey(error: unknown, key: string): unknown {
  if (!/^WRONGTYPE .*kind of value$/.test(textOf(error))) {
    return error
  }
  return new Error(`${textOf(error)}: key "${key}" is not a stream; use another name`, { cause: error })
}

/** Reports whether the command that failed with this error may have been applied. */
export function mayHaveRun(error: unknown): boolean {
  return error instanceof ConnectionError ? error.sent : codeOf(error) === 'UNCERTAIN'
}

/** Reports whether an error is typical of a restart or a failover. */
export function isOutage(error: unknown): boolean {
  return error instanceof ConnectionError ||
    ['UNCERTAIN', 'CLUSTERDOWN', 'LOADING', 'TRYAGAIN'].includes(codeOf(error)) ||
    textOf(error).startsWith('ERR max number of clients')
}

/** Reports whether another node may accept the command that got this error reply. */
export function needsReconnect(error: unknown): boolean {
  return isOutage(error) || codeOf(error) === 'READONLY'
}

/** Reports whether an error ends a worker. Others, such as a full disk, pass with time. */
export function isFatal(error: unknown): boolean {
  const codes = ['', 'ERR', 'NOAUTH', 'WRONGPASS', 'NOPERM', 'DENIED', 'WRONGTYPE', 'CROSSSLOT']
  return !isOutage(error) && codes.includes(codeOf(error))
}

/** Describes any thrown value. */
export function textOf(thrown: unknown): string {
  if (thrown instanceof AggregateError && !thrown.message) {
    return thrown.errors.map(textOf).join('; ')
  }
  const text: unknown = thrown instanceof Error ? thrown.message || thrown.name : thrown
  return typeof text === 'string' ? text : inspect(text)
}

export function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(textOf(thrown), { cause: thrown })
}

/** Returns the pause in milliseconds after a number of failures in a row. */
export function retryPause(failures: number): number {
  return Math.min(25 * 2 ** failures, 1000) * (0.5 + Math.random() / 2)
}
