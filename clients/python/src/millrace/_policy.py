"""How a worker runs a job, and what follows a failure."""

import math
import random
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import NoReturn

from ._handler_errors import PermanentError, RetryAfter
from ._job import Job

# The delay of a foreign job grows with its age, so that a backlog which no worker can run keeps none busy.
# It is random, because jobs that come due together exceed the free slots of the right worker, and are returned again.
FIRST_FOREIGN_DELAY = 2.0
MAX_FOREIGN_DELAY = 300.0


class ForeignJob(RetryAfter):
    """Returns a job to its group without using an attempt, because it is meant for another worker."""


class AttemptsUsedUp(Exception):
    """Ends a job that has arrived with no attempt left, as after a crash in its last one."""


@dataclass(frozen=True, slots=True)
class Policy:
    """A plain worker has one policy, and a typed worker one for each type."""

    handler: Callable[[Job], object]
    is_async: bool
    timeout: float | None = None
    type: str | None = None
    """Only a type that the worker knows has one, which bounds the labels of metrics. Its results are JSON."""
    max_attempts: float = math.inf
    """Infinity leaves the limit to the group. It is 0 if the handler only rejects the job."""
    backoff_ms: tuple[int, int] | None = None
    """Replaces the group's BACKOFF."""

    def describe(self, job: Job) -> str:
        """Names a job in a log."""
        return f"job {job.id}" if self.type is None else f"job {job.id} of type {self.type}"

    def last_attempt(self, group_limit: int) -> float:
        """group_limit is that of DEADLETTER, or 0."""
        return min(self.max_attempts, group_limit or math.inf)

    def nack(self, error: BaseException, attempt: int, group_limit: int) -> tuple[str, int | None]:
        """Returns the mode and the delay of XQ.NACK for a failed attempt."""
        if isinstance(error, ForeignJob):
            return "SILENT", error.delay_ms
        if isinstance(error, PermanentError | AttemptsUsedUp):
            return "FATAL", None
        if attempt >= self.max_attempts:
            # If the group's limit has just been raised, the job returns at once, and ends with AttemptsUsedUp.
            return ("FAIL", 0) if 0 < group_limit <= attempt else ("FATAL", None)
        if isinstance(error, RetryAfter) and hasattr(error, "delay_ms"):  # a subclass can omit the constructor
            return "FAIL", error.delay_ms
        return "FAIL", self._backoff_after(attempt)

    def _backoff_after(self, attempt: int) -> int | None:
        """The jitter of up to 25% keeps jobs that have failed together from being retried together."""
        if self.backoff_ms is None:
            return None
        first, longest = self.backoff_ms
        return math.ceil(min(first << min(attempt - 1, 32), longest) * random.uniform(0.75, 1))


def rejecting(error: Exception, type: str | None = None) -> Policy:
    """Returns the policy that ends an attempt with an error, and calls no handler."""

    async def reject(_: Job) -> NoReturn:
        raise error

    return Policy(reject, is_async=True, type=type, max_attempts=0)


def returning(job: Job, reason: str) -> Policy:
    """Returns the policy for a job that is meant for another worker."""
    age = time.time() - int(job.id.partition("-")[0]) / 1000
    delay = min(max(age / 4, FIRST_FOREIGN_DELAY) * random.uniform(0.1, 1), MAX_FOREIGN_DELAY)
    return rejecting(ForeignJob(delay, reason))
