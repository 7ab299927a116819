"""The calls that the user docs of 0.9.0 show. They must type-check against later versions: never adapt them."""

from collections.abc import AsyncIterable
from datetime import timedelta
from typing import Any, TypedDict

from millrace import (
    AddManyError,
    AsyncQueue,
    Dependency,
    Job,
    JobFailedError,
    JobType,
    NoHistoryError,
    PermanentError,
    Queue,
    ResultDroppedError,
    Retention,
    RetryAfter,
    Sentinel,
    Step,
    TypedWorker,
    UnknownOutcomeError,
    Worker,
    add_typed_job,
    add_typed_job_async,
    encode_result,
    parse_typed_job,
    typed_result,
    typed_result_async,
)

sentinel = Sentinel([("node1", 26379), ("node2", 26379)], "mymaster", "secret")

# Workers.


def handle(job: Job) -> tuple[str, dict[str, str], int]:
    job.progress("sending")
    if job.cancelled.is_set():
        raise PermanentError("text")
    return job.id, job.fields, job.attempt


async def handle_async(job: Job) -> None:
    raise RetryAfter(timedelta(1) if job.attempt > 1 else 1.5)


def handle_typed(job: Job) -> object:
    typed = parse_typed_job(job)
    parts: tuple[str, Any, str | None, int | None] = (typed.type, typed.data, typed.key, typed.priority)
    return encode_result(parts)


def work(duration: float | timedelta) -> None:
    Worker("mail", handle_typed, retention=Retention(unique_by="doc"), filter={}).run()
    Worker(
        "mail",
        handle,
        url="redis://a",
        sentinel=sentinel,
        group="g",
        concurrency=1,
        drain=duration,
        on_ready=lambda: 1,
        timeout=duration,
        telemetry=True,
        ack_wait=duration,
        max_attempts=1,
        dead_letter="dead",
        backoff=(duration, duration),
        filter={"type": ["order.*", "refund.>"]},
        order_by="k",
        batch=1,
        exclusive=True,
        consumer_idle=duration,
        history=duration,
        history_bytes=1,
        priority_by="p",
        fair_by="k",
        key_limit=1,
        max_in_flight=1,
        rate=(1, duration),
        key_rate=(1, duration),
        expire=duration,
        per_shard=True,
        retention=Retention(max_len=1, max_age=duration, max_bytes=1, acked=False, refuse=1, refuse_bytes=1),
    ).run()


async def work_async(duration: float | timedelta) -> None:
    worker = Worker("mail", handle_async)
    await worker.serve()
    worker.stop()
    worker.stop(duration)
    await worker.close()
    await worker.close(duration)


# Queues.


class Mails(Queue):
    """The functions for typed jobs accept a subclass."""


def produce(duration: float | timedelta) -> list[int]:
    queue = Queue("mail", url="redis://a", sentinel=sentinel, group="g", telemetry=True)
    ids: list[str] = [
        queue.add({"to": "ann"}),
        queue.add({"n": 1}, id="a", delay=duration, every=duration, cron="@daily", time_zone="UTC", timeout=duration),
        add_typed_job(Mails("mail"), "mail", None),
        add_typed_job(queue, "mail", {}, key="k", unique="u", priority=1, id="a", timeout=duration),
        add_typed_job(queue, "mail", 1, delay=duration, every=duration, cron="@daily", time_zone="UTC"),
    ]
    job, counts = queue.job(ids[0]), queue.counts()
    texts: list[str | None] = [job.state, job.progress, job.error, job.result, job.redriven_as, job.blocked_by]
    texts += [queue.result(ids[0]), queue.result(ids[0], timeout=duration)]
    flags: list[bool] = [job.result_dropped, queue.cancel(ids[0]), queue.abort(ids[0])]
    queue.close()
    try:
        return [
            len(flags),
            job.attempts or 0,
            job.remaining or 0,
            *(counts.waiting, counts.running, counts.retrying, counts.parked, counts.scheduled, counts.dead, counts.done),
            queue.add_many([{"to": "ann"}]),
            queue.add_many([{"to": "ann"}], id=lambda fields: fields["to"], timeout=duration),
            typed_result(queue, ids[0]),
            typed_result(queue, ids[0], timeout=duration),
        ]
    except AddManyError as error:
        return [error.added]
    except (JobFailedError, NoHistoryError, ResultDroppedError, UnknownOutcomeError):
        return []


async def produce_async(duration: float | timedelta, jobs: AsyncIterable[dict[str, str]]) -> list[int]:
    queue = AsyncQueue("mail", url="redis://a", sentinel=sentinel, group="g", telemetry=True)
    ids: list[str] = [
        await queue.add({"to": "ann"}),
        await queue.add({"n": 1}, id="a", delay=duration, every=duration, cron="@daily", time_zone="UTC", timeout=duration),
        await add_typed_job_async(AsyncQueue("mail"), "mail", None),
        await add_typed_job_async(queue, "mail", {}, key="k", unique="u", priority=1, id="a", timeout=duration),
        await add_typed_job_async(queue, "mail", 1, delay=duration, every=duration, cron="@daily", time_zone="UTC"),
    ]
    texts: list[str | None] = [(await queue.job(ids[0])).state]
    texts += [await queue.result(ids[0]), await queue.result(ids[0], timeout=duration)]
    flags: list[bool] = [await queue.cancel(ids[0]), await queue.abort(ids[0])]
    await queue.close()
    return [
        len(flags),
        (await queue.counts()).waiting,
        await queue.add_many([{"to": "ann"}]),
        await queue.add_many(jobs, id=lambda fields: fields["to"], timeout=duration),
        await typed_result_async(queue, ids[0]),
        await typed_result_async(queue, ids[0], timeout=duration),
    ]


# Job types and workflows.


class Mail(TypedDict):
    to: str


mail = JobType[Mail, str]("mail", max_attempts=5, backoff=(2, timedelta(1)), timeout=60)
total = JobType[None, None]("total", max_attempts=None)


def send(data: Mail, job: Job) -> str:
    job.progress(job.id)
    return data["to"]


async def combine(_: None, job: Job) -> None:
    results: list[str] = mail.results(job)
    dependencies: list[Dependency[str]] = mail.dependencies(job)
    job.progress([results, [(d.id, d.state, d.result, d.dropped) for d in dependencies]])


async def work_typed(duration: float | timedelta) -> None:
    TypedWorker("jobs", [mail.handle(lambda data, _: data["to"])]).run()
    worker = TypedWorker(
        "jobs",
        [mail.handle(send), total.handle(combine)],
        url="redis://a",
        sentinel=sentinel,
        concurrency=1,
        prioritized=True,
        ack_wait=duration,
        history=duration,
        rate=(1, duration),
        per_shard=True,
        retention=Retention(max_age=duration),
        telemetry=True,
        drain=duration,
        on_ready=lambda: 1,
    )
    await worker.serve()
    worker.stop(duration)
    await worker.close(duration)


def produce_typed(queue: Queue, data: Mail, duration: float | timedelta) -> list[str]:
    flow = queue.workflow("order-7")
    parts: list[Step] = [flow.step(mail, data), flow.step(mail, data, key="k", priority=1)]
    flow.step(total, None, after=parts, always=True)
    flow.add()
    queue.workflow().add(timeout=duration)
    return [
        mail.add(queue, data),
        mail.add(queue, data, key="k", unique="u", priority=1, id="a", timeout=duration),
        mail.add(queue, data, delay=duration, every=duration, cron="@daily", time_zone="UTC"),
        mail.result(queue, parts[0].id),
        mail.result(queue, parts[0].id, timeout=duration),
    ]


async def produce_typed_async(queue: AsyncQueue, data: Mail, duration: float | timedelta) -> list[str]:
    flow = queue.workflow("order-7")
    step = flow.step(mail, data, after=[flow.step(total, None)], always=True, key="k", priority=1)
    await flow.add()
    await queue.workflow().add(timeout=duration)
    return [
        await mail.add_async(queue, data),
        await mail.add_async(queue, data, key="k", unique="u", priority=1, id="a", timeout=duration),
        await mail.add_async(queue, data, delay=duration, every=duration, cron="@daily", time_zone="UTC"),
        await mail.result_async(queue, step.id),
        await mail.result_async(queue, step.id, timeout=duration),
    ]
