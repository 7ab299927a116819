import assert = require('node:assert')
import { type Job, JobFailedError, PermanentError, Queue, Worker } from 'millrace'
import required = require('millrace')

function handle(job: Job): string {
  if (job.fields.to === '') {
    throw new required.PermanentError('no address')
  }
  return `sent to ${job.fields.to}`
}

async function main(url: string, name: string): Promise<void> {
  assert.strictEqual(required.PermanentError, PermanentError)
  assert.throws(() => new Queue(name, { url, telemetry: true }), /npm install @opentelemetry\/api/)
  // @ts-expect-error: the declarations must have been found
  assert.throws(() => new Queue(name, { url, group: 1 }))

  const queue = new Queue(name, { url })
  const worker = new Worker(name, handle, { url, history: 3_600_000 })
  worker.on('failed', (job, error) => console.log(job.id, error.message))
  await queue.addMany([{ to: 'eve' }], { id: fields => fields.to })
  await assert.rejects(queue.result(await queue.add({ to: '' }), { timeout: 120_000 }), JobFailedError)
  console.log(await queue.result(await queue.add({ to: 'ann' })))
  await Promise.all([queue.close(), worker.close()])
}

void main(process.argv[2], process.argv[3])
