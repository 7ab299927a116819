// Values that JSON.stringify would lose, or write in a form that other languages cannot read.
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { addTypedJob, encodeResult, JobType } from 'millrace'
import { concurrently, openQueue, send, startWorker } from './fixtures.mjs'

const stored = async name => (await send('XRANGE', name, '-', '+')).map(([, fields]) => fields)

class Money {
  #cents = 5

  add(other) {
    this.#cents += other.#cents
  }
}

/** A class with a private field, as a compiler for an older target writes it. */
const amounts = new WeakMap()
class Compiled {
  get cents() {
    return amounts.get(this)
  }
}

describe('values', concurrently, () => {
  const utc = '2030-01-02T03:04:05.678Z'
  const instant = Temporal.Instant.from(utc)

  for (const [name, time] of [['instant', instant], ['zoned', instant.toZonedDateTimeISO('Europe/Berlin')]]) {
    test(`a Temporal time is RFC 3339: ${name}`, async t => {
      const queue = openQueue(t, name)
      await queue.add({ time, nested: [time] })
      await addTypedJob(queue, 'mail', time)
      await addTypedJob(queue, 'mail', { time })

      assert.deepEqual(await stored(name), [
        ['time', utc, 'nested', `["${utc}"]`],
        ['type', 'mail', 'data', `"${utc}"`],
        ['type', 'mail', 'data', `{"time":"${utc}"}`],
      ])
      assert.equal(encodeResult(time), `"${utc}"`)
    })
  }

  test('an add rejects an object with only private fields', async t => {
    const queue = openQueue(t, 'private')
    for (const price of [new Money(), new (class extends Money {})(), new Compiled()]) {
      await assert.rejects(queue.add({ price }), /field "price".*would lose the private fields/)
      await assert.rejects(addTypedJob(queue, 'mail', { price }), /would lose the private fields of the \w+ at "price"/)
      assert.throws(() => queue.workflow().step(new JobType('mail'), [price]), /would lose the private fields/)
    }
    assert.equal(await send('EXISTS', 'private'), 0)
  })

  test('an add accepts objects that are empty, or have public content', async t => {
    const data = [{}, Object.create(null), new (class {})(), Object.assign(new Money(), { a: 1 }), Object.assign(new Money(), { toJSON: () => 5 })]
    await addTypedJob(openQueue(t, 'public'), 'mail', data)
    assert.deepEqual(await stored('public'), [['type', 'mail', 'data', '[{},{},{},{"a":1},5]']])
  })

  test('a result can be an object with only private fields', async t => {
    const queue = openQueue(t, 'returned')
    startWorker(t, 'returned', { history: 60_000 }, () => new Money())
    assert.equal(await queue.result(await queue.add({ n: 1 })), '{}')
    assert.equal(encodeResult(new Money()), '{}')
  })
})
