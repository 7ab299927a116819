// The IDs of workflows and the names of their steps. Go and Python use the same.
import { hash } from 'node:crypto'
import { check, checkName } from './options.js'

/** Where a program's steps belong. */
export interface Origin {
  workflow: string
  /** Begins the name of each step. Default: the ID of the workflow. */
  prefix?: string
}

export function stepName({ workflow, prefix = workflow }: Origin, type: string, number: number): string {
  return `${prefix}/${escapeType(type)}/${number}`
}

export function escapeType(type: string): string {
  return type.replaceAll('%', '%25').replaceAll('/', '%2F')
}

/** Returns the origin of the steps that the handler of a step adds. No other handler's steps have their names. */
export function originOfAdditions(workflow: string, parent: Buffer): Origin {
  return { workflow, prefix: `${workflow}/~${hash('sha256', parent).slice(0, 16)}` }
}

/** Returns a workflow ID that stands for one job. Its entry ID alone can repeat in another stream. */
export function qualifiedId(stream: string, group: string, id: string): string {
  const escape = (name: string) => name.replaceAll('%', '%25').replaceAll(':', '%3A')
  return `${escape(stream)}:${escape(group)}:${id}`
}

/** Rejects an ID whose steps would count as the additions of another workflow. */
export function checkWorkflowId(id: string): string {
  const subject = 'the ID of the workflow'
  check(!/.\/~[0-9a-f]{16}$/s.test(checkName(subject, id)), subject, 'a text that does not end with /~ and 16 hexadecimal digits', id)
  return id
}
