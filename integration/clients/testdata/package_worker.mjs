// A producer and a worker on the Node.js package, for TestWorkersInOtherLanguagesGoOn.
import { Queue, Worker } from 'millrace'

const url = 'redis://127.0.0.1:6379'
const worker = new Worker('jobs', async job => {
  console.log(job.fields.task, job.fields.to) // throw to retry
}, { url, group: 'crew', concurrency: 10, maxAttempts: 5, retention: { maxAge: 86_400_000 } })
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => worker.close().then(() => queue.close()))

const queue = new Queue('jobs', { url })
await queue.add({ task: 'mail', to: 'eve' })
