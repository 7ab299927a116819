// The IDs of jobs: across types, and for successors.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { describe, test } from 'node:test'
import { Worker as Thread } from 'node:worker_threads'
import { JobType, PermanentError } from 'millrace'
import { deferred } from '../dist/time.js'
import { concurrently, openQueue, send, server, startTyped, startWorker, url } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const hour = 3_600_000
const charge = new JobType('charge')
const mail = new JobType('mail')
const scheduled = async queue => (await queue.counts()).scheduled

describe('the ID of a typed job', concurrently, () => {
  test('deduplicates only its own type', async t => {
    const queue = openQueue(t, 'orders')
    await startTyped(t, 'orders', [charge.handle(() => 'charged'), mail.handle(() => 'sent')])
    const charged = await charge.add(queue, 1, { id: 'order-7' })
    const sent = await mail.add(queue, 1, { id: 'order-7' })

    assert.equal(await mail.result(queue, sent), 'sent')
    assert.equal(await mail.add(queue, 1, { id: 'order-7' }), sent)
    assert.equal(await charge.result(queue, charged), 'charged')
    await assert.rejects(mail.result(queue, charged), PermanentError)
    await assert.rejects(mail.result(queue, charged), /has the type "charge", not "mail"/)
  })

  for (const [name, options] of [['delay', { delay: hour }], ['every', { every: hour }], ['cron', { cron: '@yearly' }]]) {
    test(`cannot take the schedule of another type, with ${name}`, async t => {
      const queue = openQueue(t, name)
      const id = 'syntax error' // which must not read as the error of an older server
      await charge.add(queue, 1, { id, ...options })

      await assert.rejects(mail.add(queue, 1, { id, ...options }), /belongs to a job of type 'charge'/)
      assert.equal(await charge.add(queue, 1, { id, ...options }), id)
    })

    test(`works on a server without SAMETYPE, with ${name}`, async t => {
      const url = await startProxy(t, server, [{ command: 'SAMETYPE', reply: '-ERR syntax error' }])
      const queue = openQueue(t, `older-${name}`, { url })
      await charge.add(queue, 1, { id: 'a', ...options })

      await mail.add(queue, 1, { id: 'a', ...options })
      assert.equal(await scheduled(queue), 1)
    })
  }

  test('passes to a successor of another type', async t => {
    const queue = openQueue(t, 'chain')
    const sent = deferred()
    await startTyped(t, 'chain', [charge.handle(() => mail.add(queue, 1, { id: 'a', delay: 0 })), mail.handle(() => sent.resolve())])
    await charge.add(queue, 1, { id: 'a', delay: 0 })
    await sent.promise
  })
})

describe('while a job runs', concurrently, () => {
  /** Runs a delayed job with the ID "round" until the test ends. */
  async function runRound(t, name, add) {
    const queue = openQueue(t, name)
    const { next } = startWorker(t, name, { concurrency: 2 }, job => job.fields.adds ? add(queue, hour) : once(job.signal, 'abort'))
    await add(queue, 0)
    await next()
    return { queue, next }
  }
  const addPlain = (queue, delay) => queue.add({ n: 1 }, { id: 'round', delay })

  test('an add outside its context is its successor', async t => {
    const { queue } = await runRound(t, 'detached', addPlain)
    await addPlain(queue, hour)
    assert.equal(await scheduled(queue), 1)
  })

  test('an add by another job is its successor', async t => {
    const added = deferred()
    const { queue } = await runRound(t, 'second', (queue, delay) => addPlain(queue, delay).then(() => delay && added.resolve()))
    await queue.add({ adds: true })
    await added.promise
    assert.equal(await scheduled(queue), 1)
  })

  test('an add in a worker thread is its successor', async t => {
    const { queue } = await runRound(t, 'threaded', addPlain)
    const program = `const { Queue } = require(${JSON.stringify(createRequire(import.meta.url).resolve('millrace'))})
      const queue = new Queue('threaded', { url: '${url}' })
      queue.add({ n: 1 }, { id: 'round', delay: ${hour} }).finally(() => queue.close())`
    await once(new Thread(program, { eval: true }), 'exit')
    assert.equal(await scheduled(queue), 1)
  })

  test('a typed add outside its context is a duplicate', async t => {
    const add = (queue, delay) => charge.add(queue, 1, { id: 'round', delay })
    const { queue } = await runRound(t, 'typed', add)
    await add(queue, hour)
    assert.equal(await scheduled(queue), 0)
  })

  test('a typed add by a job of another queue with the same entry ID is a duplicate', async t => {
    const add = (queue, delay) => charge.add(queue, 1, { id: 'round', delay })
    const { queue } = await runRound(t, 'twin', add)
    const { id } = await queue.job('round')
    await send('XADD', 'other-twin', id, 'n', '1')

    startWorker(t, 'other-twin', { history: hour }, () => add(queue, hour))
    await openQueue(t, 'other-twin').result(id)
    assert.equal(await scheduled(queue), 0)
  })

  test('an add without permission for XQ.JOB is a duplicate', async t => {
    const { queue } = await runRound(t, 'denied', addPlain)
    await send('ACL', 'SETUSER', 'blind', 'on', '>secret', '~*', '+xq.schedule')
    await addPlain(openQueue(t, 'denied', { url: url.replace('//', '//blind:secret@') }), hour)
    assert.equal(await scheduled(queue), 0)
  })
})
