// Only type-checked.
import { type Dependency, JobType, Queue, TypedWorker } from 'millrace'

const count = new JobType<{ text: string }, number>('count')
const total = new JobType<null, number>('total')

export async function run(queue: Queue): Promise<number> {
  const flow = queue.workflow()
  const counts = ['to be', 'or not'].map(text => flow.step(count, { text }))
  const sum = flow.step(total, null, { after: counts })
  // @ts-expect-error: the data has another type
  flow.step(count, { text: 1 })
  // @ts-expect-error: the data lacks a field
  flow.step(count, {})
  await flow.add()
  return total.result(queue, sum.id)
}

new TypedWorker('jobs', [
  count.handle(({ text }) => text.split(' ').length),
  total.handle((_, job) => {
    count.dependencies(job) satisfies Dependency<number>[]
    // @ts-expect-error: the results are numbers
    count.results(job) satisfies string[]
    return count.results(job).reduce((a, b) => a + b, 0)
  }),
])
