// The program that the scenarios in integration/workers run: `driver.mjs work|add <JSON settings>`.
import { existsSync, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { PermanentError, Queue, RetryAfter, UnknownOutcomeError, Worker } from 'millrace'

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

async function handle(job) {
  const action = job.fields.do
  print('START', job.id, job.attempt, job.fields.n ?? '')
  if (action === 'fail' || (action === 'fail-once' && job.attempt === 1)) {
    throw new Error('boom')
  } else if (action === 'permanent') {
    throw new PermanentError('boom')
  } else if (action === 'retry-after' && job.attempt === 1) {
    throw new RetryAfter(Number(job.fields.ms))
  } else if (action === 'wait') {
    await waitForFile(job, job.signal)
  } else if (action === 'stubborn') {
    await waitForFile(job)
  } else if (action === 'crash') {
    process.kill(process.pid, 'SIGKILL')
  }
  print('END', job.id)
}

async function work(settings) {
  const { url, sentinel, group, concurrency, maxAttempts, orderBy, batch, exclusive } = settings
  const worker = new Worker(settings.stream, handle, {
    url, sentinel, group, concurrency, maxAttempts, orderBy, batch, exclusive,
    ackWait: settings.ackWaitMs,
    backoff: settings.backoffMs,
  })
  let signals = 0
  for (const signal of ['SIGTERM', 'SIGINT']) {
    process.on(signal, () => worker.close(signals++ ? 0 : settings.drainMs))
  }
  worker.ready.then(() => print('READY'), () => {})
  await worker.closed
  print('CLOSED')
  process.exit(0) // a stubborn handler may still be running
}

async function add({ stream, url, sentinel }) {
  const queue = new Queue(stream, { url, sentinel })
  for await (const line of createInterface({ input: process.stdin })) {
    const { fields, id, delayMs, cron, timeZone } = JSON.parse(line)
    try {
      print('OK', await queue.add(fields, { id, delay: delayMs, cron, timeZone }))
    } catch (error) {
      print(error instanceof UnknownOutcomeError ? 'UNKNOWN' : `ERROR ${error.message}`)
    }
  }
  await queue.close()
}

try {
  await { work, add }[process.argv[2]](JSON.parse(process.argv[3]))
} catch (error) {
  console.error(error.message)
  process.exit(1)
}
