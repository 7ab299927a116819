// A program for version 0.7.0. It must compile against every later version, so it only ever gains lines.
import {
  AddManyError, type AddManyOptions, type AddOptions, type ConnectionOptions, type Counts, type GroupSettings,
  type Handler, type Job, JobFailedError, type JobState, type JobStatus, PermanentError, Queue, type QueueOptions,
  type ResultOptions, type Retention, RetryAfter, type SentinelOptions, TimeoutError, UnknownOutcomeError, Worker,
  type WorkerOptions,
} from 'millrace'

// Literals of the options: with only the required members, and with all.

const sentinel: SentinelOptions = { addresses: ['a:26379'] }
const connection: ConnectionOptions = {
  url: 'rediss://a', sentinel: { ...sentinel, name: 'mymaster', password: 'secret' }, tls: { ca: 'PEM' },
}
const retention: Retention = { maxLen: 1, maxAge: 1, maxBytes: 1, acked: true, refuse: 1, refuseBytes: 1, uniqueBy: 'k' }
const settings: GroupSettings = {
  ackWait: 1, maxAttempts: 1, deadLetter: 'dead', backoff: [1, 2], orderBy: 'k', batch: 1, exclusive: true,
  priorityBy: 'p', fairBy: 'k', keyLimit: 1, maxInFlight: 1, rate: [1, 2], keyRate: [1, 2], expire: 1, history: 1,
  historyBytes: 1, consumerIdle: 1, retention, perShard: true,
}
const queueOptions: QueueOptions = { ...connection, group: 'g', telemetry: true }
const workerOptions: WorkerOptions = { ...connection, ...settings, group: 'g', concurrency: 1, timeout: 1, telemetry: true }
const addOptions: AddOptions = { id: 'a', delay: 1, every: 1, cron: '* * * * *', timeZone: 'UTC', timeout: 1 }
const addManyOptions: AddManyOptions<Mail> = { id: mail => mail.to, timeout: 1 }
const resultOptions: ResultOptions = { timeout: 1, signal: AbortSignal.abort() }
export const empty: [
  ConnectionOptions, Retention, GroupSettings, QueueOptions, WorkerOptions, AddOptions, AddManyOptions<Mail>, ResultOptions,
] = [{}, {}, {}, {}, {}, {}, {}, {}]

// What the package returns, as tests write it and as programs read it.

interface Mail { to: string }

interface OwnJob {
  id: string
  fields: Record<string, string>
  raw: [Buffer, Buffer][]
  attempt: number
  signal: AbortSignal
  progress: (value: unknown) => void
}

interface OwnStatus {
  id: string | null
  state: 'scheduled' | 'waiting' | 'running' | 'retrying' | 'parked' | 'done' | 'dead' | 'cancelled' | 'unknown'
  attempts: number | null
  consumer: string | null
  due: number | null
  finished: number | null
  error: string | null
  progress: string | null
  result: string | null
  resultDropped: boolean
  deadId: string | null
  redrivenAs: string | null
  revision: string | null
}

type OwnCounts = Record<'waiting' | 'running' | 'retrying' | 'parked' | 'scheduled' | 'dead' | 'done', number>

declare const own: [OwnJob, OwnStatus, OwnCounts]
export const written: [Job, JobStatus, Counts] = own
export const read: typeof own = written
export const isFinal: Record<JobState, boolean> = {
  scheduled: false, waiting: false, running: false, retrying: false, parked: false,
  done: true, dead: true, cancelled: true, unknown: true,
}

// Subclasses that override every method.

export class LoggingQueue extends Queue {
  constructor() {
    super('mail', queueOptions)
  }

  override add(fields: object, options?: AddOptions): Promise<string> {
    return super.add(fields, options)
  }

  override addMany<Fields extends object>(
    jobs: Iterable<Fields> | AsyncIterable<Fields>, options?: AddManyOptions<Fields>,
  ): Promise<number> {
    return super.addMany(jobs, options)
  }

  override job(id: string): Promise<JobStatus> {
    return super.job(id)
  }

  override result(id: string, options?: ResultOptions & { raw?: false }): Promise<string | null>
  override result(id: string, options: ResultOptions & { raw: true }): Promise<Buffer | null>
  override result(id: string, options?: ResultOptions & { raw?: boolean }): Promise<string | Buffer | null> {
    return options?.raw ? super.result(id, { ...options, raw: true }) : super.result(id, { ...options, raw: false })
  }

  override counts(): Promise<Counts> {
    return super.counts()
  }

  override cancel(id: string): Promise<boolean> {
    return super.cancel(id)
  }

  override abort(id: string): Promise<boolean> {
    return super.abort(id)
  }

  override close(): Promise<void> {
    return super.close()
  }
}

export class LoggingWorker extends Worker {
  constructor(handler: Handler) {
    super('mail', handler, workerOptions)
  }

  override get ready(): Promise<void> {
    return super.ready
  }

  override get closed(): Promise<void> {
    return super.closed
  }

  override close(timeout?: number): Promise<void> {
    return super.close(timeout)
  }
}

export class Bounced extends PermanentError {
  override name = 'Bounced'
}

export class Throttled extends RetryAfter {
  constructor(cause: unknown) {
    super(1000, 'throttled', { cause })
  }
}

// Fakes, which have all public members.

type Public<Class> = Pick<Class, keyof Class>

export class FakeQueue implements Public<Queue> {
  name = 'mail'
  add = async (_fields: object) => '1-0'
  addMany = async () => 0
  job = async (_id: string) => own[1]
  result = async (_id: string) => null
  counts = async () => own[2]
  cancel = async (_id: string) => true
  abort = async (_id: string) => true
  close = async () => {}
}

export const fakeWorker: Omit<Worker, keyof NodeJS.EventEmitter> = {
  name: 'mail', ready: Promise.resolve(), closed: Promise.resolve(), close: async () => {},
}

export const errors: Error[] = [
  new PermanentError(), new PermanentError('text', { cause: 1 }), new RetryAfter(1), new TimeoutError('text'),
  new UnknownOutcomeError('text'), new AddManyError('text', 1, 2, { cause: 1 }), new JobFailedError('text', own[1]),
]

// Calls, and types that are derived from the last overload of a method.

declare const derived: [Parameters<Queue['add']>, Parameters<Queue['result']>, Awaited<ReturnType<Queue['result']>>]
export const wrapped: [[object, AddOptions?], [string, ResultOptions & { raw: true }], Buffer | null] = derived

export async function use(error: unknown): Promise<[string, number, string | null, Buffer | null, boolean[]]> {
  const worker = new Worker('mail', (job: OwnJob) => job.fields.to)
  worker.on('error', (error: Error) => error).on('failed', (job: OwnJob, error: Error) => [job, error])
  await Promise.all([worker.ready, worker.close(), worker.closed])
  if (error instanceof AddManyError) {
    error.added.toFixed(error.uncertain)
  } else if (error instanceof RetryAfter) {
    error.delay.toFixed()
  } else if (error instanceof JobFailedError) {
    own[1] = error.job
  }
  const queue = new Queue('mail')
  const mail: Mail = { to: 'ann' }
  return [
    await queue.add(mail, addOptions),
    await queue.addMany([mail], addManyOptions),
    await queue.result(queue.name, resultOptions),
    await queue.result('a', { raw: true }),
    await Promise.all(['a'].map(queue.cancel.bind(queue)).concat(['a'].map(queue.abort.bind(queue)))),
  ]
}
