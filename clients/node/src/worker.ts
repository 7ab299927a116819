import { BaseWorker } from './base-worker.js'
import { CONNECTION_OPTIONS, type ConnectionOptions } from './connection.js'
import { Group } from './group.js'
import type { Job } from './job.js'
import { check, checkKeys, checkTimeout } from './options.js'
import { checkHasRun } from './policy.js'
import { GROUP_SETTINGS, type GroupSettings } from './settings.js'

/**
 * Processes a job. Returning acknowledges it; throwing fails the attempt. With the option `history`,
 * the return value is the job's result.
 */
export type Handler = (job: Job) => unknown

export interface WorkerOptions extends ConnectionOptions, GroupSettings {
  /** The consumer group, which is created if necessary. Default: `workers`. */
  group?: string
  /** How many jobs run at once. Default: 1. */
  concurrency?: number
  /**
   * Aborts the job's signal after this many milliseconds. The attempt fails unless the handler returns
   * within 5 s more. A handler that ignores the signal keeps its slot; if all slots are held that way
   * for 60 s, the worker ends with an error. Default: no limit.
   */
  timeout?: number
  /** Records OpenTelemetry spans and metrics, and continues the trace of each job. */
  telemetry?: boolean
}

/** Runs a handler for each job of a stream or a topic, from its construction until `close`. */
export class Worker extends BaseWorker {
  constructor(name: string, handler: Handler, options: WorkerOptions = {}) {
    check(typeof handler === 'function', 'the handler', 'a function', handler)
    checkKeys('Worker', options, [...CONNECTION_OPTIONS, 'group', 'concurrency', 'timeout', 'telemetry', ...GROUP_SETTINGS])

    const policy = {
      handler: async (job: Job) => checkHasRun(await handler.call(this, job)),
      timeout: checkTimeout(options.timeout ?? Infinity),
      maxAttempts: Infinity,
    }
    super({
      connection: options,
      group: new Group(name, options.group ?? 'workers', options),
      policyOf: () => policy,
      concurrency: options.concurrency ?? 1,
      keepsResults: Boolean(options.history),
      telemetry: options.telemetry,
    })
  }
}
