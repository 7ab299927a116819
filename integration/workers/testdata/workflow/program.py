"""Only type-checked. With --strict, each "type: ignore" must hide an error."""

from typing import TypedDict

from millrace import AsyncQueue, Dependency, Job, JobType, Queue, TypedWorker


class Page(TypedDict):
    text: str


count = JobType[Page, int]("count")
total = JobType[None, int]("total")


def run(queue: Queue) -> int:
    flow = queue.workflow()
    counts = [flow.step(count, {"text": text}) for text in ("to be", "or not")]
    last = flow.step(total, None, after=counts)
    flow.step(count, {"text": 1})  # type: ignore
    flow.step(count, 1)  # type: ignore
    flow.add()
    return total.result(queue, last.id)


async def run_async(queue: AsyncQueue) -> None:
    flow = queue.workflow("id")
    flow.step(total, None, after=[flow.step(count, Page(text="to be"))], always=True)
    await flow.add()


def outcomes(job: Job) -> list[Dependency[int]]:
    return count.dependencies(job)


def texts(job: Job) -> list[str]:
    return count.results(job)  # type: ignore[return-value]


TypedWorker("jobs", [total.handle(lambda _, job: sum(count.results(job)))])
