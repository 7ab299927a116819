// The server of a test file, and queues and workers that end with their test.
import { EventEmitter, on } from 'node:events'
import { after } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, Worker } from 'millrace'
import { startServer } from './server.mjs'

export const server = await startServer()
export const { send, url } = server
export const concurrently = { concurrency: true, timeout: 60_000 }
after(() => server.stop())

export function openQueue(t, name, options = { url }) {
  const queue = new Queue(name, options)
  t.after(() => queue.close())
  return queue
}

/** Starts a worker. `next` returns the next job that its handler has received. */
export function startWorker(t, name, options = {}, handler = () => {}) {
  const events = new EventEmitter()
  const jobs = on(events, 'job')
  const worker = new Worker(name, job => {
    events.emit('job', job)
    return handler(job)
  }, { url, ...options })
  worker.on('error', () => {}).on('failed', () => {})
  t.after(() => worker.close(0))
  return { worker, next: async () => (await jobs.next()).value[0] }
}

/** Waits for a condition, until the test times out. */
export async function until(t, condition) {
  while (!await condition()) {
    await sleep(10, undefined, { signal: t.signal })
  }
}
