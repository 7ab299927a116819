// BullMQ while its server moves: adds jobs from the number given, and does them. Prints "added N" when the server has confirmed a job, and
// "done N" when a job has run. It ends when it is killed, or when it has got a line and no job is left.
import { Queue, Worker } from 'bullmq'
import { host, port, until } from './play.mjs'

const options = { connection: { host, port, maxRetriesPerRequest: null }, prefix: '{bull}' }
const queue = new Queue('jobs', options).on('error', () => {})
new Worker('jobs', async job => console.log(`done ${job.data.n}`), { ...options, lockDuration: 10000, stalledInterval: 1000, removeOnComplete: { count: 1000 } })
  .on('error', () => {})

let adds = true
process.stdin.on('data', () => { adds = false })
for (let n = Number(process.argv.at(-3)); adds; n++) {
  await until(() => queue.add('job', { n }, { jobId: `job-${n}` }))
  console.log(`added ${n}`)
  await new Promise(resolve => setTimeout(resolve, 5))
}
await until(async () => await queue.getJobCountByTypes('waiting', 'active') === 0)
process.stdout.write('', () => process.exit())
