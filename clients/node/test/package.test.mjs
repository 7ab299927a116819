// What the shared scenarios in integration/workers cannot express.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { describe, test } from 'node:test'
import { Queue, RetryAfter, UnknownOutcomeError, Worker } from 'millrace'
import { concurrently, openQueue, send, server, startWorker, url } from './fixtures.mjs'
import { startProxy, startServer } from './server.mjs'

const pending = async name => (await send('XPENDING', name, 'workers'))[0]
const scheduled = async name => (await send('XQ.SCHEDULED', name, '-', '+')).length

describe('Queue', concurrently, () => {
  test('retries add without a duplicate', async t => {
    const replies = ['-CLUSTERDOWN no leader', undefined, '-UNCERTAIN timed out', '-LOADING wait', undefined]
    const url = await startProxy(t, server, replies.map(reply => ({ command: 'XADD', reply })))
    const id = await openQueue(t, 'retried', { url }).add({ n: 1 })
    assert.deepEqual(await send('XRANGE', 'retried', '-', '+'), [[id, ['n', '1']]])
  })

  test('deduplicates by ID across producers, and never without one', async t => {
    const [a, b] = [openQueue(t, 'twice'), openQueue(t, 'twice')]
    assert.equal(await a.add({ n: 1 }, { id: 'x' }), await b.add({ n: 1 }, { id: 'x' }))
    await Promise.all([a.add({ n: 1 }), a.add({ n: 1 }), b.add({ n: 1 })])
    assert.equal(await send('XLEN', 'twice'), 4)
  })

  test('reports a refusal as such, unless an earlier attempt may have run', async t => {
    const full = { command: 'XADD', reply: '-FULL at the limit' }
    const url = await startProxy(t, server, [full, { command: 'XADD' }, full])
    const queue = openQueue(t, 'refused', { url })
    await assert.rejects(queue.add({ n: 1 }), { message: /^FULL/ })
    await assert.rejects(queue.add({ n: 2 }), UnknownOutcomeError)
  })

  test('reports an unknown outcome if the cluster is down after a lost reply', async t => {
    const faults = [{ command: 'XADD' }, { command: 'XADD', reply: '-CLUSTERDOWN no leader' }, { command: 'XADD', reply: '-OOM full' }]
    await assert.rejects(openQueue(t, 'down', { url: await startProxy(t, server, faults) }).add({ n: 1 }), UnknownOutcomeError)
    assert.equal(await send('XLEN', 'down'), 1)
  })

  test('adds a job with a delay of 0 at once, also on a server without DEDUP', async t => {
    const url = await startProxy(t, server, [{ command: 'DEDUP', reply: '-ERR syntax error' }])
    for (const queue of [openQueue(t, 'undelayed'), openQueue(t, 'undelayed-8', { url })]) {
      const id = await queue.add({ n: 1 }, { id: 'a', delay: 0 })
      assert.equal(await queue.add({ n: 1 }, { id: 'a', delay: -1 }), id)
      assert.equal(await send('XLEN', queue.name), 1)
    }
  })

  test('retries a delayed job with an ID after its due time', async t => {
    const due = () => send('XREAD', 'BLOCK', '0', 'STREAMS', 'overdue', '0')
    const url = await startProxy(t, server, [{ command: 'soon', meanwhile: due }])
    assert.equal(await openQueue(t, 'overdue', { url }).add({ n: 2 }, { id: 'soon', delay: 1 }), 'soon')
    assert.deepEqual([await send('XLEN', 'overdue'), await scheduled('overdue')], [1, 0])
  })

  test('without DEDUP, retries a delayed job before its due time, but not after', async t => {
    const due = () => send('XREAD', 'BLOCK', '0', 'STREAMS', 'delayed', '0')
    const url = await startProxy(t, server, [
      { command: 'DEDUP', reply: '-ERR syntax error' },
      { command: 'XQ.SCHEDULE' },
      { command: 'soon', meanwhile: due },
      { command: 'XQ.CANCEL' },
    ])
    const queue = openQueue(t, 'delayed', { url })
    assert.equal(await queue.add({ n: 1 }, { id: 'later', delay: 3_600_000 }), 'later')
    await assert.rejects(queue.add({ n: 2 }, { id: 'soon', delay: 1 }), UnknownOutcomeError)
    assert.deepEqual([await send('XLEN', 'delayed'), await scheduled('delayed')], [1, 1])
    await assert.rejects(queue.cancel('later'), UnknownOutcomeError)
    assert.equal(await queue.cancel('later'), false)
  })

  test('follows MOVED, and finishes its calls before it closes', async t => {
    const url = await startProxy(t, server, [
      { command: 'XADD', reply: '-MOVED 1 127.0.0.1:1' },
      { command: 'PROXY', reply: '+OK' },
    ])
    const queue = new Queue('moved', { url })
    await Promise.all([queue.add({ n: 1 }), queue.close()])
    assert.equal(await send('XLEN', 'moved'), 1)
    await assert.rejects(queue.add({ n: 2 }), /is closed/)
  })

  test('names a key that is not a stream', async t => {
    await send('SET', 'string', 'a')
    await assert.rejects(openQueue(t, 'string').add({ n: 1 }), { message: /^WRONGTYPE.*key "string"/ })
  })

  test('rejects invalid arguments', async t => {
    const queue = openQueue(t, 'invalid')
    const circular = []
    circular.push(circular)
    for (const [fields, options, message] of [
      [{}, {}, /at least one field/],
      [['a'], {}, /object of fields/],
      [{ f() {} }, {}, /field "f"/],
      ...[new Set([1]), new Map(), new ArrayBuffer(1), Promise.resolve(), new Error('a'), /a/, 1n, circular].map(
        inner => [{ v: [{ inner }] }, {}, /field "v"/],
      ),
      [{ v: Promise.resolve() }, {}, /field "v".*Promise/],
      [{ v: new Date(NaN) }, {}, /field "v"/],
      [{ n: 1 }, { timeout: 0 }, /timeout must be/],
      [{ n: 1 }, { every: 1000 }, /every needs an id/],
      [{ n: 1 }, { id: 'a', every: 60 }, /at least 1000/],
      [{ n: 1 }, { jobId: 'a' }, /no option "jobId"/],
      [{ n: 1 }, { id: '' }, /id must be/],
      [{ n: 1 }, { delay: NaN }, /delay must be/],
      [{ n: 1 }, { cron: '@daily' }, /cron needs an id/],
      [{ n: 1 }, { timeZone: 'UTC' }, /only to cron/],
      [{ n: 1 }, { id: 'a', cron: 'often' }, /^ERR/],
    ]) {
      await assert.rejects(queue.add(fields, options), { message })
    }
    assert.equal(await send('EXISTS', 'invalid'), 0)
  })
})

describe('Worker', concurrently, () => {
  test('rejects invalid options', () => {
    for (const [options, message] of [
      [{ concurrency: 0 }, /concurrency must be/],
      [{ concurrency: NaN }, /concurrency must be/],
      [{ timeout: '5s' }, /timeout must be/],
      [{ rate: 10 }, /rate must be/],
      [{ retention: { maxLength: 1 } }, /no option "maxLength"/],
      [{ url: 'redis://ann:100%secret@127.0.0.1:1' }, /^url must .*%25/],
      [{ group: '' }, /group must be/],
      [{ attempts: 3 }, /no option "attempts"/],
      [{ ackWait: '30s' }, /ackWait must be/],
      [{ ackWait: 30 }, /ackWait must be from 100 milliseconds/],
      [{ backoff: 1000 }, /backoff must be/],
      [{ deadLetter: 'dead' }, /maxAttempts must be/],
      [{ url: 'http://ann:secret@127.0.0.1' }, /^url must have the form (?!.*secret)/],
      [{ tls: {} }, /rediss:/],
      [{ sentinel: { addresses: ['127.0.0.1'] } }, /host:port/],
    ]) {
      assert.throws(() => new Worker('invalid', () => {}, { url, ...options }), { message })
    }
    assert.throws(() => new RetryAfter(-1), TypeError)
  })

  test('receives any fields', async t => {
    const bytes = Buffer.from([0xff, 0])
    await openQueue(t, 'odd').add({ s: 'é', n: 1.5, b: true, o: { a: [1] }, z: null, u: undefined, bytes: Uint8Array.from(bytes).buffer })
    await send('XADD', 'odd', '*', '__proto__', 'x', 'a', '1', 'a', '2', bytes, '')
    const { next } = startWorker(t, 'odd')
    const first = await next()
    assert.deepEqual(first.fields, { s: 'é', n: '1.5', b: 'true', o: '{"a":[1]}', z: 'null', bytes: '\ufffd\0' })
    assert.deepEqual(first.raw.at(-1)[1], bytes)
    const second = await next()
    assert.deepEqual(Object.entries(second.fields), [['__proto__', 'x'], ['a', '2'], ['\ufffd\0', '']])
    assert.equal(second.raw.length, 4)
  })

  test('stores a text for any thrown value', async t => {
    const thrown = [undefined, Object.create(null), new Error(''), 'x'.repeat(1e6)]
    const { next, worker } = startWorker(t, 'thrown', { maxAttempts: 1 }, job => { throw thrown[job.fields.n] })
    for (const n of thrown.keys()) {
      await send('XADD', 'thrown', '*', 'n', String(n))
      await next()
    }
    await worker.close()
    const texts = (await send('XRANGE', '{thrown}.dead', '-', '+')).map(([, fields]) => fields.at(-1))
    assert.deepEqual(texts.slice(0, 2), ['undefined', '[Object: null prototype] {}'])
    assert.match(texts[2], /^Error(\n +at .*)+$/)
    assert.match(texts[3], /^x{1000,2000}$/)
  })

  test('recovers the jobs of a lost reply in order, without using up attempts', async t => {
    const ids = [await send('XADD', 'lost', '*', 'n', '1'), await send('XADD', 'lost', '*', 'n', '2')]
    const url = await startProxy(t, server, [{ command: 'XREADGROUP' }, { command: 'XACK', reply: '-LOADING wait' }])
    const { next, worker } = startWorker(t, 'lost', { url, exclusive: true, ackWait: 600_000 })
    const jobs = [await next(), await next()]
    assert.deepEqual(jobs.map(job => [job.id, job.attempt]), ids.map(id => [id, 1]))
    await worker.close()
    assert.equal(await pending('lost'), 0)
  })

  test('does not fail a later delivery when it retries a failure', async t => {
    await send('XADD', 'again', '*', 'n', '1')
    const redelivered = new EventEmitter()
    const second = once(redelivered, 'job')
    const url = await startProxy(t, server, [{ command: 'XQ.NACK', meanwhile: () => second }])
    const { worker } = startWorker(t, 'again', { url, concurrency: 2, maxAttempts: 2 }, async job => {
      if (job.attempt === 1) {
        throw new RetryAfter(0)
      }
      redelivered.emit('job')
      await once(job.signal, 'abort')
    })
    await once(worker, 'error')
    await worker.close(300)
    assert.deepEqual([await pending('again'), await send('XLEN', '{again}.dead')], [0, 0])
  })

  test('signals its jobs and creates the group again if the stream is deleted', async t => {
    await send('XADD', 'deleted', '*', 'n', '1')
    const { next } = startWorker(t, 'deleted', { ackWait: 2000 }, job => once(job.signal, 'abort'))
    const first = await next()
    await send('DEL', 'deleted')
    await send('XADD', 'deleted', '*', 'n', '2')
    assert.equal((await next()).fields.n, '2')
    assert.ok(first.signal.aborted)
  })

  test('ends with an error that waiting cannot fix', async t => {
    await send('SET', 'text', 'a')
    await send('XADD', 'plain', '*', 'n', '1')
    await send('XGROUP', 'CREATE', 'plain', 'workers', '0')
    await send('XREADGROUP', 'GROUP', 'workers', 'other', 'STREAMS', 'plain', '>')
    for (const [name, options, message] of [
      ['text', {}, /^WRONGTYPE.*key "text"/],
      ['plain', {}, /set the option ackWait/],
      ['login', { url: `redis://nobody:wrong@${server.address}` }, /^WRONGPASS/],
    ]) {
      const { worker } = startWorker(t, name, options)
      await assert.rejects(worker.ready, { message })
      await assert.rejects(worker.closed, { message })
    }
  })

  test('leaves no group if its settings are rejected', async t => {
    await send('ACL', 'SETUSER', 'limited', 'on', '>secret', '~rejected*', '+@all', '-xgroup|destroy')
    const url = `redis://limited:secret@${server.address}`
    for (const [name, options, message] of [
      ['rejected1', { batch: 2 }, /^ERR BATCH needs ORDERBY$/],
      ['rejected2', { maxAttempts: 2, deadLetter: 'dlq' }, /^CROSSSLOT/],
      ['rejected3', { url, maxAttempts: 2 }, /^NOPERM/],
      ['rejected4', { url, batch: 2 }, /^ERR BATCH needs ORDERBY$/],
    ]) {
      await send('XADD', name, '*', 'n', '1')
      await assert.rejects(startWorker(t, name, options).worker.closed, { message })
      assert.equal((await send('XINFO', 'GROUPS', name)).length, 0, name)
    }
  })

  test('logs in as a user without a password, unless it has a certificate', async t => {
    const { url, tlsUrl, tls, send, stop } = await startServer() // the other tests need the default settings
    t.after(stop)
    await send('ACL', 'SETUSER', 'open', 'on', 'nopass', '~open', '+@all')
    await send('ACL', 'SETUSER', 'test', 'on', '~test', '+@all') // the certificate's name
    await send('CONFIG', 'SET', 'tls-auth-clients', 'optional', 'tls-auth-clients-user', 'CN')
    for (const [own, options] of [
      ['open', { url: url.replace('//', '//open@') }],
      ['open', { url: tlsUrl.replace('//', '//open@'), tls: { ca: tls.ca } }],
      ['test', { url: tlsUrl.replace('//', '//test@'), tls }],
      ['open', { url: tlsUrl.replace('//', '//open:any@'), tls }],
    ]) {
      await openQueue(t, own, options).add({ n: 1 })
      await assert.rejects(openQueue(t, 'other', options).add({ n: 1 }), /NOPERM/)
    }
  })

  test('does not retry a TLS rejection', async t => {
    const { tlsUrl: url, tls } = server
    for (const rejected of [{}, { ca: tls.ca }, { ...tls, key: 'no key' }]) {
      await assert.rejects(startWorker(t, 'tls', { url, tls: rejected }).worker.closed, /TLS failed/)
      await assert.rejects(openQueue(t, 'tls', { url, tls: rejected }).add({ n: 1 }), /TLS failed/)
    }
    await openQueue(t, 'tls', { url, tls }).add({ n: 1 })
    assert.equal(await send('XLEN', 'tls'), 1)
  })

  test('shortens the drain in a later close, and releases the cancelled job', async t => {
    await send('XADD', 'hurried', '*', 'n', '1')
    const { next, worker } = startWorker(t, 'hurried', { maxAttempts: 1 }, async job => {
      await once(job.signal, 'abort')
      throw job.signal.reason
    })
    await next()
    await Promise.all([worker.close(Infinity), worker.close(0)])
    assert.equal((await startWorker(t, 'hurried').next()).attempt, 1)
  })

  test('fails the process if nothing else sees its error', async () => {
    const program = `import { Worker } from 'millrace'
      new Worker('unseen', () => {}, { url: 'redis://nobody:wrong@${server.address}' })`
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { cwd: import.meta.dirname })
    const [errors, [code]] = await Promise.all([child.stderr.toArray(), once(child, 'exit')])
    assert.match(errors.join(''), /WRONGPASS/)
    assert.equal(code, 1)
  })

  test('closes before it is ready', async t => {
    const { worker } = startWorker(t, 'early')
    await Promise.all([worker.close(), worker.close(), worker.closed])
    await assert.rejects(worker.ready, /closed before it was ready/)
  })
})
