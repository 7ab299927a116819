// The fields that carry the outcomes of a step's dependencies. Go and Python use the same.
import { PermanentError, textOf } from './errors.js'
import type { Job } from './job.js'
import { parseExact } from './json.js'
import type { JobState } from './status.js'
import { escapeType } from './workflow-names.js'

const OUTCOME = /^(after|dropped|failed):(.*\/([^/]*)\/(\d+))$/s

/** The outcome of a step that a job has waited for. */
export interface Dependency<Result = unknown> {
  id: string
  /** `done`, or the state in which the step has not succeeded. */
  state: JobState | 'blocked'
  /** Null if the step has no result, is not done, or is `dropped`. */
  result: Result | null
  /** The step is done, but its result was not stored, had left the history, or did not fit into the job. */
  dropped: boolean
}

/** Returns a job's dependencies of one type, in the order of their steps. */
export function dependenciesOf<Result>(job: Pick<Job, 'fields'>, type: string): Dependency<Result>[] {
  const escaped = escapeType(type)
  const found: { number: number, dependency: Dependency<Result> }[] = []
  for (const [name, value] of Object.entries(job.fields)) {
    const [, outcome, id, stepType, number] = OUTCOME.exec(name) ?? []
    if (stepType === escaped) {
      const state = outcome === 'failed' ? value as Dependency['state'] : 'done'
      const result = outcome === 'after' ? decodeResult(id, value) as Result | null : null
      found.push({ number: Number(number), dependency: { id, state, result, dropped: outcome === 'dropped' } })
    }
  }
  return found.sort((a, b) => a.number - b.number).map(({ dependency }) => dependency)
}

/** The errors are permanent, because a retry would receive the same fields. */
export function resultsOf<Result>(job: Pick<Job, 'fields'>, type: string): Result[] {
  return dependenciesOf<Result>(job, type).map(({ id, state, result, dropped }) => {
    if (state !== 'done') {
      throw new PermanentError(`dependency ${id} has no result: it is ${state}`)
    }
    if (dropped) {
      throw new PermanentError(`dependency ${id} is done, but its result was dropped: ` +
        'a result must be JSON of at most 64 KiB, a job receives at most 1 MiB of results, ' +
        'and a history that has reached its limit historyBytes drops the results that no step waits for yet')
    }
    return result as Result
  })
}

function decodeResult(id: string, json: string): unknown {
  try {
    return json === '' ? null : parseExact(json)
  } catch (cause) {
    throw new PermanentError(`the result of dependency ${id} is not JSON: ${textOf(cause)}`, { cause })
  }
}
