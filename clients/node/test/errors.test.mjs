// The package's reaction to each code in the reference page.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { test } from 'node:test'
import { Connection } from '../dist/connection.js'
import { isFatal, isOutage, mayHaveRun } from '../dist/errors.js'

const page = readFileSync(new URL('../../../docs/reference/errors.md', import.meta.url), 'utf8')
const rows = [...page.matchAll(/^\| `(.+)`.* \| (\w+) \| (\w+) \| (\w+) \| Millrace \|$/gm)]
assert.ok(rows.length > 10, 'the table was not found')

/** Connects to a server that rejects XADD. It answers other commands with the connection's number. */
async function connectToRejecting(t, code) {
  let connections = 0
  const server = createServer(client => {
    const number = ++connections
    client.on('error', () => {}).on('data', request => {
      for (const command of String(request).split('*').slice(1)) {
        client.write(command.includes('XADD') ? `-${code} text\r\n` : `:${number}\r\n`)
      }
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const connection = new Connection({ url: `redis://127.0.0.1:${server.address().port}` })
  t.after(() => {
    connection.close()
    server.close()
  })
  return connection
}

for (const [, code, mayRun, retry, reconnect] of rows) {
  test(`${code} is handled as the table says`, async t => {
    const connection = await connectToRejecting(t, code)
    const [rejected, pipelined] = await Promise.allSettled([connection.send(['XADD']), connection.send(['PING'])])
    assert.equal(mayHaveRun(rejected.reason), mayRun === 'yes')
    assert.equal(isOutage(rejected.reason), retry === 'soon')
    assert.equal(isFatal(rejected.reason), retry === 'no')
    assert.equal(pipelined.value, 1)
    assert.equal(await connection.send(['PING']), reconnect === 'yes' ? 2 : 1)
  })
}
