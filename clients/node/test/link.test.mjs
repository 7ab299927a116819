// The protocol, and the connection's reaction to servers that misbehave.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { test } from 'node:test'
import { SimpleError } from 'redis'
import { Connection } from '../dist/connection.js'
import { Decoder, encode } from '../dist/resp.js'

async function connectTo(t, serve) {
  const server = createServer(client => serve(client.on('error', () => {}).resume()))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const connection = new Connection({ url: `redis://127.0.0.1:${server.address().port}` })
  t.after(() => {
    connection.close()
    server.close()
  })
  return connection
}

test('replies are decoded from pieces of any size', () => {
  const words = ['é\r\n', '', Buffer.from([0xff, 10]), '\ud800']
  const bytes = Buffer.concat([Buffer.from('+OK\r\n*3\r\n*0\r\n$-1\r\n*2\r\n:-1\r\n-ERR é\r\n*-1\r\n'), encode(words)])
  for (let size = 1; size <= bytes.length; size++) {
    const replies = []
    const decoder = new Decoder(reply => replies.push(reply))
    for (let at = 0; at < bytes.length; at += size) {
      decoder.write(bytes.subarray(at, at + size))
    }
    assert.deepEqual(replies, ['OK', [[], null, [-1, new SimpleError('ERR é')]], null, words.map(word => Buffer.from(word))])
  }
})

for (const [name, reply, message] of [
  ['another protocol', 'HTTP/1.1 400 Bad Request\r\n', /check the port/],
  ['half a reply', '*2\r\n$5\r\nab', /closed by the server/],
]) {
  test(`${name} does not affect the next connection`, async t => {
    const replies = [reply, '+PONG\r\n+surplus\r\n']
    const connection = await connectTo(t, client => client.on('data', request => (
      request.includes('INFO') ? client.write('-NOPERM denied\r\n') : client.end(replies.shift())
    )))
    await assert.rejects(connection.send(['PING']), { message, sent: true })
    assert.equal(await connection.send(['PING']), 'PONG')
  })
}

test('further commands do not hide a frozen node', { timeout: 60_000 }, async t => {
  const connection = await connectTo(t, client => client.once('data', () => client.write('-NOPERM denied\r\n'))) // to INFO
  connection.timeout = 100
  const timer = setInterval(() => connection.send(['PING']).catch(() => {}), 5)
  t.after(() => clearInterval(timer))
  await assert.rejects(connection.send(['PING']), /no reply within/)
})
