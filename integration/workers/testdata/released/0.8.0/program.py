"""The calls that the user docs of 0.8.0 show. They must type-check against later versions: never adapt them."""

from collections.abc import AsyncIterable
from datetime import timedelta
from typing import Any

from millrace import (
    AddManyError,
    AsyncQueue,
    Job,
    JobFailedError,
    PermanentError,
    Queue,
    ResultDroppedError,
    Retention,
    RetryAfter,
    Sentinel,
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
    Worker("mail", handle_typed, retention=Retention(unique_by="doc")).run()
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
    texts: list[str | None] = [job.state, job.progress, job.error, job.result, job.redriven_as]
    texts += [queue.result(ids[0]), queue.result(ids[0], timeout=duration)]
    flags: list[bool] = [job.result_dropped, queue.cancel(ids[0]), queue.abort(ids[0])]
    queue.close()
    try:
        return [
            len(flags),
            job.attempts or 0,
            *(counts.waiting, counts.running, counts.retrying, counts.parked, counts.scheduled, counts.dead, counts.done),
            queue.add_many([{"to": "ann"}]),
            queue.add_many([{"to": "ann"}], id=lambda fields: fields["to"], timeout=duration),
            typed_result(queue, ids[0]),
            typed_result(queue, ids[0], timeout=duration),
        ]
    except AddManyError as error:
        return [error.added]
    except (JobFailedError, ResultDroppedError, UnknownOutcomeError):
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
