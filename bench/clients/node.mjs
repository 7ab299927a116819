// The Node.js workloads of the clients/... cases. doc.go describes the interface.
import { Queue, Worker } from 'bullmq'
import Redis from 'ioredis'
import { createClient } from 'redis'

const host = process.env.BENCH_HOST
const port = Number(process.env.BENCH_PORT)
const callers = Number(process.env.BENCH_CALLERS)
const maxUnits = Number(process.env.BENCH_UNITS)
const maxTime = Number(process.env.BENCH_MILLISECONDS)

// payload returns a JSON event of about 100 bytes.
const payload = () => `{"id":"${crypto.randomUUID()}","type":"order.paid","time":"${new Date().toISOString()}","v":3}`

// call runs units on all callers, and returns how many it ran. Each unit has a unique ID.
async function call (unit) {
  const deadline = performance.now() + maxTime
  let begun = 0
  await Promise.all(Array.from({ length: callers }, async () => {
    while (begun < maxUnits && performance.now() < deadline) {
      begun++
      await unit(String(begun))
    }
  }))
  return begun
}

function ioredis (begin) {
  const client = new Redis({ host, port })
  return call(async id => {
    const replies = await client[begin]().xadd('stream', '*', 'f', payload()).hset('hash', id, 'done').exec()
    for (const [error] of replies) {
      if (error) throw error
    }
  })
}

async function nodeRedis (end) {
  const client = await createClient({ socket: { host, port } }).connect()
  return call(id => client.multi().xAdd('stream', '*', { f: payload() }).hSet('hash', id, 'done')[end]())
}

async function bullMQ () {
  const connection = { host, port }
  const queue = new Queue('jobs', { connection })
  const jobs = await call(() => queue.add('job', { payload: payload() }))
  const worker = new Worker('jobs', async () => {}, { connection, concurrency: callers })
  let completed = 0
  await new Promise((resolve, reject) => {
    worker.on('error', reject)
    worker.on('failed', (_, error) => reject(error))
    worker.on('completed', () => {
      completed++
      if (completed === jobs) resolve()
    })
  })
  return jobs
}

const workloads = {
  'ioredis/pipeline': () => ioredis('pipeline'),
  'ioredis/multi': () => ioredis('multi'),
  'node-redis/pipeline': () => nodeRedis('execAsPipeline'),
  'node-redis/multi': () => nodeRedis('exec'),
  bullmq: bullMQ
}

const began = performance.now()
const cpuBefore = process.cpuUsage()
const units = await workloads[process.env.BENCH_WORKLOAD]()
const cpu = process.cpuUsage(cpuBefore)
console.log('%d %d %d', units, (performance.now() - began) / 1000, (cpu.user + cpu.system) / 1e6)
process.exit()
