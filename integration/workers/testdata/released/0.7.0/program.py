"""A program for version 0.7.0. It must type-check against every later version, so it only ever gains lines."""

import threading
from collections.abc import AsyncIterable, Callable, Iterable, Mapping
from datetime import timedelta
from typing import Any

from millrace import (
    AddManyError,
    AsyncQueue,
    Counts,
    Job,
    JobFailedError,
    JobStatus,
    PermanentError,
    Queue,
    Retention,
    RetryAfter,
    Sentinel,
    UnknownOutcomeError,
    Worker,
)

Duration = float | timedelta
Fields = Mapping[str, Any]

# Values, as programs and their tests construct them.

sentinels = [Sentinel([("a", 26379)]), Sentinel((("a", 26379),), "mymaster", "secret")]
sentinel = Sentinel(addresses=[("a", 26379)], name="mymaster", password=None)
jobs = [Job("1-0", {"to": "ann"}, 1), Job("1-0", {}, 1, threading.Event())]
job = Job(id="1-0", fields={}, attempt=1, cancelled=threading.Event())
all_counts = [Counts(), Counts(1, 2, 3, 4, 5, 6, 7)]
counts = Counts(waiting=1, running=2, retrying=3, parked=4, scheduled=5, dead=6, done=7)
statuses = [JobStatus(), JobStatus("1-0", "done", 1, "c", 1.5, 2.5, "e", "p", "r", "2-0", "3-0", "4", True)]
status = JobStatus(
    id="1-0",
    state=input(),
    attempts=1,
    consumer="c",
    due=1.5,
    finished=2.5,
    error="e",
    progress="p",
    result="r",
    dead_id="2-0",
    redriven_as="3-0",
    revision="4",
    result_dropped=True,
)
errors: list[Exception] = [
    PermanentError("text"),
    RetryAfter(1),
    RetryAfter(delay=timedelta(1), message="text"),
    UnknownOutcomeError("text"),
    AddManyError(added=1, reason="text"),
    JobFailedError(id="1-0", job=status),
]


def configure(name: str | None, count: int | None, flag: bool | None, duration: Duration | None) -> list[object]:
    retention = Retention(
        max_len=count, max_age=duration, max_bytes=count, acked=flag, refuse=count, refuse_bytes=count, unique_by=name
    )
    worker = Worker(
        name="mail",
        handler=handle,
        url="redis://a",
        sentinel=sentinel,
        group="g",
        concurrency=1,
        drain=duration or 1,
        on_ready=lambda: 1,
        timeout=duration,
        telemetry=True,
        ack_wait=duration,
        max_attempts=count,
        dead_letter=name,
        backoff=(1.5, timedelta(1)),
        order_by=name,
        batch=count,
        exclusive=flag,
        consumer_idle=duration,
        history=duration,
        history_bytes=count,
        priority_by=name,
        fair_by=name,
        key_limit=count,
        max_in_flight=count,
        rate=(1, 1.5),
        key_rate=(1, timedelta(1)),
        expire=duration,
        per_shard=flag,
        retention=retention,
    )
    return [
        worker,
        Worker("mail", handle_async),
        Retention(),
        Queue("mail"),
        AsyncQueue("mail"),
        Queue(name="mail", url="redis://a", sentinel=sentinel, group="g", telemetry=True),
        AsyncQueue(name="mail", url="redis://a", sentinel=None, group="g", telemetry=True),
    ]


# What programs read.


def handle(job: Job) -> tuple[str, dict[str, str], int, threading.Event]:
    job.progress(object())
    return job.id, job.fields, job.attempt, job.cancelled


async def handle_async(job: Job) -> None:
    job.attempt = 2


def read(s: JobStatus, c: Counts) -> tuple[str, bool, int | None, list[float | None], list[str | None], list[int]]:
    texts = [s.id, s.consumer, s.error, s.progress, s.result, s.dead_id, s.redriven_as, s.revision]
    numbers = [c.waiting, c.running, c.retrying, c.parked, c.scheduled, c.dead, c.done]
    return s.state, s.result_dropped, s.attempts, [s.due, s.finished], texts, numbers


def read_errors(many: AddManyError, failed: JobFailedError, later: RetryAfter) -> tuple[int, JobStatus, int]:
    return many.added, failed.job, later.delay_ms


# Subclasses that override every method, as wrappers and fakes do.


class LoggingQueue(Queue):
    def add(
        self,
        fields: Mapping[str, object],
        *,
        id: str | None = None,
        delay: Duration | None = None,
        every: Duration | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
        timeout: Duration = 1,
    ) -> str:
        return super().add(fields, id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout)

    def add_many(
        self, jobs: Iterable[Fields], *, id: Callable[[Fields], str] | None = None, timeout: Duration = 1
    ) -> int:
        return super().add_many(jobs, id=id, timeout=timeout)

    def job(self, id: str) -> JobStatus:
        return super().job(id=id)

    def result(self, id: str, *, timeout: Duration | None = None) -> str | None:
        return super().result(id=id, timeout=timeout)

    def counts(self) -> Counts:
        return super().counts()

    def cancel(self, id: str) -> bool:
        return super().cancel(id=id)

    def abort(self, id: str) -> bool:
        return super().abort(id=id)

    def close(self) -> None:
        super().close()


class LoggingAsyncQueue(AsyncQueue):
    async def add(
        self,
        fields: Mapping[str, object],
        *,
        id: str | None = None,
        delay: Duration | None = None,
        every: Duration | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
        timeout: Duration = 1,
    ) -> str:
        return await super().add(
            fields, id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout
        )

    async def add_many(
        self,
        jobs: Iterable[Fields] | AsyncIterable[Fields],
        *,
        id: Callable[[Fields], str] | None = None,
        timeout: Duration = 1,
    ) -> int:
        return await super().add_many(jobs, id=id, timeout=timeout)

    async def job(self, id: str) -> JobStatus:
        return await super().job(id=id)

    async def result(self, id: str, *, timeout: Duration | None = None) -> str | None:
        return await super().result(id=id, timeout=timeout)

    async def counts(self) -> Counts:
        return await super().counts()

    async def cancel(self, id: str) -> bool:
        return await super().cancel(id=id)

    async def abort(self, id: str) -> bool:
        return await super().abort(id=id)

    async def close(self) -> None:
        await super().close()


class LoggingWorker(Worker):
    def run(self) -> None:
        super().run()

    async def serve(self) -> None:
        await super().serve()

    def stop(self, timeout: Duration | None = None) -> None:
        super().stop(timeout=timeout)

    async def close(self, timeout: Duration | None = None) -> None:
        await super().close(timeout=timeout)


class FakeJob(Job):
    def progress(self, value: object) -> None:
        super().progress(value=value)


class Bounced(PermanentError):
    pass


class Throttled(RetryAfter):
    def __init__(self) -> None:
        super().__init__(1.5, "throttled")


subclasses = [LoggingQueue("mail"), LoggingAsyncQueue("mail"), LoggingWorker("mail", handle), FakeJob("1-0", {}, 1)]


# Calls with only the required arguments.


async def call(queue: Queue, async_queue: AsyncQueue, worker: Worker) -> list[object]:
    worker.stop()
    await worker.close()
    return [
        queue.add({"to": "ann"}),
        queue.add_many([{}]),
        queue.result("a"),
        await async_queue.add({"to": "ann"}),
        await async_queue.add_many([{}]),
        await async_queue.result("a"),
    ]
