// The text of a failed attempt, for the server and the log.
import { isError, retryOf, textOf } from './errors.js'

const MAX_BYTES = 4096 // the server's limit
const MAX_MESSAGE_LENGTH = 2000
const MAX_CAUSES = 8
const MAX_SEARCHED = 100

/**
 * Returns the message, the causes, and then the stacks, which get the space that is left. The server
 * keeps only the start of the errors of earlier attempts.
 */
export function describeFailure(thrown: unknown): string {
  const message = textOf(thrown).slice(0, MAX_MESSAGE_LENGTH)
  try {
    const causes = causesOf(thrown)
    const chain = causes.map(cause => clip(`\nCaused by: ${headingOf(cause)}`, MAX_BYTES / 2 / causes.length)).join('')
    const messages = clip(message, MAX_BYTES - Buffer.byteLength(chain)) + chain

    const share = (MAX_BYTES - Buffer.byteLength(messages)) / (causes.length + 1)
    const causeStacks = causes.map((cause, i) => {
      const heading = `\nStack of cause ${i + 1}:`
      const frames = framesOf(cause, share - heading.length)
      return frames && heading + frames
    })
    return messages + framesOf(thrown, share) + causeStacks.join('')
  } catch { // a getter has thrown
    return clip(message, MAX_BYTES)
  }
}

/** Returns the nearest causes, and always the root cause. Causes can form a cycle. */
function causesOf(thrown: unknown): unknown[] {
  const all = new Set([thrown])
  for (const error of all) {
    if (isError(error) && all.size < MAX_SEARCHED) {
      const members: unknown[] = 'errors' in error && Array.isArray(error.errors) ? error.errors : []
      const direct = [...members.slice(0, MAX_CAUSES), error.cause]
      direct.filter(cause => cause !== undefined).forEach(cause => all.add(cause))
    }
  }
  const causes = [...all].slice(1)
  causes.splice(MAX_CAUSES - 1, causes.length - MAX_CAUSES)
  return causes
}

function headingOf(cause: unknown): string {
  return isError(cause) ? `${cause.name}: ${textOf(cause)}` : textOf(cause)
}

function framesOf(error: unknown, limit: number): string {
  if (!isError(error) || typeof retryOf(error) === 'number') { // RetryAfter is not a bug
    return ''
  }
  let frames = ''
  for (const [frame] of String(error.stack).matchAll(/\n +at .*/g)) {
    if (Buffer.byteLength(frames + frame) > limit) {
      break
    }
    frames += frame
  }
  return frames
}

/** Returns the whole characters that fit in a number of bytes. */
function clip(text: string, limit: number): string {
  const bytes = Buffer.allocUnsafe(Math.floor(limit))
  return bytes.toString('utf8', 0, bytes.write(text))
}
