// The calls that treat a workflow as a whole.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import {
  JobFailedError, JobType, JobUnknownError, PermanentError, TimeoutError, UnknownWorkflowError, WorkflowCancelledError,
} from 'millrace'
import { concurrently, login, openQueue, send, server, startTyped, startWorker, until } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const hour = 3_600_000
const part = new JobType('part')
const total = new JobType('total')
const succeeding = [part.handle(() => {}), total.handle(() => {})]

/** Adds the workflow "w": parts, and a step that waits for them. */
async function addFanIn(queue, parts = 2) {
  const flow = queue.workflow('w')
  flow.step(total, null, { after: Array.from({ length: parts }, (_, n) => flow.step(part, n)) })
  await flow.add()
  return flow
}

const everyCall = flow => [
  () => flow.status(), () => flow.steps().next(), () => flow.wait(), () => flow.retry(), () => flow.cancel(), () => flow.forget(),
]

describe('a workflow', concurrently, () => {
  test('reports its status and its steps', async t => {
    const flow = await addFanIn(openQueue(t, 'shown'))
    assert.equal((await flow.status()).finished, null)
    await startTyped(t, 'shown', [part.handle(n => n === 0 ? n : Promise.reject(new PermanentError('boom')))])

    const { created, ...status } = await flow.wait()
    assert.ok(created > 0)
    assert.deepEqual(status, {
      id: 'w', group: 'workers', state: 'blocked', finished: null, cancelled: null, deadLetterQueue: '{shown}.dead', steps: 3,
      counts: { active: 0, blocked: 1, parked: 0, dead: 1, done: 1, cancelled: 0, unknown: 0 },
    })

    const [done, dead, blocked] = await Array.fromAsync(flow.steps())
    assert.deepEqual([done.name, done.type, done.state, done.attempts, done.always], ['w/part/0', 'part', 'done', 1, false])
    assert.ok(done.added > 0 && done.added <= done.released && done.released <= done.started && done.started <= done.finished)
    assert.match(dead.error, /^boom/)
    assert.ok(dead.deadId)
    assert.deepEqual([blocked.state, blocked.id, blocked.blockedBy, blocked.after], ['blocked', null, dead.name, [done.name, dead.name]])
  })

  test('lists the steps of all pages', async t => {
    const flow = await addFanIn(openQueue(t, 'pages'), 1001)
    assert.equal(new Set(await Array.fromAsync(flow.steps(), step => step.name)).size, 1002)
  })

  for (const [state, options] of [['dead', { maxAttempts: 5 }], ['parked', {}]]) {
    test(`retries its ${state} steps`, async t => {
      let isBroken = true
      const { worker } = startWorker(t, state, { history: hour, ...options }, () => isBroken && Promise.reject(new PermanentError()))
      await worker.ready
      const flow = await addFanIn(openQueue(t, state))
      assert.equal((await flow.wait()).counts[state], 2)

      isBroken = false
      assert.equal(await flow.retry(), 2)
      assert.equal((await flow.wait()).state, 'done')
      assert.equal(await flow.retry(), 0)
    })
  }

  test('does not count a step whose dead letter is gone', async t => {
    await startTyped(t, 'gone', [part.handle(() => Promise.reject(new PermanentError()))])
    const flow = await addFanIn(openQueue(t, 'gone'))
    await flow.wait()
    await send('DEL', '{gone}.dead')
    assert.equal(await flow.retry(), 0)
  })

  test('rejects adds after its cancellation, until it is forgotten', async t => {
    const flow = await addFanIn(openQueue(t, 'cancelled'))
    await assert.rejects(flow.forget(), /has not ended/)
    assert.equal(await flow.cancel(), true)
    await startTyped(t, 'cancelled', succeeding)
    assert.equal((await flow.wait()).state, 'cancelled')
    assert.equal(await flow.cancel(), false)
    await assert.rejects(flow.add(), { name: 'WorkflowCancelledError', message: /was cancelled.* forget/ })

    await flow.forget()
    await flow.add()
    assert.equal((await flow.wait()).state, 'done')
  })

  test('reports an add that its cancelled steps make futile, unless INFO is denied', async t => {
    const queue = openQueue(t, 'aborted')
    await startTyped(t, 'aborted', [total.handle(() => {})])
    const flow = await addFanIn(queue, 1)
    await flow.add()
    await queue.abort('w/part/0')
    assert.equal((await flow.wait()).state, 'incomplete')

    await assert.rejects(flow.add(), WorkflowCancelledError)
    await addFanIn(openQueue(t, 'aborted', { url: await login('blind', '+@all', '-xq.workflow') }), 1)
  })

  test('is added once an earlier one with its ID is removed', async t => {
    const reply = ['+OK', '+QUEUED', '+QUEUED', '*2', '-TRYAGAIN later', '-TRYAGAIN later'].join('\r\n')
    const flow = await addFanIn(openQueue(t, 'again', { url: await startProxy(t, server, [{ command: 'AFTER', reply }]) }), 1)
    assert.equal((await flow.status()).steps, 2)
  })

  test('is cancelled and forgotten despite lost replies', async t => {
    await startTyped(t, 'lost', [total.handle(() => {})])
    const direct = await addFanIn(openQueue(t, 'lost'))
    const faults = [{ command: 'CANCEL', meanwhile: () => direct.wait() }, { command: 'FORGET' }]
    const flow = openQueue(t, 'lost', { url: await startProxy(t, server, faults) }).workflow('w')

    assert.equal(await flow.cancel(), true)
    await flow.forget()
    await assert.rejects(flow.status(), UnknownWorkflowError)
  })

  test('that is unknown fails every call', async t => {
    for (const call of everyCall(openQueue(t, 'missing').workflow('syntax error'))) {
      await assert.rejects(call, UnknownWorkflowError)
    }
  })

  test('fails every call permanently on an older server', async t => {
    const replies = ["-ERR unknown command 'XQ.WORKFLOW'", '-ERR XQ.WORKFLOW requires Millrace 0.10.0 on all nodes']
    const faults = Array.from({ length: 6 }, (_, n) => ({ command: 'XQ.WORKFLOW', reply: replies[n % 2] }))
    for (const call of everyCall(openQueue(t, 'old', { url: await startProxy(t, server, faults) }).workflow('w'))) {
      await assert.rejects(call, error => error instanceof PermanentError && /needs Millrace 0.10/.test(error.message))
    }
  })
})

describe('a wait for a workflow', concurrently, () => {
  test('ends at its timeout, its signal, or the close of the queue', async t => {
    const queue = openQueue(t, 'ends')
    const flow = await addFanIn(queue)
    await assert.rejects(flow.wait({ timeout: 1 }), TimeoutError)

    const stop = new AbortController()
    const stopped = assert.rejects(flow.wait({ signal: stop.signal }), /stop/)
    stop.abort(new Error('stop'))
    await stopped

    const closed = assert.rejects(flow.wait(), /is closed/)
    await queue.close()
    await closed
    await assert.rejects(flow.wait(), /is closed/)
  })

  test('continues through an outage, and beside more waits than can block', async t => {
    await addFanIn(openQueue(t, 'outage'))
    const faults = [{ command: 'XQ.WORKFLOW' }, { command: 'BLOCK', reply: '-CLUSTERDOWN no leader' }]
    const flow = openQueue(t, 'outage', { url: await startProxy(t, server, faults) }).workflow('w')
    const waits = Promise.all(Array.from({ length: 10 }, () => flow.wait()))

    await until(t, () => faults.length === 0)
    await startTyped(t, 'outage', succeeding)
    assert.ok((await waits).every(({ state }) => state === 'done'))
  })
})

test('a wait for an unknown job has an error of its own', async t => {
  await startTyped(t, 'unknown', succeeding)
  const error = await openQueue(t, 'unknown').result('1-1').catch(error => error)
  assert.ok(error instanceof JobUnknownError && error instanceof JobFailedError)
  assert.match(error.message, /never existed or was forgotten, and may have succeeded/)
})
