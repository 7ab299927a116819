// The calls that treat a workflow as a whole.
import type { Caller, Track } from './caller.js'
import {
  codeOf, interruptsWait, isUnsupported, namingKey, needsUpgrade, PermanentError, textOf, UnknownOutcomeError,
} from './errors.js'
import type { Ticket } from './link.js'
import { type Command, encode, ErrorReply, join } from './resp.js'
import type { Wait, WaitOptions, Waits } from './waits.js'
import {
  isOngoing, parseStep, parseWorkflow, type StepStatus, UnknownWorkflowError, type WorkflowStatus,
} from './workflow-status.js'

/** The most steps that the server returns at once. */
const PAGE = 1000

export class WorkflowOperations {
  readonly #caller: Caller
  readonly #waits: Waits
  readonly #track: Track

  constructor(caller: Caller, waits: Waits, track: Track) {
    this.#caller = caller
    this.#waits = waits
    this.#track = track
  }

  status(id: string): Promise<WorkflowStatus> {
    return this.#run(id, () => this.info(id))
  }

  /** Is like `status`, but throws the server's own errors. */
  async info(id: string, timeout?: number): Promise<WorkflowStatus> {
    return parseWorkflow(await this.#caller.read(this.#command('INFO', id), timeout))
  }

  async *steps(id: string): AsyncGenerator<StepStatus> {
    let cursor: Buffer | undefined
    do {
      const page = await this.#run(id, () => this.#page(id, cursor))
      yield* page.steps
      cursor = page.next
    } while (cursor)
  }

  wait(id: string, options: WaitOptions): Promise<WorkflowStatus> {
    return this.#waits.run(`workflow "${id}"`, options, wait => this.#awaitEnd(id, wait))
  }

  retry(id: string): Promise<number> {
    return this.#run(id, async () => {
      const workflow = await this.info(id)
      let revived = 0
      let cursor: Buffer | undefined
      do {
        const page = await this.#page(id, cursor, ['FAILED'])
        revived += await this.#revive(workflow, page.steps)
        cursor = page.next
      } while (cursor)
      return revived
    })
  }

  cancel(id: string): Promise<boolean> {
    return this.#run(id, async () => {
      const what = `the cancellation of workflow "${id}"`
      const { reply, repeated } = await this.#caller.write<number>(what, this.#command('CANCEL', id))
      if (reply === 0 && repeated) { // the attempt whose reply was lost may have ended it
        return (await this.info(id)).cancelled !== null
      }
      return reply === 1
    })
  }

  forget(id: string): Promise<void> {
    return this.#run(id, async () => {
      try {
        await this.#caller.write(`the removal of workflow "${id}"`, this.#command('FORGET', id))
      } catch (error) {
        const isGoneAfterLostReply = error instanceof UnknownOutcomeError && codeOf(error.cause) === 'NOWORKFLOW'
        if (!isGoneAfterLostReply) {
          throw error
        }
      }
    })
  }

  /** `next` is undefined after the last page. */
  async #page(id: string, cursor?: Buffer, options: string[] = []): Promise<{ steps: StepStatus[], next?: Buffer }> {
    const command = [...this.#command('STEPS', id), ...options, 'COUNT', String(PAGE), 'CURSOR', cursor ?? '0']
    const [next, steps] = await this.#caller.read<[Buffer, unknown[][]]>(command)
    return { steps: steps.map(parseStep), next: String(next) === '0' ? undefined : next }
  }

  async #awaitEnd(id: string, wait: Wait): Promise<WorkflowStatus> {
    const command = this.#command('INFO', id)
    for (;;) {
      wait.signal.throwIfAborted()
      try {
        let status = parseWorkflow(await this.#caller.connection.send(command))
        while (isOngoing(status)) {
          wait.reason = `it is ${status.state}`
          if (!this.#waits.canBlockLong || wait.signal.aborted) {
            break
          }
          status = parseWorkflow(await this.#waits.block(command))
        }
        if (!isOngoing(status)) {
          return status
        }
      } catch (error) {
        if (!interruptsWait(error)) {
          throw this.#explain(id, namingKey(error, this.#caller.stream))
        }
        wait.reason = textOf(error)
      }
      await this.#waits.pause(wait)
    }
  }

  /** Retries the parked steps, and redrives the dead ones. Those of a lost reply are not counted. */
  async #revive({ id, group, deadLetterQueue }: WorkflowStatus, steps: StepStatus[]): Promise<number> {
    const { stream, connection } = this.#caller
    const parked = steps.flatMap(step => step.state === 'parked' ? step.id ?? [] : [])
    const dead = steps.flatMap(step => step.state === 'dead' ? step.deadId ?? [] : [])
    const retries = parked.length > 0 ? [['XQ.RETRY', stream, group, ...parked]] : []
    const redrives = deadLetterQueue === null ? [] : dead.map(id => ['XQ.REDRIVE', deadLetterQueue, stream, group, id, id])
    const commands = [...retries, ...redrives]
    if (commands.length === 0) {
      return 0
    }

    let revived = 0
    const payload = join(commands.map(encode))
    const send = async (ticket: Ticket) => {
      const replies = await connection.exchange(payload, commands.length, ticket)
      // XQ.RETRY replies with a flag for each job, and XQ.REDRIVE with an ID and the number 0 or 1.
      revived += replies.flat().filter(value => value === 1).length
      const error = replies.find(reply => reply instanceof ErrorReply)
      if (error) {
        throw error
      }
    }
    await this.#caller.call({ what: `the retry of workflow "${id}"`, send })
    return revived
  }

  #command(subcommand: string, id: string): Command {
    return ['XQ.WORKFLOW', subcommand, this.#caller.stream, id]
  }

  #run<T>(id: string, call: () => Promise<T>): Promise<T> {
    return this.#track(() => call().catch((error: unknown) => { throw this.#explain(id, error) }))
  }

  #explain(id: string, cause: unknown): unknown {
    const queue = `queue "${this.#caller.stream}"`
    if (codeOf(cause) === 'NOWORKFLOW') {
      return new UnknownWorkflowError(`${queue}: workflow "${id}" is unknown: it never existed, or has ended and was forgotten`, { cause })
    }
    if (isUnsupported(cause)) {
      return new PermanentError(`${queue}: this call on workflow "${id}" ${needsUpgrade('0.10.0', 10)}`, { cause })
    }
    return cause
  }
}
