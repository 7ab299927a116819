// Prints the jobs per second of fan-ins of 1,000, and of chains of 100. One workflow runs at a time, from
// its addition to its last handler. Each job returns a result, which the job after it reads.
//
//     node workflows.mjs <bullmq | path of the package millrace> jobs host:port
const [library, count, address] = process.argv.slice(2)
const { FlowProducer, JobType, Queue, TypedWorker, Worker } = await import(library)
const [host, port] = address.split(':')
const concurrency = 50

let finish // receives the total of the current workflow

// handle counts a job and all that it has waited for.
function handle (isLast, results) {
  const total = results.reduce((sum, n) => sum + n, 1)
  if (isLast) finish(total)
  return total
}

function millrace () {
  const url = `redis://${address}`
  const queue = new Queue('flows', { url })
  const type = new JobType('count')
  const worker = new TypedWorker('flows', [type.handle(async (data, job) => handle(data.isLast, type.results(job)))], { url, concurrency })
  worker.on('error', fail)
  return (width, depth) => {
    const flow = queue.workflow()
    let after = Array.from({ length: width }, () => flow.step(type, {}))
    for (let level = 1; level <= depth; level++) {
      after = [flow.step(type, { isLast: level === depth }, { after })]
    }
    return flow.add()
  }
}

function bullMQ () {
  const connection = { host, port, maxRetriesPerRequest: null }
  const producer = new FlowProducer({ connection })
  const resultsOf = async job => job.data.waits ? Object.values(await job.getChildrenValues()) : []
  const worker = new Worker('flows', async job => handle(job.data.isLast, await resultsOf(job)), { connection, concurrency })
  worker.on('error', fail)
  const job = (data, children) => ({ name: 'count', queueName: 'flows', data, children })
  return (width, depth) => {
    let children = Array.from({ length: width }, () => job({}))
    for (let level = 1; level <= depth; level++) {
      children = [job({ waits: true, isLast: level === depth }, children)]
    }
    return producer.add(children[0])
  }
}

function fail (error) {
  console.error(error)
  process.exit(1)
}

const add = library === 'bullmq' ? bullMQ() : millrace()

async function run (width, depth) {
  const { promise, resolve } = Promise.withResolvers()
  finish = resolve
  await add(width, depth)
  const total = await promise
  if (total !== width + depth) fail(`the last job has counted ${total} jobs, not ${width + depth}`)
  return total
}

async function rate (jobs, width, depth) {
  await run(width, depth) // starts the worker
  const began = performance.now()
  let done = 0
  while (done < jobs) done += await run(width, depth)
  return done / (performance.now() - began) * 1000
}

console.log(await rate(Number(count), 1000, 1), await rate(count / 10, 1, 99))
process.exit()
