// The server of a test file, and queues and workers that end with their test.
import { EventEmitter, on } from 'node:events'
import { after } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, TypedWorker, Worker } from 'millrace'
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

/** Starts a worker of typed jobs, and waits until its group is set up. */
export async function startTyped(t, name, handlers, options = {}) {
  const worker = new TypedWorker(name, handlers, { url, ...options })
  worker.on('error', () => {}).on('failed', () => {})
  t.after(() => worker.close(0))
  await worker.ready
  return worker
}

/** Creates a user with these ACL rules, and returns its URL. */
export async function login(user, ...rules) {
  await send('ACL', 'SETUSER', user, 'on', '>secret', '~*', ...rules)
  return `redis://${user}:secret@${server.address}`
}

/** Waits for a condition, until the test times out. */
export async function until(t, condition) {
  while (!await condition()) {
    await sleep(10, undefined, { signal: t.signal })
  }
}
