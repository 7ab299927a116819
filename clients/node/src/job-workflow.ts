// Finds the workflow that a running job continues.
import type { Caller } from './caller.js'
import { codeOf, ignoreMissing, needsUpgrade, PermanentError, textOf } from './errors.js'
import { ReplyMap } from './resp.js'
import { type Origin, originOfAdditions, qualifiedId } from './workflow-names.js'

/** Throws rather than guess: with a wrong origin, a retry would add the steps twice. */
export async function originOfJob(caller: Caller, group: string, id: string): Promise<Origin> {
  const subject = `queue "${caller.stream}": the workflow of job ${id}`
  const reply = await caller.read<unknown[]>(['XQ.JOB', caller.stream, group, id])
    .catch(ignoreMissing)
    .catch((cause: unknown) => {
      throw codeOf(cause) === 'NOPERM' ? new Error(`${subject} needs +xq.job: ${textOf(cause)}`, { cause }) : cause
    })

  const job = new ReplyMap(reply ?? [])
  if (reply && !job.has('name')) {
    throw new PermanentError(`${subject} ${needsUpgrade('0.10.0', 10)}`)
  }
  if (!reply || job.text('state') === 'unknown') {
    throw new Error(`${subject} cannot be determined, because group "${group}" no longer knows the job`)
  }

  const workflow = job.text('workflow')
  const name = job.bytes('name')
  const isStep = workflow !== null && name !== null
  return isStep ? originOfAdditions(workflow, name) : { workflow: qualifiedId(caller.stream, group, id) }
}
