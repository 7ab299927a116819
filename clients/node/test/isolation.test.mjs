// Crash isolation and timeouts. The tests change limits of the process, so they run one at a time.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { beforeEach, describe, test } from 'node:test'
import { gate } from '../dist/gate.js'
import { limits } from '../dist/runner.js'
import { deferred } from '../dist/time.js'
import { openQueue, send, startWorker, until } from './fixtures.mjs'

const NEVER = 3_600_000
const untilClosed = job => once(job.signal, 'abort')

/** Adds a job whose first of two attempts has ended without a report. */
async function addSuspect(name) {
  await send('XGROUP', 'CREATE', name, 'workers', '0', 'MKSTREAM')
  await send('XQ.SET', name, 'GROUP', 'workers', 'ACKWAIT', '600000', 'BACKOFF', '0', '0', 'DEADLETTER', '2', `{${name}}.dead`)
  const id = await send('XADD', name, '*', 'n', 'suspect')
  await send('XREADGROUP', 'GROUP', 'workers', 'crashed', 'STREAMS', name, '>')
  await send('XGROUP', 'DELCONSUMER', name, 'workers', 'crashed')
  return id
}

async function deliveries(name) {
  const info = (await send('XQ.INFO', name)).flat(2)
  return info[info.indexOf('deliveries') + 1]
}

describe('limits', { timeout: 120_000 }, () => {
  beforeEach(() => {
    gate.patience = NEVER
    Object.assign(limits, { grace: NEVER, stuck: NEVER })
  })

  test('a suspect is released until the other workers are idle, and then runs alone', async t => {
    const [long, last] = [deferred(), deferred()]
    const [others, suspects] = [openQueue(t, 'other'), openQueue(t, 'alone')]
    await others.add({ n: 1 })
    const other = startWorker(t, 'other', { concurrency: 2 }, () => long.promise)
    await other.next()
    await addSuspect('alone')
    await suspects.add({ n: 'good' })
    const { next } = startWorker(t, 'alone', { concurrency: 2 }, () => last.promise)
    await until(t, async () => await deliveries('alone') === 3 && (await suspects.counts()).running === 0)
    await others.add({ n: 2 })
    long.resolve()
    assert.equal((await next()).attempt, 2)
    assert.deepEqual([(await suspects.counts()).waiting, (await others.counts()).waiting], [1, 1])
    last.resolve()
    assert.deepEqual([(await next()).attempt, (await other.next()).attempt], [1, 1])
  })

  test('a suspect starts beside an endless handler, and can wait for another worker', async t => {
    gate.patience = 100
    const queue = openQueue(t, 'endless')
    await queue.add({ endless: true })
    await startWorker(t, 'endless', { concurrency: 2, history: NEVER }, job => job.fields.endless ? untilClosed(job) : 'inner').next()
    const id = await addSuspect('outer')
    await startWorker(t, 'outer', { history: NEVER }, async () => queue.result(await queue.add({ n: 1 }))).worker.ready
    assert.equal(await openQueue(t, 'outer').result(id), 'inner')
  })

  test('a second suspect is postponed, and ordinary jobs pass it', async t => {
    gate.patience = 100
    await addSuspect('first')
    await startWorker(t, 'first', {}, untilClosed).next()
    await addSuspect('second')
    await send('XADD', 'second', '*', 'n', 'good')
    assert.equal((await startWorker(t, 'second', { concurrency: 2 }).next()).fields.n, 'good')
  })

  test('a worker that closes during a drain lets the others continue', async t => {
    await send('XADD', 'busy', '*', 'n', '1')
    const { next } = startWorker(t, 'busy', { concurrency: 2 }, untilClosed)
    await next()
    await addSuspect('closing')
    const { worker } = startWorker(t, 'closing')
    await until(t, () => gate.paused)
    await worker.close(Infinity)
    await send('XADD', 'busy', '*', 'n', '2')
    await next()
  })

  test('a handler that returns after its timeout is acknowledged', async t => {
    const queue = openQueue(t, 'late')
    startWorker(t, 'late', { timeout: 1, history: NEVER }, job => untilClosed(job).then(() => 'saved'))
    assert.equal(await queue.result(await queue.add({ n: 1 })), 'saved')
  })

  test('handlers that ignore their timeout keep their slots, and end the worker', async t => {
    limits.grace = 1
    const queue = openQueue(t, 'hung')
    const hung = deferred()
    await queue.addMany([{ n: 1 }, { n: 2 }, { n: 3 }])
    const { worker } = startWorker(t, 'hung', { timeout: 1, maxAttempts: 1 }, job => (
      job.fields.n === '1' ? hung.promise : deferred().promise
    ))
    await until(t, async () => (await queue.counts()).dead === 1)
    assert.equal(await deliveries('hung'), 1)
    limits.stuck = 1
    hung.reject(new Error('too late'))
    await assert.rejects(worker.closed, /held all slots/)
    assert.equal(await deliveries('hung'), 2)
  })
})
