// The calls that the user docs of 0.9.0 show. They must compile against later versions: never adapt them.
import {
  AddManyError, addTypedJob, type Dependency, encodeResult, JobFailedError, JobType, NoHistoryError, parseTypedJob,
  PermanentError, Queue, ResultDroppedError, RetryAfter, type Step, TimeoutError, typedResult, TypedWorker,
  UnknownOutcomeError, Worker,
} from 'millrace'

interface Mail { to: string }

const sentinel = { addresses: ['node1:26379', 'node2:26379'], name: 'mymaster', password: 'secret' }
const signal = AbortSignal.abort()

// Workers.

export async function work(): Promise<void> {
  const worker = new Worker('mail', async job => {
    const parts: [string, Record<string, string>, [Buffer, Buffer][], number, AbortSignal] = [
      job.id, job.fields, job.raw, job.attempt, job.signal,
    ]
    job.progress('sending')
    if (job.attempt > 1) {
      throw new PermanentError('text')
    }
    return parts
  }, {
    url: 'rediss://a', sentinel, tls: { ca: 'PEM', checkServerIdentity: () => undefined },
    group: 'g', concurrency: 1, timeout: 1, telemetry: true,
    ackWait: 1, maxAttempts: 1, deadLetter: 'dead', backoff: [1, 2], orderBy: 'k', batch: 1, exclusive: true,
    priorityBy: 'p', fairBy: 'k', keyLimit: 1, maxInFlight: 1, rate: [1, 2], keyRate: [1, 2], expire: 1, history: 1,
    historyBytes: 1, consumerIdle: 1, perShard: true, filter: { type: ['order.*', 'refund.>'] },
    retention: { maxLen: 1, maxAge: 1, maxBytes: 1, acked: true, refuse: 1, refuseBytes: 1, uniqueBy: 'k' },
  })
  worker.on('error', error => error.message).on('failed', (job, error) => [job.id, error.message])
  await Promise.all([worker.ready, worker.close(), worker.close(1), worker.closed])
}

export const typedWorker = new Worker('jobs', job => {
  const { type, data, key, priority } = parseTypedJob<Mail>(job)
  const parts: [string, string, string | undefined, number | undefined] = [type, data.to, key, priority]
  if (parseTypedJob(job).type !== 'mail') {
    throw job.attempt > 1 ? new RetryAfter(1) : new RetryAfter(1, 'unknown type')
  }
  return encodeResult(parts)
}, { filter: {} })

// Queues.

/** The functions for typed jobs accept a subclass. */
class Mails extends Queue {}

export async function produce(mail: Mail, mails: AsyncIterable<Mail>): Promise<unknown> {
  const queue = new Queue('mail', { url: 'rediss://a', sentinel, tls: { ca: 'PEM' }, group: 'g', telemetry: true })
  const options = { id: 'a', delay: 1, every: 1, cron: '* * * * *', timeZone: 'UTC', timeout: 1 }
  const ids: string[] = [
    await queue.add(mail),
    await queue.add(mail, { id: 'a', delay: 1, every: 1, cron: '* * * * *', timeZone: 'UTC', timeout: 1 }),
    await addTypedJob(new Mails('mail'), 'mail', mail),
    await addTypedJob(queue, 'mail', 1n, { ...options, key: 'k', unique: 'u', priority: 1 }),
  ]
  const job = await queue.job(ids[0])
  const { waiting, running, retrying, parked, scheduled, dead, done } = await queue.counts()
  try {
    const texts: (string | null)[] = [
      job.state, job.progress, job.error, job.result, job.redrivenAs, job.blockedBy ?? null,
      await queue.result(ids[0]),
      await queue.result(ids[0], { timeout: 1, signal }),
    ]
    const numbers: number[] = [
      job.attempts ?? 0, job.remaining ?? 0, waiting, running, retrying, parked, scheduled, dead, done,
      await queue.addMany([mail]),
      await queue.addMany(mails, { id: fields => fields.to, timeout: 1 }),
      await typedResult<number>(queue, ids[0], { timeout: 1, signal }),
    ]
    const flags: boolean[] = [job.resultDropped, await queue.cancel(ids[0]), await queue.abort(ids[0])]
    const bytes: Buffer | null = await queue.result(ids[0], { raw: true })
    return [texts, numbers, flags, bytes, await typedResult(queue, ids[0])]
  } catch (error) {
    if (error instanceof AddManyError) {
      return error.added.toFixed()
    }
    return [JobFailedError, NoHistoryError, ResultDroppedError, TimeoutError, UnknownOutcomeError]
      .some(kind => error instanceof kind)
  } finally {
    await queue.close()
  }
}

// Job types and workflows.

const send = new JobType<Mail, string>('mail', { maxAttempts: 5, backoff: [1, 2], timeout: 1 })
const report = new JobType<{ year: number }>('report')

export async function workTyped(): Promise<void> {
  const worker = new TypedWorker('jobs', [
    send.handle(data => data.to),
    report.handle(async (data, job) => {
      const results: string[] = send.results(job)
      const dependencies: Dependency<string>[] = send.dependencies(job)
      job.progress([data.year, results, dependencies.map(d => [d.id, d.state, d.result, d.dropped])])
    }),
  ], {
    url: 'rediss://a', sentinel, tls: { ca: 'PEM' }, telemetry: true, concurrency: 1, prioritized: true,
    ackWait: 1, history: 1, rate: [1, 2], perShard: true, retention: { maxAge: 1 },
  })
  worker.on('error', error => error.message).on('failed', (job, error) => [job.id, error.message])
  await Promise.all([worker.ready, worker.close(), worker.close(1), worker.closed])
}

export async function produceTyped(queue: Queue, mail: Mail): Promise<string[]> {
  const flow = queue.workflow('order-7')
  const step: Step = flow.step(send, mail)
  flow.step(report, { year: 2027 }, { after: [step], always: true, key: 'k', priority: 1 })
  await flow.add()
  await queue.workflow().add({ timeout: 1 })
  return [
    await send.add(queue, mail),
    await send.add(queue, mail, { key: 'k', unique: 'u', priority: 1, id: 'a', timeout: 1 }),
    await send.add(queue, mail, { delay: 1, every: 1, cron: '* * * * *', timeZone: 'UTC' }),
    await send.result(queue, step.id),
    await send.result(queue, step.id, { timeout: 1, signal }),
  ]
}
