// What the shared scenarios of typed workers in integration/workers cannot express.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, test } from 'node:test'
import { JobType, ResultDroppedError, RetryAfter, TypedWorker, Worker } from 'millrace'
import { limits } from '../dist/feature.js'
import { concurrently, openQueue, send, server, until, url } from './fixtures.mjs'
import { startProxy } from './server.mjs'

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
      [() => new TypedWorker('invalid', [idle], { url, fair: true, prioritized: true }), /both prioritized and fair/],
      [() => new TypedWorker('invalid', [idle], { url, tenantLimit: 1 }), /fair must be true along with tenantLimit/],
      [() => new TypedWorker('invalid', [idle], { url, fair: true, tenantLimit: 0 }), /tenantLimit must be/],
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

  test('without TYPES, delays an old job of an unknown type by five minutes, and reports no failure', async t => {
    const began = Date.now()
    await send('XADD', 'unknown', '1-0', 'type', 'newer', 'data', '1')
    const url = await startProxy(t, server, [{ command: 'TYPES', reply: '-ERR syntax error' }])
    const worker = startWorker(t, 'unknown', [idle], { url }).on('failed', assert.fail)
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

describe('delivery by type', concurrently, () => {
  for (const [name, command] of [['stream', ['PING']], ['topic', ['XQ.TOPIC', 'topic', 'SHARDS', '2', 'KEY', 'key']]]) {
    test(`leaves the jobs of other types waiting, on a ${name}`, async t => {
      await send(...command)
      const queue = openQueue(t, name)
      const other = await new JobType('report').add(queue, 1)
      const long = new JobType('x'.repeat(300))
      const began = Date.now()
      startWorker(t, name, [idle, long.handle(() => {})])

      const id = await mail.add(queue, 1)
      await mail.result(queue, id)
      await long.result(queue, await long.add(queue, 1))
      const { type, started, finished } = await queue.job(id)
      assert.equal(type, 'mail')
      assert.ok(started >= began && started <= finished)
      assert.equal((await queue.job(other)).state, 'waiting')
      assert.match(await settings(name), /deliveries,2,/)
    })
  }

  test('is not requested for more than 1,024 types', async t => {
    const queue = openQueue(t, 'many')
    const handlers = Array.from({ length: 1024 }, (_, n) => new JobType(`type-${n}`).handle(() => {}))
    startWorker(t, 'many', [...handlers, mail.handle(() => 'sent')])
    assert.equal(await mail.result(queue, await mail.add(queue, 1)), 'sent')
  })
})

test('a worker asks for its types again after each rejection, and reports none', { timeout: 60_000 }, async t => {
  t.mock.property(limits, 'missingFor', 0)
  const faults = [
    '-ERR syntax error',
    '-ERR XREADGROUP with TYPES requires Millrace 0.10.0 on all nodes',
    '-ERR TYPES needs a work queue: set ACKWAIT',
  ].map(reply => ({ command: 'TYPES', reply }))
  const errors = []
  startWorker(t, 'upgraded', [idle], { url: await startProxy(t, server, faults) }).on('error', error => errors.push(error))

  await until(t, () => faults.length === 0)
  const queue = openQueue(t, 'upgraded')
  await mail.result(queue, await mail.add(queue, 1))
  assert.deepEqual(errors, [])
})

describe('a fair queue', concurrently, () => {
  test('serves its tenants in turn, and keeps its limit', async t => {
    const queue = openQueue(t, 'fair')
    for (const tenant of 'aaab') {
      await mail.add(queue, 1, { tenant })
    }
    const served = []
    startWorker(t, 'fair', [mail.handle((_, job) => void served.push(job.fields.tenant))], { fair: true, tenantLimit: 2, concurrency: 1 })

    await until(t, () => served.length === 4)
    assert.equal(served.join(''), 'abaa')
    await startWorker(t, 'fair', [idle], { fair: true }).ready
    assert.match(await settings('fair'), /FAIRBY,tenant,KEYLIMIT,2/)
  })

  for (const [name, first, second, message] of [
    ['ordered', {}, { fair: true }, /has ORDERBY key, but this worker needs FAIRBY tenant/],
    ['prioritized', { prioritized: true }, { fair: true }, /has PRIORITYBY priority, but this worker needs FAIRBY tenant/],
    ['tenants', { fair: true, tenantLimit: 2 }, {}, /the queue is fair, so set the option fair/],
  ]) {
    test(`is converted only by the command in the error: ${name}`, async t => {
      const worker = startWorker(t, name, [idle], first)
      await worker.ready
      await worker.close()

      const error = await startWorker(t, name, [idle], second).ready.catch(error => error)
      assert.match(error.message, message)
      await send(...error.message.split('with: ')[1].split(' '))
      await startWorker(t, name, [idle], second).ready
    })
  }

  test('needs the KEY tenant on a topic', async t => {
    await send('XQ.TOPIC', 'by-key', 'SHARDS', '2', 'KEY', 'key')
    await assert.rejects(startWorker(t, 'by-key', [idle], { fair: true }).ready, /needs a topic with the KEY tenant/)

    await send('XQ.TOPIC', 'by-tenant', 'SHARDS', '2', 'KEY', 'tenant')
    const queue = openQueue(t, 'by-tenant')
    await startWorker(t, 'by-tenant', [mail.handle((_, job) => job.fields.tenant)], { fair: true, tenantLimit: 1 }).ready
    assert.equal(await mail.result(queue, await mail.add(queue, 1, { tenant: 'a' })), 'a')
  })

  test('passes the tenant of a job to its steps after XQ.INFO has failed for long', async t => {
    // The pauses between these rejections exceed the 2 s after which a check would give up on XQ.INFO.
    const faults = Array.from({ length: 10 }, () => ({ command: 'XQ.INFO', reply: '-CLUSTERDOWN no leader' }))
    const queue = openQueue(t, 'outage', { url: await startProxy(t, server, faults) })
    const parent = new JobType('parent')
    const addStep = parent.handle(async () => {
      const flow = queue.workflow('w')
      flow.step(mail, 1)
      await flow.add()
    })
    startWorker(t, 'outage', [mail.handle((_, job) => job.fields.tenant), addStep], { fair: true })

    const direct = openQueue(t, 'outage')
    await parent.result(direct, await parent.add(direct, 1, { tenant: 'a' }))
    assert.equal(await mail.result(direct, 'w/mail/0'), 'a')
  })

  test('passes the tenant of a job to its steps, unless their queue is not fair', async t => {
    const [fair, ordered] = [openQueue(t, 'parents'), openQueue(t, 'children')]
    const echoTenant = mail.handle((_, job) => job.fields.tenant ?? 'none')
    const parent = new JobType('parent')
    const addSteps = parent.handle(async () => {
      const flows = [fair.workflow('own'), ordered.workflow('other')]
      flows.forEach(flow => flow.step(mail, 1))
      flows[0].step(mail, 1, { tenant: 'b' })
      await Promise.all(flows.map(flow => flow.add()))
    })
    await startWorker(t, 'children', [echoTenant]).ready
    await startWorker(t, 'parents', [echoTenant, addSteps], { fair: true }).ready

    await parent.result(fair, await parent.add(fair, 1, { tenant: 'a' }))
    assert.equal(await mail.result(fair, 'own/mail/0'), 'a')
    assert.equal(await mail.result(fair, 'own/mail/1'), 'b')
    assert.equal(await mail.result(ordered, 'other/mail/0'), 'none')
  })
})
