// What the shared scenarios of typed workers in integration/workers cannot express.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, test } from 'node:test'
import { JobType, ResultDroppedError, RetryAfter, TypedWorker, Worker } from 'millrace'
import { concurrently, openQueue, send, until, url } from './fixtures.mjs'

const hour = 3_600_000
const mail = new JobType('mail')
const idle = mail.handle(() => {})
const settings = async name => String(await send('XQ.INFO', name))

function startWorker(t, name, handlers, options = {}) {
  const worker = new TypedWorker(name, handlers, { url, ...options })
  worker.on('error', () => {}).on('failed', () => {})
  t.after(() => worker.close(0))
  return worker
}

describe('TypedWorker', concurrently, () => {
  test('rejects invalid arguments at once', () => {
    for (const [create, message] of [
      [() => new JobType('a b'), /the type must be/],
      [() => new JobType('a', { attempts: 1 }), /has no option "attempts"/],
      [() => new JobType('a', { maxAttempts: 0 }), /maxAttempts must be/],
      [() => new JobType('a', { backoff: [2, 1] }), /backoff must be/],
      [() => mail.handle(), /the handler must be/],
      [() => new TypedWorker('invalid', [], { url }), /the handlers must be/],
      [() => new TypedWorker('invalid', [() => {}], { url }), /the handlers must be/],
      [() => new TypedWorker('invalid', [idle, idle], { url }), /two handlers/],
      [() => new TypedWorker('invalid', [idle], { url, maxAttempts: 1 }), /has no option "maxAttempts"/],
      [() => new Worker('invalid', () => {}, { url, filter: 'a=b' }), /filter must be/],
      [() => new Worker('invalid', () => {}, { url, filter: { a: [] } }), /at least one pattern/],
    ]) {
      assert.throws(create, message)
    }
  })

  test('delays a retry by the backoff of its type, or as the handler asks', async t => {
    const queue = openQueue(t, 'delays')
    const slow = new JobType('slow', { backoff: [hour, hour], maxAttempts: Infinity })
    const began = Date.now()
    const ids = [await slow.add(queue, null), await slow.add(queue, 24 * hour)]
    startWorker(t, 'delays', [slow.handle(delay => { throw delay ? new RetryAfter(delay) : new Error('boom') })])
    await until(t, async () => (await queue.counts()).retrying === 2)
    const [failed, postponed] = await Promise.all(ids.map(id => queue.job(id)))
    assert.ok(failed.due >= began + 0.75 * hour && failed.due <= Date.now() + hour)
    assert.ok(postponed.due >= began + 24 * hour)
    assert.match(await settings('delays'), /DEADLETTER,1000000,/)
  })

  test('delays an old job of an unknown type by five minutes, and reports no failure', async t => {
    const began = Date.now()
    await send('XADD', 'unknown', '1-0', 'type', 'newer', 'data', '1')
    const worker = startWorker(t, 'unknown', [idle]).on('failed', assert.fail)
    assert.match((await once(worker, 'error'))[0].message, /^job 1-0 is returned to the queue: .* 'newer'$/)
    await worker.close()
    const { due } = await openQueue(t, 'unknown').job('1-0')
    assert.ok(due >= began + 300_000 && due <= Date.now() + 300_000)
  })

  test('finishes a job whose result is not JSON', async t => {
    const queue = openQueue(t, 'opaque')
    startWorker(t, 'opaque', [mail.handle(() => new Set())])
    await assert.rejects(mail.result(queue, await mail.add(queue, 1)), ResultDroppedError)
  })

  test('restores its attempts after a worker that started with it has lowered them', async t => {
    await startWorker(t, 'raced', [idle]).ready
    await send('XQ.ALTER', 'raced', 'GROUP', 'workers', 'DEADLETTER', '3', '{raced}.dead')
    await until(t, async () => /DEADLETTER,25,/.test(await settings('raced')))
  })

  test('deletes no entry of a stream that has another group or a limit', async t => {
    await send('XGROUP', 'CREATE', 'shared', 'audit', '0', 'MKSTREAM')
    await send('XQ.SET', 'limited', 'MAXAGE', String(hour))
    for (const name of ['shared', 'limited']) {
      await startWorker(t, name, [idle]).ready
      assert.doesNotMatch(await settings(name), /MAXLEN/)
    }
  })

  test('creates no group on a stream that is compacted by another field', async t => {
    await send('XQ.SET', 'compacted', 'COMPACTBY', 'sku')
    await assert.rejects(startWorker(t, 'compacted', [idle]).closed, /is compacted by sku/)
    assert.deepEqual(await send('XINFO', 'GROUPS', 'compacted'), [])
  })

  test('runs jobs without keys on a topic without a KEY', async t => {
    await send('XQ.TOPIC', 'keyless', 'SHARDS', '2')
    const queue = openQueue(t, 'keyless')
    startWorker(t, 'keyless', [mail.handle(n => n + 1)], { rate: [100, 1000], perShard: true })
    assert.equal(await mail.result(queue, await mail.add(queue, 1)), 2)
    assert.match(await settings('keyless'), /RATE,100,1000/)
  })
})
