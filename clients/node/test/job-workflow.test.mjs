// The workflows that handlers add.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { describe, test } from 'node:test'
import { promisify } from 'node:util'
import { JobType, PermanentError, WorkflowCancelledError } from 'millrace'
import { concurrently, login, openQueue, send, server, startTyped, startWorker, url } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const hour = 3_600_000
const split = new JobType('split', { backoff: [1, 1] })
const part = new JobType('part')
const echo = part.handle(data => data)
const namesOf = flow => Array.fromAsync(flow.steps(), step => step.name)

/** Adds one step in each of two calls, fails the first attempt, and returns the ID of the workflow. */
const addTwice = split.handle(async (_, job) => {
  const [flow, same] = await Promise.all([job.workflow(), job.workflow()])
  assert.equal(flow, same)
  const first = flow.step(part, 1)
  await flow.add()

  const again = await job.workflow()
  again.step(part, 2, { after: [first] })
  await again.add()

  assert.notEqual(job.attempt, 1)
  return flow.id
})

/** Returns a delivered job, whose handler runs until the test ends. */
async function holdJob(t, name, options) {
  await openQueue(t, name).add({ n: 1 })
  const handler = job => new Promise(resolve => job.signal.addEventListener('abort', resolve))
  return startWorker(t, name, { history: hour, ...options }, handler).next()
}

describe('job.workflow', concurrently, () => {
  test('continues the workflow of a step, and a retry adds nothing twice', async t => {
    const queue = openQueue(t, 'steps')
    const flow = queue.workflow('dóc')
    const parents = [flow.step(split, null), flow.step(split, null)]
    await flow.add()
    await startTyped(t, 'steps', [addTwice, echo])

    assert.equal((await flow.wait()).state, 'done')
    const additions = parents.flatMap(({ id }) => [0, 1].map(n => `dóc/~${hash('sha256', id).slice(0, 16)}/part/${n}`))
    assert.deepEqual(await namesOf(flow), ['dóc/split/0', 'dóc/split/1', ...additions.sort()])
    const { name, workflow, result } = await queue.job(parents[0].id)
    assert.deepEqual([name, workflow, result], ['dóc/split/0', 'dóc', '"dóc"'])
  })

  test('begins a workflow with a qualified ID for any other job', async t => {
    const queue = openQueue(t, 'a:b%')
    await startTyped(t, queue.name, [addTwice, echo])
    const id = await split.add(queue, null)

    const flow = queue.workflow(await split.result(queue, id))
    assert.equal(flow.id, `a%3Ab%25:workers:${id}`)
    assert.deepEqual(await namesOf(flow), [`${flow.id}/part/0`, `${flow.id}/part/1`])
  })

  test('adds to the group of its job', async t => {
    const flow = await (await holdJob(t, 'groups', { group: 'crew' })).workflow()
    flow.step(part, 1)
    await flow.add()
    assert.equal((await flow.status()).group, 'crew')
  })

  test('passes on the tenant', async t => {
    const queue = openQueue(t, 'fair')
    await startTyped(t, 'fair', [addTwice, part.handle((_, job) => job.fields.tenant)], { fair: true })
    const id = await split.result(queue, await split.add(queue, null, { tenant: 'a' }))
    assert.equal(await part.result(queue, `${id}/part/1`), 'a')
  })

  test('fails the job at once if the workflow was cancelled', async t => {
    const queue = openQueue(t, 'cancelled')
    const flow = queue.workflow('w')
    flow.step(part, 1)
    await flow.add()
    await flow.cancel()
    const addStep = split.handle(() => flow.add())
    await startTyped(t, 'cancelled', [addStep])

    const { job } = await split.result(queue, await split.add(queue, null)).catch(error => error)
    assert.deepEqual([job.state, job.attempts], ['dead', 1])
    await assert.rejects(flow.add(), WorkflowCancelledError)
  })

  test('retries an outage, never guesses, and looks again after an error', async t => {
    const status = (...words) => [`*${words.length}`, ...words.flatMap(word => [`$${word.length}`, word])].join('\r\n')
    const replies = ['-LOADING wait', status('state', 'running'), status('state', 'unknown', 'name', 'n'), '-NOGROUP gone']
    const faults = replies.map(reply => ({ command: 'XQ.JOB', reply }))
    const job = await holdJob(t, 'lookups', { url: await startProxy(t, server, faults) })

    await assert.rejects(job.workflow(), error => error instanceof PermanentError && /needs Millrace 0.10/.test(error.message))
    await assert.rejects(job.workflow(), /no longer knows the job/)
    await assert.rejects(job.workflow(), /no longer knows the job/)
    assert.equal((await job.workflow()).id, `lookups:workers:${job.id}`)
  })

  test('names the permission that it lacks', async t => {
    const job = await holdJob(t, 'denied', { url: await login('denied', '+@all', '-xq.job') })
    await assert.rejects(job.workflow(), /needs \+xq\.job/)
  })
})

describe('the ID of the running job, as that of a workflow', concurrently, () => {
  test('keeps the steps of two queues apart', async t => {
    const target = openQueue(t, 'target')
    const fanOut = split.handle(async (data, job) => {
      const flow = target.workflow(job.id)
      const step = flow.step(part, data)
      await flow.add()
      return step.id
    })
    await startTyped(t, 'target', [echo])

    for (const name of ['left', 'right']) {
      await send('XADD', name, '1-1', 'type', 'split', 'data', `"${name}"`)
      await startTyped(t, name, [fanOut])
      const step = await split.result(openQueue(t, name), '1-1')
      assert.equal(await part.result(target, step), name)
      assert.equal(step, `${name}:workers:1-1/part/0`)
    }
  })

  test('is qualified only outside its queue and group', async t => {
    const [own, otherGroup] = [openQueue(t, 'own'), openQueue(t, 'own', { url, group: 'crew' })]
    const ids = split.handle((_, job) => [own.workflow(job.id).id, otherGroup.workflow(job.id).id, otherGroup.workflow('9-9').id])
    await startTyped(t, 'own', [ids])

    const id = await split.add(own, null)
    assert.deepEqual(await split.result(own, id), [id, `own:workers:${id}`, '9-9'])
    assert.equal(otherGroup.workflow(id).id, id)
  })

  test('is qualified in a program under millrace consume', async () => {
    const program = `console.log(new (require('millrace').Queue)('parts', { url: '${url}' }).workflow('1-1').id)`
    const env = { ...process.env, JOB_STREAM: 'jobs', JOB_GROUP: 'crew', JOB_ID: '1-1' }
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', program], { cwd: import.meta.dirname, env })
    assert.equal(stdout, 'jobs:crew:1-1\n')
  })
})
