// Jest runs tests in a realm of their own, with its own module loader.
const { readFile } = require('node:fs/promises')
const { Queue, Worker } = require('millrace')

const url = process.env.SERVER_URL

async function run(name, fields, handler) {
  const queue = new Queue(name, { url })
  const worker = new Worker(name, handler, { url, history: 3_600_000, maxAttempts: 2, backoff: [1, 1] })
  worker.on('failed', () => {})
  try {
    return await queue.result(await queue.add(fields))
  } catch (error) {
    return error.job ?? error
  } finally {
    await Promise.all([queue.close(), worker.close()])
  }
}

afterEach(() => jest.useRealTimers())

test('values of the outer realm are stored', async () => {
  const fields = structuredClone({ bytes: new TextEncoder().encode('é'), date: new Date(0) })
  expect(await run('values', fields, job => job.fields)).toBe('{"bytes":"é","date":"1970-01-01T00:00:00.000Z"}')
})

test('errors of the outer realm keep their message', async () => {
  expect((await run('errors', { n: 1 }, () => readFile('missing'))).error).toMatch(/^ENOENT/)
})

test('errors of another copy keep their meaning', async () => {
  jest.resetModules()
  const { PermanentError } = require('millrace')
  const job = await run('copy', { n: 1 }, () => Promise.reject(new PermanentError('bad')))
  expect(job).toMatchObject({ state: 'dead', attempts: 1 })
})

test('fake timers do not stop the package', async () => {
  jest.useFakeTimers()
  expect(await run('timers', { n: 1 }, () => 'done')).toBe('done')
})
