"""Typed jobs: the format of the Go package messaging/jobs.

The functions call the public methods of a queue, so that those of a subclass apply.
"""

import re
import time
from dataclasses import dataclass
from typing import Any

from ._checks import Duration, check_timeout, delay_milliseconds
from ._handler_errors import PermanentError
from ._job import Job
from ._json import decode_json, encode_json
from ._link import run_blocking
from ._preflight import ORDERS
from ._queue import AsyncQueue, Queue, of_type
from ._results import Dropped
from ._sender import DEFAULT_TIMEOUT
from ._typed_fields import MAX_PRIORITY, TYPE, encode_job

_PRIORITY = re.compile(r"[0-9]{1,3}")


@dataclass(frozen=True)
class TypedJob:
    """The content of a typed job."""

    type: str
    data: Any
    key: str | None = None
    priority: int | None = None
    tenant: str | None = None


def add_typed_job(
    queue: Queue,
    type: str,
    data: object,
    *,
    key: str | None = None,
    unique: str | None = None,
    priority: int | None = None,
    tenant: str | None = None,
    id: str | None = None,
    delay: Duration | None = None,
    every: Duration | None = None,
    cron: str | None = None,
    time_zone: str | None = None,
    timeout: Duration = DEFAULT_TIMEOUT,
) -> str:
    """Adds a job of a type with queue.add, and returns its entry ID or the name of its schedule.

    data is any JSON value. Jobs with the same key run in order, if the workers have order_by="key". Higher
    priorities, from 0 to 255, run first, if they have priority_by="priority". Each tenant is served in turn, if they
    have fair_by="tenant". With unique, no job is added while another of the same type with that value waits.
    Raises ValueError for options that the queue cannot honor.

    Without a delay, id deduplicates only jobs of this type. With delay, every or cron, the server rejects an id of
    another type. With a delay, it also adds nothing while id finds a job that is unfinished or in the history.
    """
    _reject(queue, AsyncQueue, "add_typed_job_async")
    fields = encode_job(type, data, key, unique, priority, tenant)
    delay = _check_delay(unique, delay, every)
    if _needs_preflight(fields):
        timeout = run_blocking(_preflight(queue._queue, fields, timeout))
    with of_type(type):
        return queue.add(fields, id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout)


async def add_typed_job_async(
    queue: AsyncQueue,
    type: str,
    data: object,
    *,
    key: str | None = None,
    unique: str | None = None,
    priority: int | None = None,
    tenant: str | None = None,
    id: str | None = None,
    delay: Duration | None = None,
    every: Duration | None = None,
    cron: str | None = None,
    time_zone: str | None = None,
    timeout: Duration = DEFAULT_TIMEOUT,
) -> str:
    """See add_typed_job."""
    _reject(queue, Queue, "add_typed_job")
    fields = encode_job(type, data, key, unique, priority, tenant)
    delay = _check_delay(unique, delay, every)
    if _needs_preflight(fields):
        timeout = await _preflight(queue, fields, timeout)
    with of_type(type):
        return await queue.add(fields, id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout)


def parse_typed_job(job: Job) -> TypedJob:
    """Returns the type and the decoded data of a handler's job. Raises PermanentError if it is not a typed job.

    If the group would ignore the job's key or priority, it raises ValueError, and the worker releases the job and ends.
    """
    typed = _decode_job(job)
    # A plain job can have the same fields, so only this call identifies a typed job.
    if conflict := job._sort_conflict:
        job._refused = True
        job.cancelled.set()
        raise ValueError(conflict)
    return typed


def encode_result(value: object) -> object:
    """Returns what the handler of a typed job returns for a result: its JSON, or None for None.

    For a value that is not JSON, it returns an object that makes the worker log the problem and drop the
    result. An exception would repeat a job that has succeeded.
    """
    try:
        return None if value is None else encode_json("the result", value)
    except (TypeError, ValueError) as error:
        return Dropped(str(error))


def typed_result(queue: Queue, id: str, *, timeout: Duration | None = None) -> Any:
    """Waits like queue.result, and returns the decoded result, or None if the job has none."""
    _reject(queue, AsyncQueue, "typed_result_async")
    return _decode_result(id, queue.result(id, timeout=timeout))


async def typed_result_async(queue: AsyncQueue, id: str, *, timeout: Duration | None = None) -> Any:
    """See typed_result."""
    _reject(queue, Queue, "typed_result")
    return _decode_result(id, await queue.result(id, timeout=timeout))


def decode_data(job: Job) -> Any:
    try:
        return decode_json("the field data", job.fields["data"])
    except ValueError as error:
        raise not_typed(job, str(error)) from None


def not_typed(job: Job, reason: str) -> PermanentError:
    return PermanentError(f"job {job.id} is not a typed job: {reason}")


def _reject(queue: object, kind: type, function: str) -> None:
    if isinstance(queue, kind):
        raise TypeError(f"for the class {kind.__name__}, use {function}")


def _check_delay(unique: str | None, delay: Duration | None, every: Duration | None) -> Duration | None:
    """Returns the delay for add. A unique job drops one that has passed, because only XADD checks unique."""
    if unique is None or every is not None or delay is None:
        return delay
    if delay_milliseconds(delay) > 0:
        raise ValueError("unique cannot have a delay: the server does not check delayed jobs; use id instead")
    return None


def _needs_preflight(fields: dict[str, str]) -> bool:
    return not fields.keys().isdisjoint({*ORDERS, "unique"})


async def _preflight(queue: AsyncQueue, fields: dict[str, str], timeout: Duration) -> float:
    """Copies the key to the KEY field of a topic. Returns the rest of the timeout."""
    deadline = time.monotonic() + check_timeout(timeout)
    key_field = await queue._preflight.run(fields, deadline)
    if "key" in fields:
        fields[key_field] = fields["key"]
    return max(deadline - time.monotonic(), 0.001)


def _decode_job(job: Job) -> TypedJob:
    fields = job.fields
    if not TYPE.fullmatch(fields.get("type", "")):
        raise not_typed(job, "the field type is missing or invalid")
    if "data" not in fields:
        raise not_typed(job, "the field data is missing")
    priority = fields.get("priority")
    if priority is not None and not (_PRIORITY.fullmatch(priority) and int(priority) <= MAX_PRIORITY):
        raise not_typed(job, f"the field priority is not an integer from 0 to {MAX_PRIORITY}")
    data = decode_data(job)
    key, tenant = fields.get("key") or None, fields.get("tenant") or None
    return TypedJob(fields["type"], data, key, None if priority is None else int(priority), tenant)


def _decode_result(id: str, text: str | None) -> Any:
    return None if text is None else decode_json(f"the result of job {id!r}", text)
