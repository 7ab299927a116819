// The program that the scenarios in integration/workers run: `driver.mjs work|add <JSON settings>`.
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { existsSync, readFileSync, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  encodeResult, JobFailedError, JobType, JobUnknownError, NoHistoryError, parseTypedJob, PermanentError, Queue,
  ResultDroppedError, RetryAfter, typedResult, TypedWorker, UnknownOutcomeError, UnknownWorkflowError, Worker,
  WorkflowCancelledError,
} from 'millrace'

/** Writes a line at once, so that it survives a SIGKILL. */
function print(...words) {
  writeSync(1, `${words.join(' ')}\n`)
}

async function waitForFile(job, signal) {
  while (!existsSync(job.fields.file)) {
    if (signal?.aborted) {
      print('CANCELLED', job.id)
      throw signal.reason
    }
    await sleep(10)
  }
}

// The queues to which the handlers of a worker add jobs.
let ownQueue
let partsQueue

/** Calls a function outside the context of any handler. */
const detached = AsyncLocalStorage.snapshot()

function addSuccessor(job) {
  return ownQueue.add({ ...job.fields, n: 'successor', do: 'ok' }, { id: job.fields.n, delay: 1 })
}

async function handle(job) {
  const action = job.fields.do
  print('START', job.id, job.attempt, job.fields.n ?? '')
  if (action === 'fail' || (action === 'fail-once' && job.attempt === 1)) {
    throw new Error('boom')
  } else if (action === 'permanent') {
    throw new PermanentError('boom')
  } else if (action === 'retry-after' && job.attempt === 1) {
    throw new RetryAfter(Number(job.fields.ms))
  } else if (action === 'cause') {
    throw new Error('boom', { cause: new Error('root cause') })
  } else if (action === 'odd-error') {
    const { proxy, revoke } = Proxy.revocable(new Error(), {})
    revoke()
    throw job.attempt === 1 ? null : proxy
  } else if (action === 'successor') {
    await addSuccessor(job)
  } else if (action === 'detached-successor') {
    await detached(addSuccessor, job)
  } else if (action === 'sleep') {
    await sleep(Number(job.fields.ms))
  } else if (action === 'progress') {
    job.progress('half')
    await waitForFile(job, job.signal)
  } else if (action === 'wait') {
    await waitForFile(job, job.signal)
  } else if (action === 'stubborn') {
    await waitForFile(job)
  } else if (action === 'crash') {
    if (job.fields.ms) {
      await sleep(Number(job.fields.ms))
    }
    process.kill(process.pid, 'SIGKILL')
  }
  print('END', job.id)
  return action === 'result' ? job.fields.text.repeat(job.fields.times ?? 1) : undefined
}

/** Adds a workflow with the job's ID, and fails the first attempt. */
async function fanOut(queue, count, job) {
  const flow = queue.workflow(job.id)
  const after = Array.from({ length: count }, (_, n) => flow.step(new JobType('echo'), n))
  const last = flow.step(new JobType('results/%'), 'echo', { after })
  await flow.add()
  if (job.attempt === 1) {
    throw new Error('boom')
  }
  return { flow, last }
}

async function continueWorkflow(count, job) {
  const first = await job.workflow()
  const after = Array.from({ length: count }, (_, n) => first.step(new JobType('echo'), n))
  await first.add()

  const second = await job.workflow()
  second.step(new JobType('echo'), count, { after })
  await second.add()

  if (count % 2 === 1 && job.attempt === 1) {
    throw new Error('boom')
  }
  return second.id
}

const typedHandlers = {
  'fan-out': async (count, job) => (await fanOut(ownQueue, count, job)).last.id,
  'fan-out-to': async (count, job) => (await fanOut(partsQueue, count, job)).flow.id,
  continue: continueWorkflow,
  'results/%': (type, job) => new JobType(type).results(job),
  outcomes: (type, job) => new JobType(type).dependencies(job).map(({ id, state, result, dropped }) => [id, state, result, dropped]),
  echo: data => data,
  tenant: (_, job) => job.fields.tenant ?? '',
  increment: data => BigInt(data) + 1n,
  countdown: n => n > 0 ? new JobType('countdown').add(ownQueue, n - 1, { id: 'countdown', delay: n - 2 }) : null,
  step: (fields, job) => handle({ ...job, fields }),
  native: () => ({ bytes: Buffer.from([0, 251, 255]), time: new Date('2030-01-02T03:04:05.678Z'), number: 2n ** 53n + 1n }),
}

async function handleTyped(job) {
  const { type, data } = parseTypedJob(job)
  return encodeResult(await typedHandlers[type](data, job))
}

async function printSpans() {
  const { trace } = await import('@opentelemetry/api')
  const { BasicTracerProvider } = await import('@opentelemetry/sdk-trace-base')
  const onEnd = span => print('SPAN', span.name.split(' ')[0], span.spanContext().traceId)
  trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [{ onStart() {}, onEnd }] }))
}

function commonOptions({ url, sentinel, group, ca, telemetry }) {
  return { url, sentinel, group, telemetry, tls: ca && { ca: readFileSync(ca) } }
}

function newTypedWorker(settings, options) {
  const limits = { maxAttempts: settings.maxAttempts, backoff: settings.backoffMs }
  const handlers = Object.entries(typedHandlers).map(([name, run]) => new JobType(name, limits).handle(run))
  const strict = new JobType('strict', { ...limits, maxAttempts: 2, timeout: settings.timeoutMs })
  const { group, ...shared } = options
  assert.equal(group, 'workers')
  const registered = [...handlers, strict.handle(typedHandlers.step)].filter(({ type }) => settings.types?.includes(type) ?? true)
  return new TypedWorker(settings.stream, registered, {
    ...shared, prioritized: Boolean(settings.priorityBy), fair: settings.fair, tenantLimit: settings.tenantLimit,
  })
}

function newWorker(settings) {
  const { concurrency = 1, maxAttempts, orderBy, batch, exclusive, priorityBy, fairBy, rate, perShard, filter } = settings
  const options = {
    ...commonOptions(settings),
    concurrency, rate, perShard,
    history: settings.historyMs,
    retention: settings.retentionMaxAgeMs && { maxAge: settings.retentionMaxAgeMs },
    ackWait: settings.ackWaitMs,
  }
  if (settings.typed && !settings.parses) {
    return newTypedWorker(settings, options)
  }
  return new Worker(settings.stream, settings.typed ? handleTyped : handle, {
    ...options,
    maxAttempts, orderBy, batch, exclusive, priorityBy, fairBy,
    timeout: settings.timeoutMs,
    backoff: settings.backoffMs,
    filter: filter && (filter === 'unset' ? {} : { customer: filter }),
    replaceFilter: Boolean(filter && settings.replaceFilter),
  })
}

async function work(settings) {
  const worker = newWorker(settings)
  ownQueue = new Queue(settings.stream, commonOptions(settings))
  partsQueue = new Queue(`${settings.stream}.parts`, commonOptions(settings))
  let signals = 0
  for (const signal of ['SIGTERM', 'SIGINT']) {
    process.on(signal, () => worker.close(signals++ ? 0 : settings.drainMs))
  }
  worker.ready.then(() => print('READY'), () => {})
  await worker.closed
  print('CLOSED')
  process.exit(0) // a stubborn handler may still be running
}

function* numbered(count) {
  for (let n = 0; n < count; n++) {
    yield { n: String(n), customer: 'c' }
  }
}

const ENDS = [
  [ResultDroppedError, '!dropped'],
  [NoHistoryError, '!no history'],
  [JobUnknownError, '!unknown'],
  [UnknownWorkflowError, '!unknown-workflow'],
  [WorkflowCancelledError, '!workflow-cancelled'],
]

function describeEnd(error) {
  const [, text] = ENDS.find(([kind]) => error instanceof kind) ?? []
  const hasFailed = error instanceof JobFailedError && error.job.state !== 'unknown'
  return text ?? (hasFailed ? `!${error.job.state}` : Promise.reject(error))
}

function summarize({ id, state, steps, counts: { done, cancelled } }) {
  return { id, state, steps, done, cancelled }
}

const workflowActions = {
  status: flow => flow.status().then(summarize),
  wait: flow => flow.wait().then(summarize),
  steps: flow => Array.fromAsync(flow.steps(), ({ name, type, state, after }) => ({ name, type, state, after })),
  retry: flow => flow.retry(),
  cancel: flow => flow.cancel(),
  forget: flow => flow.forget().then(() => null),
}

const operations = {
  add: (queue, { fields, id, delayMs, everyMs, cron, timeZone, timeout }) => (
    queue.add(fields, { id, delay: delayMs, every: everyMs, cron, timeZone, timeout })
  ),
  'typed-add'(queue, { type, data, id, delayMs, everyMs, cron, timeZone, key, unique, priority, tenant }) {
    const value = parseTypedJob({ fields: { type, data } }).data // JSON.parse would round large integers
    return new JobType(type).add(queue, value, { id, delay: delayMs, every: everyMs, cron, timeZone, key, unique, priority, tenant })
  },
  'typed-result'(queue, { id, type }) {
    const waiting = type ? new JobType(type).result(queue, id) : typedResult(queue, id)
    return waiting.then(result => encodeResult(result) ?? 'null', describeEnd)
  },
  async workflow(queue, { id, steps }) {
    const flow = queue.workflow(id)
    const added = []
    for (const { type, data, after = [], always, tenant } of steps) {
      const value = parseTypedJob({ fields: { type, data } }).data
      added.push(flow.step(new JobType(type), value, { after: after.map(i => added[i]), always, tenant }))
    }
    return flow.add().then(() => added.at(-1).id, describeEnd)
  },
  'workflow-op': (queue, { id, action }) => workflowActions[action](queue.workflow(id)).then(JSON.stringify, describeEnd),
  many: (queue, { count, timeout }) => queue.addMany(numbered(count), { timeout }),
  async job(queue, { id }) {
    const { state, resultDropped } = await queue.job(id)
    return resultDropped ? `${state}, result dropped` : state
  },
  async results(queue, { count }) {
    const waits = await Promise.allSettled(Array.from(numbered(count), ({ n }) => queue.result(n)))
    return waits.filter(wait => wait.reason instanceof JobFailedError).length
  },
  abort: (queue, { id }) => queue.abort(id),
  result: (queue, { id }) => queue.result(id).catch(describeEnd),
  async counts(queue) {
    const { waiting, running, scheduled } = await queue.counts()
    return `${waiting} ${running} ${scheduled}`
  },
  async burst(queue, { count, timeout }) {
    const calls = await Promise.allSettled(Array.from(numbered(count), fields => queue.add(fields, { timeout })))
    const added = calls.filter(call => call.status === 'fulfilled').length
    const unknown = calls.filter(call => call.reason instanceof UnknownOutcomeError).length
    return `${added} ${unknown} ${count - added - unknown}`
  },
}

async function add(settings) {
  const queue = new Queue(settings.stream, commonOptions(settings))
  for await (const line of createInterface({ input: process.stdin })) {
    const request = { ...JSON.parse(line), timeout: settings.addTimeoutMs }
    try {
      print('OK', await operations[request.op ?? 'add'](queue, request))
    } catch (error) {
      print(error instanceof UnknownOutcomeError ? 'UNKNOWN' : `ERROR ${error.message}`)
    }
  }
  await queue.close()
}

try {
  const settings = JSON.parse(process.argv[3])
  if (settings.telemetry) {
    await printSpans()
  }
  await { work, add }[process.argv[2]](settings)
} catch (error) {
  console.error(error.message)
  process.exit(1)
}
