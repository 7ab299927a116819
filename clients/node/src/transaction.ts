// Sends commands that must not run one by one.
import type { Caller } from './caller.js'
import { codeOf, mayHaveRun, textOf } from './errors.js'
import type { Ticket } from './link.js'
import { type Command, encode, ErrorReply, join } from './resp.js'
import { timeUntil } from './time.js'

const MULTI = encode(['MULTI'])
const EXEC = encode(['EXEC'])

/** Runs idempotent commands in MULTI, also through an outage. Returns their replies, or throws the first error. */
export async function transact(caller: Caller, what: string, commands: Command[], deadline: number): Promise<unknown[]> {
  const sender = (commands: Command[]) => {
    const payload = join([MULTI, ...commands.map(encode), EXEC])
    return (ticket: Ticket) => caller.connection.exchange(payload, commands.length + 2, ticket).then(checkReplies)
  }
  try { // after a rejected MULTI, the commands would run one by one
    await caller.call({ timeout: timeUntil(deadline), send: sender([]) })
  } catch (cause) {
    throw codeOf(cause) === 'NOPERM' ? new Error(`${textOf(cause)}: ${what} needs +multi and +exec`, { cause }) : cause
  }
  const { reply } = await caller.call({ what, timeout: timeUntil(deadline), send: sender(commands) })
  return reply
}

/** Returns the reply of EXEC. */
function checkReplies(replies: unknown[]): unknown[] {
  const errors = replies.flat().filter(reply => reply instanceof ErrorReply)
  const error = errors.find(mayHaveRun) ?? errors.at(0)
  if (error) {
    throw new ErrorReply(error.message.replace(/^EXECABORT .*? because of: /, ''))
  }
  return replies.at(-1) as unknown[]
}
