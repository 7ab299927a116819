"""A program for version 0.8.0. It must type-check against every later version, so it only ever gains lines."""

from datetime import timedelta
from typing import Any

from millrace import (
    AsyncQueue,
    Job,
    JobStatus,
    Queue,
    ResultDroppedError,
    TypedJob,
    Worker,
    add_typed_job,
    add_typed_job_async,
    encode_result,
    parse_typed_job,
    typed_result,
    typed_result_async,
)

# Values, as programs and their tests construct them.

typed_jobs = [TypedJob("mail", None), TypedJob("mail", {"to": "ann"}, "k", 1)]
typed_job = TypedJob(type="mail", data=[1], key=None, priority=None)
dropped = [ResultDroppedError("1-0", JobStatus()), ResultDroppedError(id="1-0", job=JobStatus())]
status: JobStatus = dropped[0].job


def handle(job: Job) -> object:
    typed: TypedJob = parse_typed_job(job=job)
    parts: tuple[str, Any, str | None, int | None] = (typed.type, typed.data, typed.key, typed.priority)
    return encode_result(value=parts)


worker = Worker("jobs", handle, order_by="key", history=600)


def produce(queue: Queue) -> list[int]:
    ids: list[str] = [
        add_typed_job(queue, "mail", None),
        add_typed_job(queue=queue, type="mail", data={}, key="k", unique="u", priority=1, id="a", timeout=1.5),
        add_typed_job(queue, "mail", 1, delay=timedelta(1), every=60, cron="@daily", time_zone="UTC"),
    ]
    return [typed_result(queue, ids[0]), typed_result(queue=queue, id=ids[1], timeout=timedelta(1))]


async def produce_async(queue: AsyncQueue) -> list[int]:
    ids: list[str] = [
        await add_typed_job_async(queue, "mail", None),
        await add_typed_job_async(queue=queue, type="mail", data={}, key="k", unique="u", priority=1, id="a", timeout=1),
        await add_typed_job_async(queue, "mail", 1, delay=timedelta(1), every=60, cron="@daily", time_zone="UTC"),
    ]
    return [await typed_result_async(queue, ids[0]), await typed_result_async(queue=queue, id=ids[1], timeout=1.5)]
