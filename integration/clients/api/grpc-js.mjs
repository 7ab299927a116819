// Each call of the API by @grpc/grpc-js. Arguments: the directory of the .proto files, the address of a node without entries
// that has a user ann, whose password is secret and who may use the stream hers.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import test from 'node:test'
import grpc from '@grpc/grpc-js'
import loader from '@grpc/proto-loader'
import { hostile } from './hostile.mjs'
import { failureIn, files, load } from './proto.mjs'

const [, , directory, address] = process.argv
const definition = await loader.load(files, { includeDirs: [directory], longs: Number, defaults: true })
const { Streams, Groups, Messages, Nodes } = grpc.loadPackageDefinition(definition).millrace.v1
const messages = await load(directory)

// connect returns a client whose calls with one answer are promises.
function connect(Service) {
  const client = new Service(address, grpc.credentials.createInsecure())
  test.after(() => client.close())
  for (const [name, method] of Object.entries(Service.service)) {
    if (method.requestStream || method.responseStream) continue
    const call = client[name].bind(client)
    client[name] = (request, metadata = new grpc.Metadata()) =>
      new Promise((resolve, reject) => call(request, metadata, (err, answer) => (err ? reject(err) : resolve(answer))))
  }
  return client
}

const streams = connect(Streams)
const groups = connect(Groups)
const field = (name, value) => ({ name, value: Buffer.from(value) })
const idsOf = (entries) => entries.map((entry) => entry.id)

// next returns the next answer of a call.
async function next(call) {
  const [answer] = await once(call, 'data')
  return answer
}

// cancel ends a call, which then fails with that reason.
async function cancel(call) {
  const ended = once(call, 'error')
  call.cancel()
  const [err] = await ended
  assert.equal(err.code, grpc.status.CANCELLED)
}

test('streams are written, read and deleted', async () => {
  const stream = 'orders'
  const { id } = await streams.Append({ stream, fields: [field('item', 'book'), field('item', 'pen')] })
  const { ids } = await streams.AppendBatch({ stream, entries: [{ fields: [field('n', '1')] }, { fields: [field('n', '2')] }] })
  const { entries, next } = await streams.Read({ stream, count: 2 })
  assert.deepEqual(idsOf(entries), [id, ids[0]])
  assert.deepEqual(entries[0].fields.map((f) => [f.name, f.value.toString()]), [['item', 'book'], ['item', 'pen']])
  assert.deepEqual(idsOf((await streams.Read({ stream, from: next })).entries), [ids[1]])
  const info = await streams.Info({ stream })
  assert.deepEqual([info.length, info.firstId, info.lastId], [3, id, ids[1]])
  assert.equal((await streams.DeleteEntries({ stream, ids: [id] })).deleted, 1)
  assert.equal((await streams.Trim({ stream, maxLength: 1 })).deleted, 1)
  assert.deepEqual((await streams.List({ pattern: 'ord*' })).streams, [{ stream, length: 1, groups: 0 }])
  assert.equal((await streams.Delete({ stream })).deleted, true)
})

test('entries are added without waiting, and one that fails stops no other', async () => {
  const call = streams.AppendStream()
  const answers = call.toArray()
  for (const key of ['1', '1', '2']) call.write({ stream: 'many', producer: 'p', idempotencyKey: key, fields: [field('n', key)] })
  call.write({ stream: 'many' })
  call.end()
  const [first, again, second, bad] = await answers
  assert.equal(first.id, again.id)
  assert.notEqual(first.id, second.id)
  assert.equal(bad.failure.code, 'INVALID_ARGUMENT')
  assert.equal((await streams.Info({ stream: 'many' })).length, 2)
})

test('a follower gets what is there and what comes', async () => {
  const stream = 'followed'
  const { id } = await streams.Append({ stream, fields: [field('n', '1')] })
  const call = streams.Follow({ stream })
  assert.deepEqual(idsOf((await next(call)).entries), [id])
  const coming = next(call)
  const { id: second } = await streams.Append({ stream, fields: [field('n', '2')] })
  assert.deepEqual(idsOf((await coming).entries), [second])
  await cancel(call)
})

test('hostile values come back as they were', async () => {
  const call = streams.Follow({ stream: 'hostile' })
  assert.deepEqual((await next(call)).entries, [])
  for (const [name, value] of Object.entries(hostile)) {
    const coming = next(call)
    await streams.Append({ stream: 'hostile', fields: [{ name, value }, { rawName: Buffer.from([0xff]), value }] })
    const [plain, raw] = (await coming).entries[0].fields
    assert.equal(plain.name, name)
    assert.deepEqual(raw.rawName, Buffer.from([0xff]))
    assert.ok(plain.value.equals(value) && raw.value.equals(value), name)
  }
  await cancel(call)
})

test('a consumer gets more as it acknowledges, and leaves the rest to others', async () => {
  const [stream, group] = ['jobs', 'crew']
  await groups.Create({ stream, group })
  const { ids } = await streams.AppendBatch({ stream, entries: ['1', '2', '3'].map((n) => ({ fields: [field('n', n)] })) })
  const call = groups.Consume()
  call.write({ stream, group, consumer: 'ann', maxPending: 1 })
  for (const id of ids.slice(0, 2)) {
    let answer = await next(call)
    while (answer.deliveries.length === 0) answer = await next(call) // an answer may only have acknowledgements
    assert.deepEqual(idsOf(answer.deliveries), [id])
    if (id === ids[0]) call.write({ acknowledge: [id] })
  }
  await cancel(call)
  // The server learns of the end a moment later. Until then the entry is ann's, and bob would get the next one.
  const annHolds = async () => (await groups.Pending({ stream, group })).entries.some((e) => e.consumer === 'ann')
  while (await annHolds()) await new Promise((resolve) => setTimeout(resolve, 10))
  const { deliveries } = await groups.Read({ stream, group, consumer: 'bob', waitMs: 10_000, count: 1 })
  assert.deepEqual(idsOf(deliveries), [ids[1]])
})

test('groups are read, and looked at', async () => {
  const [stream, group, consumer] = ['calls', 'crew', 'ann']
  await groups.Create({ stream, group })
  const { ids } = await streams.AppendBatch({ stream, entries: ['1', '2'].map((n) => ({ fields: [field('n', n)] })) })
  assert.deepEqual(idsOf((await groups.Read({ stream, group, consumer })).deliveries), ids)
  assert.equal((await groups.Acknowledge({ stream, group, ids: ids.slice(0, 1) })).acknowledged, 1)
  assert.deepEqual((await groups.Extend({ stream, group, consumer, ids })).lost, ids.slice(0, 1))
  assert.deepEqual(idsOf((await groups.Pending({ stream, group })).entries), ids.slice(1))
  assert.equal((await groups.Release({ stream, group, consumer, ids: ids.slice(1) })).released, 1)
  await groups.SetPosition({ stream, group })
  assert.equal((await groups.Info({ stream, group })).lag, 2)
  assert.deepEqual((await groups.List({ stream })).groups.map((g) => g.group), [group])
  assert.equal((await groups.Delete({ stream, group })).deleted, true)
})

test('messages reach those who are subscribed', async () => {
  const channels = connect(Messages)
  const call = channels.Subscribe({ patterns: ['news.*'] })
  await next(call)
  const coming = next(call)
  assert.equal((await channels.Publish({ channel: 'news.de', data: hostile['no UTF-8'] })).receivers, 1)
  const message = await coming
  assert.deepEqual([message.channel, message.pattern], ['news.de', 'news.*'])
  assert.ok(message.data.equals(hostile['no UTF-8']))
  await cancel(call)
})

test('nodes tell how they are', async () => {
  const nodes = connect(Nodes)
  assert.deepEqual((await nodes.List({})).nodes.map((n) => n.state), ['up'])
  assert.deepEqual(await nodes.Health({}), { reasons: [], warnings: [], ready: true })
})

test('an error has a code, a text and the word of Redis', async () => {
  const err = await groups.Info({ stream: 'none', group: '<b>\n\u2028ü' }).catch((err) => err)
  assert.equal(err.code, grpc.status.NOT_FOUND)
  const failure = failureIn(messages, err.metadata.get('grpc-status-details-bin')[0])
  assert.deepEqual([failure.code, failure.message], ['NOT_FOUND', err.details])
  const twice = async () => { for (const _ of [1, 2]) await groups.Create({ stream: 'twice', group: 'g' }) }
  const busy = await twice().catch((err) => err)
  assert.equal(busy.code, grpc.status.ALREADY_EXISTS)
  assert.equal(failureIn(messages, busy.metadata.get('grpc-status-details-bin')[0]).redis, 'BUSYGROUP')
})

test('a login is in the metadata of a call', async () => {
  const login = (text) => {
    const metadata = new grpc.Metadata()
    metadata.set('authorization', `Basic ${Buffer.from(text).toString('base64')}`)
    return metadata
  }
  const add = (stream, user) => streams.Append({ stream, fields: [field('n', '1')] }, login(user)).then(() => 0, (err) => err.code)
  assert.equal(await add('hers', 'ann:secret'), grpc.status.OK)
  assert.equal(await add('others', 'ann:secret'), grpc.status.PERMISSION_DENIED)
  assert.equal(await add('hers', 'ann:wrong'), grpc.status.UNAUTHENTICATED)
})
