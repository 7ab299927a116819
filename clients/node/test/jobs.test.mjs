// Bulk adds, results, progress and errors.
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { execFile } from 'node:child_process'
import { getEventListeners, once } from 'node:events'
import { createRequire } from 'node:module'
import { describe, test } from 'node:test'
import { promisify } from 'node:util'
import { Worker as Thread } from 'node:worker_threads'
import { metrics, trace } from '@opentelemetry/api'
import { BasicTracerProvider } from '@opentelemetry/sdk-trace-base'
import * as millrace from 'millrace'
import { describeFailure } from '../dist/failure.js'
import { deferred } from '../dist/time.js'
import { concurrently, openQueue, send, server, startWorker, until, url } from './fixtures.mjs'
import { startProxy } from './server.mjs'

const { NoHistoryError, PermanentError, TimeoutError, UnknownOutcomeError } = millrace
const require = createRequire(import.meta.url)
const history = 3_600_000
const numbered = length => Array.from({ length }, (_, n) => ({ n: String(n) }))
const stored = async name => (await send('XRANGE', name, '-', '+')).map(([, [, n]]) => ({ n }))

describe('adding', concurrently, () => {
  test('an Error is stored with its own properties', async t => {
    await openQueue(t, 'errors').add({ error: Object.assign(new Error('declined'), { code: 'card', status: 402 }) })
    assert.deepEqual(await stored('errors'), [{ n: '{"code":"card","status":402}' }])
  })

  for (const [name, rights] of [['transactions', '+@all'], ['pipelines', '+xadd']]) {
    test(`addMany keeps the order through lost replies, with ${name}`, async t => {
      await send('ACL', 'SETUSER', name, 'on', '>secret', '~*', rights)
      const proxy = await startProxy(t, server, [{ command: 'XADD' }, { command: '\r\n1500\r\n' }])
      const queue = openQueue(t, name, { url: proxy.replace('//', `//${name}:secret@`) })
      assert.equal(await queue.addMany(numbered(2500)), 2500)
      assert.deepEqual(await stored(name), numbered(2500))
    })
  }

  test('addMany counts the jobs before an invalid one, and deduplicates a second run', async t => {
    const queue = openQueue(t, 'resumed')
    const id = fields => fields.n
    assert.equal(await queue.addMany([]), 0)
    await assert.rejects(queue.addMany([...numbered(3), { n: new Set() }, { n: 'x' }], { id }), { added: 3, uncertain: 0 })
    await queue.addMany(numbered(5), { id })
    assert.deepEqual(await stored('resumed'), numbered(5))
  })

  test('addMany closes an endless source when the stream is full', async t => {
    await send('XGROUP', 'CREATE', 'full', 'workers', '0', 'MKSTREAM')
    await send('XQ.SET', 'full', 'REFUSE', '150')
    const closed = deferred()
    function* endless() {
      try {
        for (let n = 0; ; n++) {
          yield { n }
        }
      } finally {
        closed.resolve()
      }
    }
    await assert.rejects(openQueue(t, 'full').addMany(endless()), { added: 150, uncertain: 0, message: /FULL/ })
    await closed.promise
  })

  test('addMany stores jobs, and fails, while its source is waiting', async t => {
    async function* slow() {
      yield { n: 1 }
      await until(t, () => send('XLEN', 'slow'))
      await send('SET', 'slow', 'text')
      yield { n: 2 }
      await deferred().promise
    }
    await assert.rejects(openQueue(t, 'slow').addMany(slow()), { added: 1, message: /WRONGTYPE/ })
  })

  test('add does not resend what the server has forgotten', async t => {
    await send('XGROUP', 'CREATE', 'narrow', 'workers', '0', 'MKSTREAM')
    await send('XCFGSET', 'narrow', 'IDMP-MAXSIZE', '2')
    const meanwhile = () => until(t, async () => await send('XLEN', 'narrow') === 5)
    const queue = openQueue(t, 'narrow', { url: await startProxy(t, server, [{ command: 'XADD', meanwhile }]) })
    const calls = await Promise.allSettled(numbered(5).map(fields => queue.add(fields)))
    assert.deepEqual(calls.map(call => call.reason instanceof UnknownOutcomeError), [true, true, true, false, false])
    assert.deepEqual(await stored('narrow'), numbered(5))
  })

  test('a new connection has the user and the database of the URL', async t => {
    await send('ACL', 'SETUSER', 'odd', 'on', '>p@:/%é', '~*', '+@all')
    const proxy = await startProxy(t, server, [{ command: 'XADD' }])
    const queue = openQueue(t, 'selected', { url: `${proxy.replace('//', `//odd:${encodeURIComponent('p@:/%é')}@`)}/3` })
    await queue.add({ n: 1 })
    assert.deepEqual([(await queue.counts()).waiting, await send('XLEN', 'selected')], [1, 0])
  })

  test('add sends nothing after its deadline', async t => {
    const queue = openQueue(t, 'late')
    await assert.rejects(queue.add({ n: 1 }, { timeout: 0.001 }), /timed out/)
    await queue.add({ n: 0 })
    assert.deepEqual(await stored('late'), numbered(1))
  })
})

describe('results', concurrently, () => {
  test('many waits share connections and one listener', async t => {
    await send('ACL', 'SETUSER', 'waiter', 'on', '>secret', '~*', '+@all')
    const queue = openQueue(t, 'many', { url: `redis://waiter:secret@${server.address}` })
    const { signal } = new AbortController()
    const ids = await Promise.all(numbered(100).map(fields => queue.add(fields)))
    const results = Promise.all(ids.map(id => queue.result(id, { signal })))
    assert.equal(getEventListeners(signal, 'abort').length, 1)
    assert.equal((await queue.counts()).waiting, 100)
    startWorker(t, 'many', { history, concurrency: 10 }, job => job.fields)
    assert.deepEqual((await results).map(text => JSON.parse(text)), numbered(100))
    assert.equal(getEventListeners(signal, 'abort').length, 0)
    assert.ok((await send('CLIENT', 'LIST')).match(/user=waiter/g).length <= 6)
    assert.deepEqual(await queue.counts(), { waiting: 0, running: 0, retrying: 0, parked: 0, scheduled: 0, dead: 0, done: 100 })
  })

  test('a raw result keeps its bytes', async t => {
    const [queue, bytes] = [openQueue(t, 'raw'), Buffer.from([0x61, 0xff])]
    startWorker(t, 'raw', { history }, job => job.fields.empty ? undefined : bytes)
    const id = await queue.add({ n: 1 })
    assert.deepEqual(await queue.result(id, { raw: true }), bytes)
    assert.equal(await queue.result(id), 'a\ufffd')
    assert.equal(await queue.result(await queue.add({ empty: 1 }), { raw: true }), null)
  })

  test('a wait ends with its timeout, its signal or the queue', async t => {
    const queue = openQueue(t, 'unserved')
    const id = await queue.add({ n: 1 })
    const closed = assert.rejects(queue.result(id, { timeout: 2 ** 32 }), /is closed/)
    await assert.rejects(queue.result(id, { timeout: 20 }), TimeoutError)
    await assert.rejects(queue.result(id, { signal: AbortSignal.timeout(1) }), DOMException)
    await Promise.all([queue.close(), closed])
  })

  test('any return value finishes the job in one attempt', async t => {
    const circular = []
    circular.push(circular)
    const dropped = 'ResultDroppedError'
    const rows = [[undefined, null], [0, '0'], ['', ''], [false, 'false'], [1n, '1'], [circular, dropped], ['x'.repeat(9000), dropped]]
    const queue = openQueue(t, 'returned')
    const ids = await Promise.all(numbered(rows.length).map(fields => queue.add(fields)))
    startWorker(t, 'returned', { history, historyBytes: 8000, maxAttempts: 1, concurrency: 9 }, job => rows[job.fields.n][0])
    assert.deepEqual(await Promise.all(ids.map(id => queue.result(id).catch(error => error.name))), rows.map(([, text]) => text))
  })

  test('a wait without a history fails while its job is unfinished', async t => {
    const queue = openQueue(t, 'forgetful')
    const running = await queue.add({ n: 1 })
    await startWorker(t, 'forgetful', {}, job => once(job.signal, 'abort')).next()
    for (const id of [running, await queue.add({ n: 2 }), await queue.add({ n: 3 }, { delay: history })]) {
      await assert.rejects(queue.result(id), NoHistoryError)
    }
  })

  test('a wait lets the first worker set the history', async t => {
    await send('XGROUP', 'CREATE', 'idle', 'workers', '0', 'MKSTREAM')
    await send('XQ.SET', 'idle', 'GROUP', 'workers', 'ACKWAIT', '60000')
    await send('ACL', 'SETUSER', 'early', 'on', '>secret', '~*', '+@all')
    const queue = openQueue(t, 'idle', { url: `redis://early:secret@${server.address}` })
    const result = queue.result(await queue.add({ n: 1 }))
    await until(t, async () => /flags=b.* user=early/.test(await send('CLIENT', 'LIST')))
    startWorker(t, 'idle', { history }, () => 'sent')
    assert.equal(await result, 'sent')
  })

  test('a status can have fields that the package does not know', async t => {
    const attempts = '*1\r\n*3\r\n:1700000000000\r\n$1\r\nw\r\n$4\r\nboom'
    const reply = `*4\r\n$5\r\nstate\r\n$8\r\nretrying\r\n$16\r\nearlier-attempts\r\n${attempts}`
    const queue = openQueue(t, 'attempts', { url: await startProxy(t, server, [{ command: 'XQ.JOB', reply }]) })
    assert.equal((await queue.job('1-0')).state, 'retrying')
  })

  test('the name of a schedule can look like an entry ID', async t => {
    await startWorker(t, 'monthly', { history }, () => 'sent').worker.ready
    const queue = openQueue(t, 'monthly', { url: await startProxy(t, server, [{ command: 'XQ.JOB' }]) })
    assert.equal(await queue.result(await queue.add({ n: 1 }, { id: '2030-11', delay: 50 })), 'sent')
    await queue.add({ n: 2 }, { id: '2030-12', delay: 2 ** 32 + 0.5 })
    assert.equal((await queue.job('2030-12')).state, 'scheduled')
    assert.equal(await queue.abort('2030-12'), true)
    await assert.rejects(queue.result('2030-12'), { name: 'JobUnknownError', message: /may have succeeded.* option history/ })
  })

  test('a wait follows a redrive', async t => {
    const queue = openQueue(t, 'redriven')
    const id = await queue.add({ n: 1 })
    startWorker(t, 'redriven', { history, maxAttempts: 1 }, job => job.id === id ? assert.fail('boom') : 'fixed')
    await assert.rejects(queue.result(id), { message: /is dead: boom$/ })
    await send('XDEL', 'redriven', id)
    await send('XQ.REDRIVE', '{redriven}.dead', 'redriven', 'workers', '-', '+')
    assert.equal(await queue.result(id), 'fixed')
  })

  test('the latest progress survives an outage, and stays in its attempt', async t => {
    const queue = openQueue(t, 'progress')
    const id = await queue.add({ n: 1 })
    const failure = deferred()
    const url = await startProxy(t, server, [{ command: 'PROGRESS', reply: '-LOADING wait' }])
    const { next } = startWorker(t, 'progress', { url, backoff: [1, 1] }, job => (
      job.attempt === 1 ? failure.promise : once(job.signal, 'abort')
    ))
    const first = await next()
    assert.throws(() => first.progress('é'.repeat(513)), RangeError)
    numbered(10_000).forEach(first.progress)
    await until(t, async () => (await queue.job(id)).progress === '{"n":"9999"}')
    failure.reject(new Error('boom'))
    const second = await next()
    second.progress('second')
    first.progress('stale')
    await until(t, async () => (await queue.job(id)).progress)
    assert.equal((await queue.job(id)).progress, 'second')
  })
})

describe('handlers', concurrently, () => {
  test('import and require return the same classes', () => {
    for (const [name, value] of Object.entries(require('millrace'))) {
      assert.equal(millrace[name], value, name)
    }
  })

  for (const [name, transfer] of [['thrown', 'throw'], ['posted', 'require("node:worker_threads").parentPort.postMessage']]) {
    test(`errors keep their meaning when ${name} in a thread`, async t => {
      const queue = openQueue(t, name)
      startWorker(t, name, { history, backoff: [1, 1] }, async job => {
        const program = `const m = require(${JSON.stringify(require.resolve('millrace'))}); ${transfer}(new m.${job.fields.error})`
        throw (await once(new Thread(program, { eval: true }), 'message'))[0]
      })
      const later = await queue.add({ error: 'RetryAfter(86_400_000, "busy")' })
      await assert.rejects(queue.result(await queue.add({ error: 'PermanentError("bad")' })), /is parked: bad/)
      await assert.rejects(queue.result(await queue.add({ error: 'WorkflowCancelledError("late")' })), /is parked: late/)
      assert.ok((await queue.job(later)).due > Date.now() + history)
    })
  }

  test('an error that only quotes PermanentError is retried', async t => {
    await openQueue(t, 'quoted').add({ n: 1 })
    const { next } = startWorker(t, 'quoted', { backoff: [1, 1] }, () => { throw new Error(new PermanentError().stack) })
    assert.deepEqual([(await next()).attempt, (await next()).attempt], [1, 2])
  })

  test('a long or circular error keeps its root cause', () => {
    const root = new Error('root cause')
    const error = numbered(20).reduce(cause => new Error('€'.repeat(5000), { cause }), root)
    root.cause = error
    assert.match(describeFailure(error), /^€[^\ufffd]*Caused by: Error: root cause/)
    assert.ok(Buffer.byteLength(describeFailure(error)) <= 4096)
    assert.match(describeFailure(new AggregateError([new TypeError('inner')], 'outer')), /^outer\nCaused by: TypeError: inner\n/)
    assert.match(describeFailure(Object.defineProperty(new Error(), 'message', { get: assert.fail })), /cannot be read/)
  })

  test('the causes of an error precede its stack', () => {
    const error = new Error('fetch failed', { cause: new TypeError('refused', { cause: 'root' }) })
    const order = /^fetch failed\nCaused by: TypeError: refused\nCaused by: root(\n +at .*)+\nStack of cause 1:(\n +at .*)+$/
    assert.match(describeFailure(error), order)
  })

  for (const [name, handler] of [
    ['a generator', function* () { yield }],
    ['an async generator', async function* () { yield }],
  ]) {
    test(`${name} fails its job, in both kinds of workers`, async t => {
      const [plain, typed] = [openQueue(t, `plain ${name}`), openQueue(t, `typed ${name}`)]
      const mail = new millrace.JobType('mail', { maxAttempts: 1 })
      startWorker(t, plain.name, { history, maxAttempts: 1 }, handler)
      const worker = new millrace.TypedWorker(typed.name, [mail.handle(handler)], { url }).on('failed', () => {})
      t.after(() => worker.close(0))

      for (const queue of [plain, typed]) {
        await assert.rejects(queue.result(await mail.add(queue, 1)), /is dead: the handler is a generator/)
      }
    })
  }

  test('an async listener that throws is logged', async t => {
    const log = t.mock.method(console, 'error', () => {})
    await openQueue(t, 'listener').add({ n: 1 })
    startWorker(t, 'listener', { maxAttempts: 1 }, () => assert.fail()).worker.on('failed', async () => assert.fail())
    await until(t, () => log.mock.callCount() > 0)
  })

  test('the context of a job does not reach the next', async t => {
    const storage = new AsyncLocalStorage()
    const seen = []
    await openQueue(t, 'context').addMany(numbered(4))
    startWorker(t, 'context', { concurrency: 2 }, job => {
      seen.push(storage.getStore())
      storage.enterWith(job.id)
    })
    await until(t, () => seen.length === 4)
    assert.deepEqual(seen.filter(Boolean), [])
  })

  test('options set the rules and the retention', async t => {
    const retention = { maxLen: 0, maxBytes: 9000, refuse: 7, refuseBytes: 8000, uniqueBy: 'doc' }
    const rules = { fairBy: 'tenant', keyLimit: 2, maxInFlight: 3, keyRate: [4, 500], expire: history, consumerIdle: 70_000 }
    await openQueue(t, 'rules').add({ n: 1 })
    await startWorker(t, 'rules', { ...rules, retention, maxAttempts: 2 }).next()
    const info = String(await send('XQ.INFO', 'rules'))
    for (const setting of Object.entries({ ...rules, ...retention })) {
      assert.match(info, new RegExp(String(setting), 'i'))
    }
  })

  test('uniqueBy alone keeps the retention', async t => {
    await send('XQ.SET', 'capped', 'MAXLEN', '1000')
    await openQueue(t, 'capped').add({ n: 1 })
    await startWorker(t, 'capped', { retention: { uniqueBy: 'doc' } }).next()
    assert.match(String(await send('XQ.INFO', 'capped')), /MAXLEN,1000,UNIQUEBY,doc/)
  })

  test('retention deletes no keys of a compacted stream', async t => {
    const warn = t.mock.method(console, 'warn', () => {})
    for (const [i, [stored, retention, want, skipped]] of [
      ['', { maxAge: 1, maxLen: 0, maxBytes: 1, refuse: 9 }, 'ACKED REFUSE 9', 'maxLen, maxAge, maxBytes'],
      ['MAXLEN 5 MAXAGE 7000', { maxLen: 4, maxAge: 8000 }, 'MAXLEN 5 MAXAGE 8000 ACKED', 'maxLen'],
      ['MAXLEN 5', { maxLen: 5 }, 'MAXLEN 5 ACKED'],
    ].entries()) {
      const name = `compacted-${i}`
      await send('XQ.SET', name, ...`COMPACTBY sku ${stored}`.trim().split(' '))
      await startWorker(t, name, { retention }).worker.ready
      assert.equal((await send('XQ.INFO', name))[9].join(' ').split(' COMPACTBY')[0], want)
      const warning = warn.mock.calls.map(call => call.arguments[0]).find(text => text.includes(name))
      assert.equal(warning?.match(/skips (.*), which/)[1], skipped)
    }
  })

  test('a job continues the trace of its producer, unless it recurs', async t => {
    const spans = []
    trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [{ onStart() {}, onEnd: span => spans.push(span) }] }))
    const measured = {}
    const labels = new Set()
    const createHistogram = (name, { advice }) => ({
      record(_, attributes) {
        measured[name] = { ...advice, ...attributes }
        labels.add(`${attributes['messaging.job.type']} ${attributes['error.type']}`)
      },
    })
    metrics.setGlobalMeterProvider({ getMeter: () => ({ createHistogram }) })
    const queue = openQueue(t, 'traced', { url, telemetry: true })
    await queue.addMany([{ n: 1, traceparent: 'old' }])
    const { next } = startWorker(t, 'traced', { telemetry: true })
    assert.equal((await next()).raw.length, 2)
    await until(t, () => spans.length === 2)
    const { spanId } = spans[0].spanContext()
    assert.deepEqual(spans.map(span => span.name), ['send traced', 'process traced'])
    assert.deepEqual([spans[1].parentSpanContext.spanId, spans[1].links[0].context.spanId], [spanId, spanId])
    const duration = measured['messaging.process.duration']
    assert.deepEqual([duration.explicitBucketBoundaries[0], duration.explicitBucketBoundaries.at(-1)], [0.005, 10])
    assert.deepEqual([duration['messaging.system'], duration['messaging.operation.name']], ['millrace', 'process'])
    assert.equal(duration['messaging.consumer.group.name'], 'workers')
    await queue.add({ n: 2 }, { id: 'hourly', every: history, delay: 0 })
    assert.deepEqual((await next()).fields, { n: '2' })

    const typed = openQueue(t, 'traced-types', { url, telemetry: true })
    const mail = new millrace.JobType('mail')
    await send('XADD', typed.name, '*', 'type', 'newer', 'data', '1')
    await mail.add(typed, 1)
    const older = await startProxy(t, server, [{ command: 'TYPES', reply: '-ERR syntax error' }])
    const worker = new millrace.TypedWorker(typed.name, [mail.handle(() => {})], { url: older, concurrency: 1, telemetry: true })
    t.after(() => worker.close())
    worker.on('error', () => {})
    const types = () => spans.filter(span => span.name.endsWith(typed.name)).map(span => span.attributes['messaging.job.type'])
    await until(t, () => types().length >= 3)
    assert.deepEqual(types().slice(0, 3), ['mail', undefined, 'mail'])
    assert.equal(measured['messaging.client.operation.duration']['messaging.job.type'], 'mail')
    assert.deepEqual([...labels].sort(), ['mail undefined', 'undefined blameless', 'undefined undefined'])
  })

  test('the process exits after close, without a warning', async () => {
    const program = `import { Queue, Worker } from 'millrace'
      const worker = new Worker('exit', job => job.progress(1), { url: '${url}', concurrency: 20, timeout: 1e9, history: 1e9 })
      const queue = new Queue('exit', { url: '${url}' })
      const ids = await Promise.all(Array.from({ length: 20 }, (_, n) => queue.add({ n }, { timeout: 1e10 })))
      await Promise.all(ids.map(id => queue.result(id, { timeout: 1e9 })))
      await Promise.all([worker.close(), queue.close()])`
    const { stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { cwd: import.meta.dirname })
    assert.doesNotMatch(stderr, /Warning/)
  })
})
