// A worker releases a cancelled job when its handler has ended, and not earlier.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, test } from 'node:test'
import { concurrently, openQueue, send, server, startWorker, until } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const hour = 3_600_000
const pending = async name => (await send('XPENDING', name, 'workers'))[0]

/** Runs a job whose handler ignores its signal until `end`, and cancels it. */
async function cancelStubborn(t, name, options) {
  const queue = openQueue(t, name)
  const { promise, resolve: end } = Promise.withResolvers()
  t.after(() => end())
  const id = await queue.add({ stubborn: true })
  const all = { ackWait: hour, history: hour, concurrency: 2, ...options }
  const { worker, next } = startWorker(t, name, all, job => job.fields.stubborn && promise)

  const { signal } = await next()
  const aborted = once(signal, 'abort')
  await queue.abort(id)
  await aborted
  return { queue, worker, end }
}

/** Checks that the job stays pending while the worker runs another, and is released after `end`. */
async function checkReleaseAfterEnd(t, queue, end) {
  await queue.result(await queue.add({ n: 1 }))
  assert.equal(await pending(queue.name), 1)

  end()
  await until(t, async () => await pending(queue.name) === 0)
}

describe('a cancelled job is released when its handler ends', concurrently, () => {
  test('after it has ignored its signal', async t => {
    const { queue, end } = await cancelStubborn(t, 'stubborn')
    await checkReleaseAfterEnd(t, queue, end)
  })

  test('after the reply to a read was lost', async t => {
    const faults = []
    const { queue, worker, end } = await cancelStubborn(t, 'lost', { url: await startProxy(t, server, faults) })
    faults.push({ command: 'XREADGROUP' })
    await once(worker, 'error')
    await checkReleaseAfterEnd(t, queue, end)
  })

  test('after it has also ignored its timeout', async t => {
    const { queue, worker, end } = await cancelStubborn(t, 'overrun', { timeout: 1000 })
    await new Promise(resolve => worker.once('failed', resolve))
    await checkReleaseAfterEnd(t, queue, end)
  })
})
