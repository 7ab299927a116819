// Typed jobs. The shared scenarios in integration/workers run them with the other languages.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import {
  addTypedJob, encodeResult, JobFailedError, parseTypedJob, PermanentError, Queue, ResultDroppedError, typedResult,
} from 'millrace'
import { concurrently, openQueue, send, server, startWorker, until, url } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const history = 3_600_000
const stored = async name => (await send('XRANGE', name, '-', '+')).map(([, fields]) => fields)
const settings = async name => (await send('XQ.INFO', name))[9].join(' ')
const parse = fields => parseTypedJob({ id: '1-0', fields })

/** Runs commands in which `$` stands for the queue's name. */
async function setUp(name, commands) {
  for (const command of commands) {
    await send(...command.replace('$', name).split(' '))
  }
}

const GROUP = 'XGROUP CREATE $ workers 0 MKSTREAM'
const CONSUMER = 'XGROUP CREATECONSUMER $ workers w1'
const rules = words => `XQ.SET $ GROUP workers ACKWAIT 60000 ${words}`

describe('the format', concurrently, () => {
  test('has only the given fields', async t => {
    const queue = openQueue(t, 'format')
    await addTypedJob(queue, 'mail', 'text', { id: 'a' })
    await addTypedJob(queue, 'mail', null, { key: 'k', unique: 'u v' })
    await addTypedJob(queue, 'mail', { n: [2n ** 64n] }, { priority: 0 })
    await addTypedJob(queue, 'mail', 1, { tenant: 'a', unique: 'u' })
    assert.deepEqual(await stored('format'), [
      ['type', 'mail', 'data', '"text"'],
      ['type', 'mail', 'data', 'null', 'key', 'k', 'unique', 'mail u v'],
      ['type', 'mail', 'data', '{"n":[18446744073709551616]}', 'priority', '0'],
      ['type', 'mail', 'data', '1', 'unique', 'mail u', 'tenant', 'a'],
    ])
  })

  test('rejects invalid arguments before it changes the queue', async t => {
    const queue = openQueue(t, 'invalid')
    for (const type of ['', 'a b', 'a\n', 'a\u00a0', 'a\u0085', 'a\x7f', 1]) {
      await assert.rejects(addTypedJob(queue, type, 1), /the type must be/)
    }
    for (const data of [undefined, NaN, [Infinity], { at: new Date(NaN) }, { set: new Set() }, () => {}]) {
      await assert.rejects(addTypedJob(queue, 'mail', data, { unique: 'u' }), /the data must be a JSON value/)
    }
    for (const [options, message] of [
      [{ key: '' }, /key must be/],
      [{ unique: '' }, /unique must be/],
      [{ priority: 256 }, /priority must be/],
      [{ priority: -1 }, /priority must be/],
      [{ priority: 1.5 }, /priority must be/],
      [{ key: 'k', priority: 0 }, /both key and priority/],
      [{ tenant: '' }, /tenant must be/],
      [{ tenant: 'a', key: 'k' }, /both tenant and key/],
      [{ tenant: 'a', priority: 0 }, /both tenant and priority/],
      [{ unique: 'u', delay: 1 }, /unique cannot have a delay/],
      [{ uniqe: 'u' }, /has no option "uniqe"/],
    ]) {
      await assert.rejects(addTypedJob(queue, 'mail', 1, options), message)
    }
    assert.equal(await send('EXISTS', 'invalid'), 0)
  })

  test('has bytes as base64, at any depth', async t => {
    const bytes = Buffer.from([0, 251, 255])
    const data = [bytes, { view: new Uint8Array([7, ...bytes]).subarray(1) }, new Uint8Array(bytes).buffer]
    await addTypedJob(openQueue(t, 'bytes'), 'mail', data)
    assert.deepEqual(await stored('bytes'), [['type', 'mail', 'data', '["APv/",{"view":"APv/"},"APv/"]']])
    assert.equal(encodeResult(bytes), '"APv/"')
  })

  test('is parsed with exact integers', () => {
    const data = '[9007199254740991, -9007199254740993, 1e300, 0.12345678901234567, "\\\\", "\\" 9007199254740993"]'
    assert.deepEqual(parse({ type: 'mail', data, key: 'k', priority: '0' }), {
      type: 'mail',
      data: [9007199254740991, -9007199254740993n, 1e300, 0.12345678901234566, '\\', '" 9007199254740993'],
      key: 'k',
      priority: 0,
    })
  })

  test('is parsed with its tenant', () => {
    assert.equal(parse({ type: 'mail', data: '1', tenant: 'a' }).tenant, 'a')
  })

  test('is required of a parsed job', () => {
    for (const fields of [
      { data: '1' },
      { type: 'a b', data: '1' },
      { type: 'mail' },
      { type: 'mail', data: 'text' },
      { type: 'mail', data: '{12345678901234567890:1}' },
      { type: 'mail', data: '1', priority: '256' },
    ]) {
      assert.throws(() => parse(fields), PermanentError, JSON.stringify(fields))
    }
  })
})

describe('addTypedJob', concurrently, () => {
  for (const [name, commands, options, message] of [
    ['key-prioritized', [GROUP, rules('PRIORITYBY priority')], { key: 'k' }, /needs ORDERBY key, but has PRIORITYBY priority/],
    ['key-other-order', [GROUP, rules('ORDERBY customer')], { key: 'k' }, /but has ORDERBY customer/],
    ['key-unsorted', [GROUP, CONSUMER], { key: 'k' }, /but has no order/],
    ['key-keyless-topic', ['XQ.TOPIC $ SHARDS 2'], { key: 'k' }, /has no KEY/],
    ['key-topic-by-type', ['XQ.TOPIC $ SHARDS 2 KEY type'], { key: 'k' }, /has the KEY type/],
    ['priority-ordered', [GROUP, rules('ORDERBY key')], { priority: 1 }, /needs PRIORITYBY priority/],
    ['priority-fair', [GROUP, rules('FAIRBY priority')], { priority: 1 }, /but has FAIRBY priority/],
    ['key-fair', [GROUP, rules('FAIRBY tenant')], { key: 'k' }, /needs ORDERBY key, but has FAIRBY tenant/],
    ['tenant-ordered', [GROUP, rules('ORDERBY key')], { tenant: 'a' }, /needs FAIRBY tenant, but has ORDERBY key/],
    ['tenant-unsorted', [GROUP, CONSUMER], { tenant: 'a' }, /but has no order/],
    ['tenant-topic-by-key', ['XQ.TOPIC $ SHARDS 2 KEY key'], { tenant: 'a' }, /use a topic with the KEY tenant/],
    ['unique-topic', ['XQ.TOPIC $ SHARDS 2 KEY unique'], { unique: 'u' }, /sharded topic/],
    ['unique-other-field', ['XQ.SET $ MAXLEN 5 ACKED UNIQUEBY doc'], { unique: 'u' }, /has UNIQUEBY doc/],
    ['unique-compacted', ['XQ.SET $ COMPACTBY unique'], { unique: 'u' }, /has COMPACTBY unique/],
    ['unique-filtered', [GROUP, rules('FILTER type mail FILTER unique *')], { unique: 'u' }, /filters on the field type/],
  ]) {
    test(`rejects ${name}`, async t => {
      await setUp(name, commands)
      const before = await settings(name)
      await assert.rejects(addTypedJob(openQueue(t, name), 'mail', 1, options), message)
      assert.deepEqual(await stored(name), [])
      assert.equal(await settings(name), before)
    })
  }

  test('accepts a key before a worker has set up the group', async t => {
    await setUp('early', [GROUP])
    await addTypedJob(openQueue(t, 'early'), 'mail', 1, { key: 'k' })
    assert.equal(await send('XLEN', 'early'), 1)
  })

  for (const [name, rights, extra] of [
    ['all-rights', ['+@all'], ['customer', 'k']],
    ['only-layout', ['+xadd', '+xq.layout'], ['customer', 'k']],
    ['only-xadd', ['+xadd'], []],
  ]) {
    test(`fills the KEY of a topic if it can read it, with ${name}`, async t => {
      await setUp(name, ['XQ.TOPIC $ SHARDS 2 KEY customer', GROUP, rules('ORDERBY customer')])
      await send('ACL', 'SETUSER', name, 'on', '>secret', '~*', ...rights)
      await addTypedJob(openQueue(t, name, { url: url.replace('//', `//${name}:secret@`) }), 'mail', 1, { key: 'k' })
      assert.deepEqual(await stored(name), [['type', 'mail', 'data', '1', 'key', 'k', ...extra]])
    })
  }

  test('keeps the order of concurrent calls', async t => {
    const queue = openQueue(t, 'concurrent')
    const numbers = Array.from({ length: 50 }, (_, n) => String(n))
    await Promise.all(numbers.map(n => addTypedJob(queue, 'mail', Number(n), { key: 'k', unique: n % 2 ? undefined : n })))
    assert.deepEqual((await stored('concurrent')).map(fields => fields[3]), numbers)
  })

  for (const [name, commands, length] of [['raced', [], 1], ['raced-with-job', ['XADD $ * type mail data 1'], 2]]) {
    test(`keeps the settings and jobs of a stream that is created meanwhile: ${name}`, async t => {
      await setUp(name, [GROUP, 'XQ.SET $ MAXLEN 7 ACKED', ...commands])
      const missing = ['XQ.INFO', 'XQ.ALTER'].map(command => ({ command, reply: '-ERR no such key' }))
      const queue = openQueue(t, name, { url: await startProxy(t, server, missing) })
      await addTypedJob(queue, 'mail', 1, { unique: 'u' })
      assert.equal(await settings(name), 'MAXLEN 7 ACKED UNIQUEBY unique')
      assert.equal(await send('XLEN', name), length)
    })
  }

  test('sets UNIQUEBY again after the stream is deleted', async t => {
    const queue = openQueue(t, 'deleted')
    const add = () => addTypedJob(queue, 'mail', 1, { unique: 'u' })
    await add()
    await send('DEL', 'deleted')
    await until(t, async () => await add() === await add())
    assert.equal(await settings('deleted'), 'UNIQUEBY unique')
  })

  test('accepts unique for a recurring job', async t => {
    const options = { unique: 'u', id: 'hourly', every: history, delay: history }
    assert.equal(await addTypedJob(openQueue(t, 'recurring'), 'mail', 1, options), 'hourly')
    assert.equal(await settings('recurring'), 'UNIQUEBY unique')
  })

  test('runs a delayed job once if it is added again after it is done', async t => {
    const queue = openQueue(t, 'repeated')
    startWorker(t, 'repeated', { history }, () => encodeResult('charged'))
    await typedResult(queue, await addTypedJob(queue, 'charge', 0))
    await typedResult(queue, await addTypedJob(queue, 'charge', 1, { id: 'order-7', delay: 1 }))
    await addTypedJob(queue, 'charge', 1, { id: 'order-7', delay: history })
    assert.equal((await queue.counts()).scheduled, 0)
    await queue.add({ type: 'charge', data: 1 }, { id: 'order-7', delay: history })
    assert.equal((await queue.counts()).scheduled, 0)
    await send('XCFGSET', 'repeated', 'IDMP-DURATION', '99') // ends the window
    await addTypedJob(queue, 'charge', 1, { id: 'order-7', delay: history })
    assert.equal((await queue.counts()).scheduled, 0)
    await queue.add({ type: 'charge', data: 1 }, { id: 'order-7', delay: history }) // add itself does not consult the history
    assert.equal((await queue.counts()).scheduled, 1)
  })

  test('calls the add of a subclass, until the queue is closed', async () => {
    class Tagged extends Queue {
      add(fields, options) {
        return super.add({ ...fields, tenant: 'a' }, options)
      }
    }
    const queue = new Tagged('subclass', { url })
    await addTypedJob(queue, 'mail', 1, { unique: 'u' })
    await queue.close()
    await assert.rejects(addTypedJob(queue, 'mail', 1, { key: 'k' }), /is closed/)
    assert.deepEqual(await stored('subclass'), [['type', 'mail', 'data', '1', 'unique', 'mail u', 'tenant', 'a']])
  })
})

describe('a group without an order', concurrently, () => {
  test('keeps a job with a key although the handler catches the error', async t => {
    const queue = openQueue(t, 'caught')
    const id = await addTypedJob(queue, 'mail', 1, { key: 'a' })
    const { worker } = startWorker(t, 'caught', {}, job => assert.throws(() => parseTypedJob({ ...job })))
    await assert.rejects(worker.closed, /would ignore the key of job .*: set the option orderBy to "key"/)
    assert.equal((await queue.job(id)).state, 'waiting')
  })

  for (const [name, options, handler] of [
    ['plain', {}, () => 'sent'],
    ['exclusive', { exclusive: true }, job => parseTypedJob(job).data],
  ]) {
    test(`runs a job with a key in a worker that is ${name}`, async t => {
      const queue = openQueue(t, `unordered-${name}`)
      const id = await addTypedJob(queue, 'mail', 'sent', { key: 'a' })
      startWorker(t, queue.name, { history, ...options }, handler)
      assert.equal(await queue.result(id), 'sent')
    })
  }
})

describe('typedResult', concurrently, () => {
  test('distinguishes null from results that are dropped or invalid', async t => {
    const handlers = {
      none: () => encodeResult(undefined),
      empty: () => encodeResult(''),
      large: () => encodeResult('x'.repeat(70_000)),
      invalid: () => encodeResult(NaN),
      plain: () => 'text',
    }
    const queue = openQueue(t, 'results')
    startWorker(t, 'results', { history }, job => handlers[parseTypedJob(job).type]())
    const resultOf = async type => typedResult(queue, await addTypedJob(queue, type, null))
    assert.equal(await resultOf('none'), null)
    assert.equal(await resultOf('empty'), '')
    await assert.rejects(resultOf('large'), ResultDroppedError)
    await assert.rejects(resultOf('invalid'), ResultDroppedError)
    await assert.rejects(resultOf('plain'), /must use encodeResult/)
  })

  test('notices the dropped result of a redriven job', async t => {
    const queue = openQueue(t, 'redriven')
    const id = await addTypedJob(queue, 'mail', 1)
    startWorker(t, 'redriven', { history, maxAttempts: 1 }, job => job.id === id ? assert.fail() : encodeResult(NaN))
    await assert.rejects(typedResult(queue, id), JobFailedError)
    await send('XDEL', 'redriven', id)
    await send('XQ.REDRIVE', '{redriven}.dead', 'redriven', 'workers', '-', '+')
    await assert.rejects(typedResult(queue, id), ResultDroppedError)
  })
})
