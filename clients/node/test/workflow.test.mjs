// Workflows. The shared scenarios in integration/workers run them with the other languages.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { JobFailedError, JobType, PermanentError } from 'millrace'
import { concurrently, openQueue, send, server, startTyped, until } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const part = new JobType('part')
const total = new JobType('total')

function fanIn(queue, id) {
  const flow = queue.workflow(id)
  const after = [1, 2].map(n => flow.step(part, n))
  return { flow, last: flow.step(total, null, { after }) }
}

function startTypedWorker(t, name, onPart = n => n) {
  return startTyped(t, name, [part.handle(onPart), total.handle((_, job) => part.results(job))])
}

describe('adding a workflow', concurrently, () => {
  test('numbers the steps of each type, and escapes the type', t => {
    const queue = openQueue(t, 'names')
    const flow = queue.workflow('a/b')
    const ids = [part, new JobType('x/%2F'), part].map(type => flow.step(type, null).id)
    assert.deepEqual(ids, ['a/b/part/0', 'a/b/x%2F%252F/0', 'a/b/part/1'])
    assert.notEqual(queue.workflow().id, queue.workflow().id)
  })

  test('rejects invalid steps, which leave no trace', async t => {
    const queue = openQueue(t, 'invalid')
    const flow = queue.workflow('w')
    const foreign = queue.workflow('w').step(part, 1)
    assert.throws(() => flow.step(part, 1, { after: [foreign] }), /a step of workflow "w"/)
    assert.throws(() => flow.step(part, 1, { after: foreign }), /an array of steps/)
    assert.throws(() => flow.step(part, 1, { priority: 256 }), /priority must be/)
    assert.throws(() => flow.step(part, 1, { delay: 1 }), /has no option "delay"/)
    assert.throws(() => flow.step('part', 1), /a JobType/)
    assert.throws(() => queue.workflow('w/~0123456789abcdef'), /does not end with/)
    await flow.add()
    assert.equal(await send('EXISTS', 'invalid'), 0)
    const after = Array.from({ length: 10_001 }, () => flow.step(part, 1))
    assert.equal(after[0].id, 'w/part/0')
    assert.throws(() => flow.step(total, null, { after }), /the limit is 10000/)
  })

  test('rejects more than 200,000 dependencies in all', t => {
    const flow = openQueue(t, 'dense').workflow()
    const after = Array.from({ length: 1000 }, () => flow.step(part, 1))
    for (let n = 0; n < 200; n++) {
      flow.step(total, null, { after: [...after, after[0]] })
    }
    assert.throws(() => flow.step(total, null, { after: [after[0]] }), /200000 dependencies in all: add one step between the stages/)
  })

  test('stores the fields of a typed job', async t => {
    const flow = openQueue(t, 'fields').workflow()
    flow.step(part, 'text', { key: 'k' })
    await flow.add()
    await until(t, () => send('XLEN', 'fields'))
    assert.deepEqual((await send('XRANGE', 'fields', '-', '+'))[0][1], ['type', 'part', 'data', '"text"', 'key', 'k'])
  })

  test('rejects a priority that the group would ignore', async t => {
    await startTypedWorker(t, 'ordered')
    const flow = openQueue(t, 'ordered').workflow()
    flow.step(part, 1, { priority: 1 })
    await assert.rejects(flow.add(), /needs PRIORITYBY priority/)
  })

  test('adds each step once after a lost reply', async t => {
    const queue = openQueue(t, 'lost', { url: await startProxy(t, server, [{ command: 'AFTER' }]) })
    const { flow, last } = fanIn(queue)
    await flow.add()
    await startTypedWorker(t, 'lost')
    assert.deepEqual(await total.result(queue, last.id), [1, 2])
    assert.equal((await queue.counts()).done, 3)
  })

  for (const denied of ['multi', 'exec']) {
    test(`adds nothing without permission for ${denied}`, async t => {
      await send('ACL', 'SETUSER', denied, 'on', '>secret', '~*', '+@all', `-${denied}`)
      const queue = openQueue(t, denied, { url: `redis://${denied}:secret@${server.address}` })
      await assert.rejects(fanIn(queue).flow.add(), /needs \+multi and \+exec/)
      assert.equal(await send('EXISTS', denied), 0)
    })
  }

  test('reports a server without workflows', async t => {
    const reply = ['+OK', '+QUEUED', '*1', '-ERR syntax error'].join('\r\n')
    const flow = openQueue(t, 'old', { url: await startProxy(t, server, [{ command: 'AFTER', reply }]) }).workflow()
    flow.step(part, 1)
    await assert.rejects(flow.add(), /needs Millrace 0.9.0 or later, at feature level 9/)
  })

  test('reports a topic, and a group without a history', async t => {
    await send('XQ.TOPIC', 'topic', 'SHARDS', '4')
    await assert.rejects(fanIn(openQueue(t, 'topic')).flow.add(), /not supported on a topic/)
    await send('XGROUP', 'CREATE', 'forgetful', 'workers', '0', 'MKSTREAM')
    await send('XQ.SET', 'forgetful', 'GROUP', 'workers', 'ACKWAIT', '60000')
    await assert.rejects(fanIn(openQueue(t, 'forgetful')).flow.add(), /HISTORY/)
  })
})

describe('the dependencies of a job', () => {
  test('are selected by type, and ordered by number', () => {
    const fields = { 'after:a/b/part/10': '"ten"', 'after:a/b/part/9': '', 'failed:part/total/0': 'dead', 'after:part': '1' }
    assert.deepEqual(part.results({ fields }), [null, 'ten'])
    assert.deepEqual(total.dependencies({ fields }), [{ id: 'part/total/0', state: 'dead', result: null, dropped: false }])
    assert.deepEqual(new JobType('a/b').results({ fields: { 'after:w/a%2Fb/0': '1' } }), [1])
  })

  test('fail the job permanently if a result is missing', () => {
    for (const fields of [{ 'failed:w/part/0': 'dead' }, { 'dropped:w/part/0': '' }, { 'after:w/part/0': 'text' }]) {
      assert.throws(() => part.results({ fields }), error => error instanceof PermanentError && error.message.includes('w/part/0'))
    }
  })
})

describe('a wait for a step', concurrently, () => {
  test('ends when the step is blocked, and names the dependency', async t => {
    const queue = openQueue(t, 'blocked')
    const { flow, last } = fanIn(queue, 'w')
    await flow.add()
    const { state, id, remaining, blockedBy } = await queue.job(last.id)
    assert.deepEqual([state, id, remaining, blockedBy], ['scheduled', null, 2, null])
    await startTypedWorker(t, 'blocked', n => n === 1 ? n : Promise.reject(new PermanentError('boom')))
    const error = await total.result(queue, last.id).catch(error => error)
    assert.ok(error instanceof JobFailedError)
    assert.match(error.message, /job w\/total\/0 is blocked: its dependency w\/part\/1 has failed/)
    assert.equal(error.job.blockedBy, 'w/part/1')
  })

  for (const [name, reply] of [['blocks', undefined], ['polls', '-ERR syntax error: NAME needs one name, and cannot block']]) {
    test(`${name} if the server ${reply ? 'rejects' : 'accepts'} BLOCK with NAME`, async t => {
      const faults = reply ? [{ command: 'BLOCK', reply }] : []
      await send('ACL', 'SETUSER', name, 'on', '>secret', '~*', '+@all')
      const queue = openQueue(t, name, { url: (await startProxy(t, server, faults)).replace('//', `//${name}:secret@`) })
      const parts = Promise.withResolvers()
      await startTypedWorker(t, name, n => parts.promise.then(() => n))
      const { flow, last } = fanIn(queue)
      await flow.add()
      const result = total.result(queue, last.id)
      const isBlocked = async () => new RegExp(`flags=b .*user=${name} `).test(await send('CLIENT', 'LIST'))
      await until(t, reply ? () => faults.length === 0 : isBlocked)
      parts.resolve()
      assert.deepEqual(await result, [1, 2])
    })
  }
})
