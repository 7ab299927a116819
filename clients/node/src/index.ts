// The package is CommonJS only, so that import and require share its classes and its state.
/// <reference types="node" preserve="true" />
export type { ConnectionOptions, SentinelOptions } from './connection.js'
export type { Dependency } from './dependencies.js'
export { AddManyError, PermanentError, RetryAfter, TimeoutError, UnknownOutcomeError, WorkflowCancelledError } from './errors.js'
export { JobType, type JobTypeOptions, type TypedHandler } from './job-type.js'
export type { Job } from './job.js'
export { type AddManyOptions, type AddOptions, Queue, type QueueOptions, type ResultOptions } from './queue.js'
export type { GroupSettings, Retention } from './settings.js'
export {
  type Counts, JobFailedError, type JobState, type JobStatus, JobUnknownError, NoHistoryError, ResultDroppedError,
} from './status.js'
export { TypedWorker, type TypedWorkerOptions } from './typed-worker.js'
export { addTypedJob, encodeResult, parseTypedJob, type TypedAddOptions, type TypedJob, typedResult } from './typed.js'
export type { WaitOptions } from './waits.js'
export { type Handler, Worker, type WorkerOptions } from './worker.js'
export {
  type StepCounts, type StepStatus, UnknownWorkflowError, type WorkflowState, type WorkflowStatus,
} from './workflow-status.js'
export type { Step, StepOptions, Workflow } from './workflow.js'
