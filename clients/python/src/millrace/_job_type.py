"""Kinds of typed jobs, and their handlers."""

import inspect
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Generic, TypeVar

from ._checks import MAX_DELAY_MS, Duration, check, check_count, check_timeout
from ._dependencies import Dependency, dependencies_of, results_of
from ._job import Job
from ._policy import Policy
from ._queue import AsyncQueue, Queue, of_type
from ._sender import DEFAULT_TIMEOUT
from ._settings import check_backoff
from ._typed import add_typed_job, add_typed_job_async, decode_data, typed_result, typed_result_async
from ._typed_fields import check_type
from ._workflow import StepType

Data = TypeVar("Data")
Result = TypeVar("Result")


@dataclass(frozen=True)
class TypedHandler:
    """Processes the jobs of one type. JobType.handle returns it, for a TypedWorker."""

    type: str
    _policy: Policy


class JobType(StepType[Data], Generic[Data, Result]):
    """A kind of job. Producers and workers share one value. Data and Result are JSON types, such as a TypedDict.

    A job becomes a dead letter after max_attempts, or never if that is None. The delay of a retry
    doubles from the first value of backoff up to the second. timeout limits an attempt, as in Worker.
    """

    def __init__(
        self,
        name: str,
        *,
        max_attempts: int | None = 25,
        backoff: tuple[Duration, Duration] = (2, 7200),
        timeout: Duration | None = None,
    ) -> None:
        first, longest = check_backoff("backoff", backoff)
        check(first <= longest <= MAX_DELAY_MS, "backoff", "in ascending order, and at most 30 days", backoff)
        self.name = check_type(name)
        self._max_attempts = math.inf if max_attempts is None else check_count("max_attempts", max_attempts)
        self._backoff_ms = first, longest
        self._timeout = None if timeout is None else check_timeout(timeout)

    def handle(self, run: Callable[[Data, Job], Result | Awaitable[Result]]) -> TypedHandler:
        """Returns the handler that calls a plain or async function for each attempt. The data is not validated."""
        if not callable(run):
            raise TypeError(f"handler must be a function, not {run!r}")
        policy = Policy(
            lambda job: run(decode_data(job), job),
            inspect.iscoroutinefunction(run),
            self._timeout,
            self.name,
            self._max_attempts,
            self._backoff_ms,
        )
        return TypedHandler(self.name, policy)

    def add(
        self,
        queue: Queue,
        data: Data,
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
        """Adds a job, like add_typed_job."""
        return add_typed_job(
            queue, self.name, data, key=key, unique=unique, priority=priority, tenant=tenant,
            id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout,
        )  # fmt: skip

    async def add_async(
        self,
        queue: AsyncQueue,
        data: Data,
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
        """See add."""
        return await add_typed_job_async(
            queue, self.name, data, key=key, unique=unique, priority=priority, tenant=tenant,
            id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout,
        )  # fmt: skip

    def result(self, queue: Queue, id: str, *, timeout: Duration | None = None) -> Result:
        """Waits for the result of a job, like typed_result. Raises PermanentError if the job has another type."""
        with of_type(self.name):
            result: Result = typed_result(queue, id, timeout=timeout)
        return result

    async def result_async(self, queue: AsyncQueue, id: str, *, timeout: Duration | None = None) -> Result:
        """See result."""
        with of_type(self.name):
            result: Result = await typed_result_async(queue, id, timeout=timeout)
        return result

    def results(self, job: Job) -> list[Result]:
        """Returns the results of a job's dependencies of this type, in the order of their steps.

        A step without a result yields None. Raises PermanentError if one has not succeeded, or its result was dropped.
        """
        return results_of(job, self.name)

    def dependencies(self, job: Job) -> list[Dependency[Result]]:
        """Like results, but returns the outcome of each dependency, for a step with always."""
        return dependencies_of(job, self.name)
