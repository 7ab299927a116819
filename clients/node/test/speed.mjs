// Prints the jobs per second of a worker with empty handlers and concurrency 50, for bench. With the
// path of a millrace binary, it compares addMany with millrace produce instead. With TYPED=1 in the
// environment, it measures a TypedWorker.
//
//     node speed.mjs <bullmq | path of the package millrace> jobs host:port [path of millrace]
import { execFileSync } from 'node:child_process'

const [library, count, address, binary] = process.argv.slice(2)
const { JobType, Queue, TypedWorker, Worker } = await import(library)
const [host, port] = address.split(':')
const jobs = Number(count)
const isBullMQ = library === 'bullmq'
const server = isBullMQ ? { connection: { host, port, maxRetriesPerRequest: null } } : { url: `redis://${address}` }
const rateSince = started => jobs / (performance.now() - started) * 1000

async function measureWorker() {
  const queue = new Queue('jobs', server)
  const type = process.env.TYPED && !isBullMQ ? new JobType('job') : undefined
  const add = number => isBullMQ ? queue.add('job', { number }) : type?.add(queue, { number }) ?? queue.add({ number })
  for (let added = 0; added < jobs; added += 500) {
    await Promise.all(Array.from({ length: Math.min(500, jobs - added) }, (_, n) => add(added + n)))
  }
  await queue.close()

  let started
  let calls = 0
  const handle = async () => {
    started ??= performance.now()
    if (++calls === jobs) {
      console.log(rateSince(started))
      void worker.close()
    }
  }
  const options = { ...server, concurrency: 50 }
  const worker = type ? new TypedWorker('jobs', [type.handle(handle)], options) : new Worker('jobs', handle, options)
}

function* mails() {
  for (let number = 0; number < jobs; number++) {
    yield { task: 'mail', to: `user${number}@example.com`, number }
  }
}

async function measureAddMany() {
  const queue = new Queue(`many-${process.pid}`, server)
  let started = performance.now()
  await queue.addMany(mails())
  const ours = rateSince(started)
  await queue.close()
  console.log(`addMany: ${Math.round(ours)} jobs/s, peak memory ${process.resourceUsage().maxRSS >> 10} MiB`)

  const input = Buffer.from(Array.from(mails(), job => `${JSON.stringify(job)}\n`).join(''))
  started = performance.now()
  execFileSync(binary, ['produce', `produce-${process.pid}`, '--url', server.url, '--format', 'json'], { input, stdio: 'pipe' })
  const theirs = rateSince(started)
  console.log(`produce: ${Math.round(theirs)} jobs/s\nratio: ${(ours / theirs).toFixed(2)} (goal: 0.5)`)
}

await (binary ? measureAddMany() : measureWorker())
