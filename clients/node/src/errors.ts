import { inspect, types } from 'node:util'
import { checkDuration } from './options.js'
import { ErrorReply } from './resp.js'

/** The longest ACKWAIT, and the longest DELAY of XQ.NACK: 30 days. */
export const MAX_DELAY = 2_592_000_000

/** Like the global type, which a project with a target before ES2022 lacks. */
interface ErrorOptions {
  cause?: unknown
}

/** Thrown by a handler if the job must not be retried. It becomes a dead letter, or is parked. */
export class PermanentError extends Error {
  override name = 'PermanentError'

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options)
    markStack(this, 'never')
  }
}

/** No step can be added, because the workflow was cancelled. A handler that throws it is not retried. */
export class WorkflowCancelledError extends PermanentError {
  override name = 'WorkflowCancelledError'

  constructor(message?: string, options?: ErrorOptions) {
    super(message, options)
    markStack(this, 'never')
  }
}

/** Thrown by a handler to retry the job after `delay` milliseconds. The attempt counts. */
export class RetryAfter extends Error {
  override name = 'RetryAfter'
  readonly delay: number

  constructor(delay: number, message = `retry after ${delay} ms`, options?: ErrorOptions) {
    super(message, options)
    checkDuration('the delay of RetryAfter', delay)
    this.delay = Math.min(Math.ceil(delay), MAX_DELAY)
    markStack(this, this.delay)
  }
}

/** An error that is posted to another thread loses its class and its properties, but not its stack. */
function markStack(error: Error, retry: number | 'never'): void {
  error.stack = String(error.stack).replace(/^\w*( \[millrace retry=\w+\])?/, `${error.name} [millrace retry=${retry}]`)
}

/** Returns the retry that a handler requests, also from another thread or copy of the package. */
export function retryOf(thrown: unknown): number | 'never' | undefined {
  try {
    if (thrown instanceof PermanentError) {
      return 'never'
    }
    if (thrown instanceof RetryAfter) {
      return thrown.delay
    }
    // An uncaught error keeps its name, but Node can put the source line before its stack.
    const { name, stack = '' } = thrown as Error
    const mark = /^(PermanentError|WorkflowCancelledError|RetryAfter) \[millrace retry=(never|\d+)\]/m.exec(stack)
    const retry = mark && (mark.index === 0 || mark[1] === name) ? mark[2] : undefined
    return retry === 'never' || retry === undefined ? retry : Math.min(Number(retry), MAX_DELAY)
  } catch { // a handler can throw any value
    return undefined
  }
}

/** A call or a handler has exceeded its option `timeout`. */
export class TimeoutError extends Error {
  override name = 'TimeoutError'
}

/** addMany has stored the first `added` jobs, perhaps some of the next `uncertain`, and no others. */
export class AddManyError extends Error {
  override name = 'AddManyError'

  constructor(message: string, readonly added: number, readonly uncertain: number, options?: ErrorOptions) {
    super(message, options)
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
  const code = isError(error) && 'code' in error ? String(error.code) : ''
  return /CERT|^UNABLE_TO_|^INVALID_(CA|PURPOSE)|^ERR_OSSL_|^ERR_SSL_.*(UNKNOWN_CA|HANDSHAKE_FAILURE|_VERSION)/.test(code)
}

/** Returns the first word of the server's error reply, or '' for any other error. */
export function codeOf(error: unknown): string {
  return isError(error) ? /^[A-Z]+(?= |$)/.exec(error.message)?.[0] ?? '' : ''
}

/** Adds the key to a WRONGTYPE reply, which lacks it. Returns any other error unchanged. */
export function namingKey(error: unknown, key: string): unknown {
  if (!/^WRONGTYPE .*kind of value$/.test(textOf(error))) {
    return error
  }
  return new Error(`${textOf(error)}: key "${key}" is not a stream; use another name`, { cause: error })
}

/**
 * Reports whether the server, or the feature level of its cluster, lacks a command or an option.
 * The errors about a name or a workflow are excluded, because they quote the program's own text.
 */
export function isUnsupported(error: unknown): boolean {
  return /^ERR (?!the name |workflow ').*(unknown command|syntax error|requires Millrace|is not available yet|becomes available)/.test(textOf(error))
}

/** Returns the advice for a feature that the server lacks. */
export function needsUpgrade(version: string, level: number): string {
  return `needs Millrace ${version} or later, at feature level ${level}: upgrade the server, and run millrace cluster upgrade`
}

/** Throws the error, unless it means that the stream or the group does not exist. */
export function ignoreMissing(error: unknown): undefined {
  if (codeOf(error) !== 'NOGROUP' && textOf(error) !== 'ERR no such key') {
    throw error
  }
}

/** Throws the error, unless it is a reply that a retry would get again, such as NOPERM. */
export function ignoreRejection(error: unknown): undefined {
  if (!(error instanceof ErrorReply) || isOutage(error)) {
    throw error
  }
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

/** Reports whether an error only interrupts a wait, which can then continue. */
export function interruptsWait(error: unknown): boolean {
  return isOutage(error) || codeOf(error) === 'UNBLOCKED'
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

/** In Jest, the errors of Node's own modules are not instances of the global Error. */
export function isError(thrown: unknown): thrown is Error {
  return types.isNativeError(thrown) || thrown instanceof Error
}

/** Describes any thrown value. */
export function textOf(thrown: unknown): string {
  try {
    if (isError(thrown) && !thrown.message && 'errors' in thrown && Array.isArray(thrown.errors)) {
      return thrown.errors.map(textOf).join('; ')
    }
    const text: unknown = isError(thrown) ? thrown.message || thrown.name : thrown
    return typeof text === 'string' ? text : inspect(text)
  } catch {
    return 'an error whose message cannot be read'
  }
}

export function toError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(textOf(thrown), { cause: thrown })
}

/** Returns the pause in milliseconds after a number of failures in a row. */
export function retryPause(failures: number): number {
  return Math.min(25 * 2 ** failures, 1000) * (0.5 + Math.random() / 2)
}
