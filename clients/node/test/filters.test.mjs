// Workers that name a filter.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, test } from 'node:test'
import { Worker } from 'millrace'
import { Filter } from '../dist/filter.js'
import { concurrently, openQueue, send, startWorker, until, url } from './fixtures.mjs'

const mails = { filter: { kind: 'mail' } }
const reports = { filter: { kind: 'report' } }
const info = async name => String(await send('XQ.INFO', name))

/** Starts a worker, and waits until it is a consumer of its group. */
async function join(t, name, options) {
  const started = startWorker(t, name, options)
  await started.worker.ready
  await until(t, async () => /consumers,1/.test(await info(name)))
  return started
}

describe('a filter', concurrently, () => {
  for (const [name, first, second, message] of [
    ['another', mails, reports, /in use with FILTER kind mail, but this worker has FILTER kind report; give it a group of its own/],
    ['the first', {}, reports, /in use with no filter/],
    ['none', mails, { filter: {} }, /this worker has no filter/],
  ]) {
    test(`of a group in use becomes ${name} only with replaceFilter`, async t => {
      const filterOfGroup = async () => /FILTER,kind,(\w+)/.exec(await info(name))?.[1]
      await join(t, name, first)

      await assert.rejects(startWorker(t, name, second).worker.ready, message)
      assert.equal(await filterOfGroup(), first.filter?.kind)

      await startWorker(t, name, { ...second, replaceFilter: true }).worker.ready
      assert.equal(await filterOfGroup(), second.filter.kind)
    })
  }

  test('is the same with its terms in another order', async t => {
    await join(t, 'reordered', { filter: { kind: ['a', 'b'], region: 'eu' } })
    await startWorker(t, 'reordered', { filter: { region: ['eu'], kind: ['b', 'a'] } }).worker.ready
    await startWorker(t, 'reordered').worker.ready
  })

  test('is needed by replaceFilter', () => {
    assert.throws(() => new Worker('invalid', () => {}, { url, replaceFilter: true }), /filter must be set along with replaceFilter/)
  })

  test('that another client has replaced makes the worker return other jobs', async t => {
    const queue = openQueue(t, 'replaced')
    const { worker, next } = await join(t, 'replaced', mails)
    await send('XQ.ALTER', 'replaced', 'GROUP', 'workers', 'FILTER', 'kind', '*')
    const returned = once(worker, 'error')
    const report = await queue.add({ kind: 'report' })
    const mail = await queue.add({ kind: 'mail' })

    assert.equal((await next()).id, mail)
    assert.match((await returned)[0].message, /is returned to the queue: it does not match the filter/)
    await worker.close()

    const job = await startWorker(t, 'replaced').next()
    assert.deepEqual([job.id, job.attempt], [report, 1])
  })

  test('does not keep the worker from a job that was pending before', async t => {
    const id = await send('XADD', 'pending', '*', 'kind', 'report')
    await send('XGROUP', 'CREATE', 'pending', 'workers', '0')
    await send('XQ.SET', 'pending', 'GROUP', 'workers', 'ACKWAIT', '60000')
    await send('XREADGROUP', 'GROUP', 'workers', 'earlier', 'STREAMS', 'pending', '>')
    await send('XQ.NACK', 'pending', 'workers', 'earlier', 'SILENT', 'IDS', '1', id)

    assert.equal((await startWorker(t, 'pending', { ...mails, replaceFilter: true }).next()).id, id)
  })

  test('matches the values that the server matches', async () => {
    const values = ['', 'a', 'a.', 'a.b', 'a.b.c', 'a..c', 'ab', 'a*', '*', '>', 'a.*', 'a\\.b', 'a.b\n', 'a+']
    for (const kind of values) {
      await send('XADD', 'patterns', '*', 'kind', kind)
    }

    for (const pattern of ['a', '*', '>', 'a.*', 'a.>', 'a.*.c', 'a*', '\\*', '\\>', 'a\\.*', 'a\\\\.*', 'a+', 'a.']) {
      const [, entries] = await send('XQ.RANGE', 'patterns', '-', '+', 'FILTER', 'kind', pattern)
      const filter = new Filter({ kind: pattern })
      assert.deepEqual(values.filter(kind => filter.matches({ fields: { kind } })), entries.map(([, [, kind]]) => kind), pattern)
    }
  })
})
