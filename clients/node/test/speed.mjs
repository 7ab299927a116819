// Prints the jobs per second of a worker with empty handlers and concurrency 50, for bench.
//
//     node speed.mjs <bullmq | path of the package millrace> jobs host:port
const [library, count, address] = process.argv.slice(2)
const { Queue, Worker } = await import(library)
const [host, port] = address.split(':')
const jobs = Number(count)
const isBullMQ = library === 'bullmq'
const server = isBullMQ ? { connection: { host, port, maxRetriesPerRequest: null } } : { url: `redis://${address}` }

const queue = new Queue('jobs', server)
const add = number => isBullMQ ? queue.add('job', { number }) : queue.add({ number })
for (let added = 0; added < jobs; added += 500) {
  await Promise.all(Array.from({ length: Math.min(500, jobs - added) }, (_, n) => add(added + n)))
}
await queue.close()

let started
let calls = 0
const worker = new Worker('jobs', async () => {
  started ??= performance.now()
  if (++calls === jobs) {
    console.log(jobs / (performance.now() - started) * 1000)
    void worker.close()
  }
}, { ...server, concurrency: 50 })
