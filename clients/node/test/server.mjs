// A real server for the tests, and a proxy that injects faults.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { createClient } from 'redis'

/** Starts the program named by the variable MILLRACE on a free port. */
export async function startServer() {
  const { MILLRACE: program, ...env } = process.env
  assert.ok(program, 'set the variable MILLRACE to the path of a millrace binary')
  const dir = mkdtempSync(join(tmpdir(), 'millrace-node-'))
  const [cert, key] = [join(dir, 'cert.pem'), join(dir, 'key.pem')]
  const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1'
  execFileSync('openssl', [...request.split(' '), '-out', cert, '-keyout', key], { stdio: 'pipe' })
  const flags = [
    '--dir', join(dir, 'data'), '--addr', '127.0.0.1:0', '--http-addr', '', '--fsync', 'no',
    '--tls-addr', '127.0.0.1:0', '--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-file', cert,
  ]
  const child = spawn(program, ['serve', ...flags], { env, stdio: ['ignore', 'ignore', 'pipe'] })
  process.on('exit', () => child.kill('SIGKILL'))
  let tlsAddress
  const address = await new Promise((resolve, reject) => {
    let log = ''
    child.on('error', reject).on('close', () => reject(new Error(`the server has exited:\n${log}`)))
    createInterface({ input: child.stderr }).on('line', line => {
      log += `${line}\n`
      if (line.includes('"msg":"also accepting TLS connections"')) {
        tlsAddress = JSON.parse(line).addr
      } else if (line.includes('"msg":"ready"')) {
        resolve(JSON.parse(line).addr)
      }
    })
  })
  const url = `redis://${address}`
  const client = await createClient({ url, RESP: 2 }).connect()
  return {
    address,
    url,
    tlsUrl: `rediss://${tlsAddress}`,
    tls: { ca: readFileSync(cert), cert: readFileSync(cert), key: readFileSync(key) },
    send: (...command) => client.sendCommand(command),
    async stop() {
      client.destroy()
      child.kill('SIGKILL')
      await once(child, 'close')
      rmSync(dir, { recursive: true })
    },
  }
}

/**
 * Starts a proxy for one test. Each fault applies once, in order, to the next request that contains
 * its `command`. With `reply`, the proxy answers in place of the server. Otherwise the server runs
 * the command, and the proxy awaits `meanwhile` and closes the connection instead of replying.
 */
export async function startProxy(t, server, faults) {
  const proxy = createServer(client => {
    const upstream = connect(Number(new URL(server.url).port), '127.0.0.1')
    let dropping
    client.on('error', () => {}).on('close', () => upstream.destroy())
    upstream.on('error', () => {}).on('close', () => client.destroy())
    client.on('data', request => {
      const fault = faults.length > 0 && request.includes(faults[0].command) ? faults.shift() : undefined
      if (fault?.reply) {
        client.write(`${fault.reply}\r\n`)
      } else {
        dropping ??= fault
        upstream.write(request)
      }
    })
    upstream.on('data', async reply => {
      if (dropping) {
        await dropping.meanwhile?.()
        client.destroy()
      } else {
        client.write(reply)
      }
    })
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  t.after(() => {
    proxy.close()
    assert.deepEqual(faults, [], 'some faults were not reached')
  })
  return `redis://127.0.0.1:${proxy.address().port}`
}
