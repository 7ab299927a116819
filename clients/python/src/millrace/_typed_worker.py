"""The worker of typed jobs."""

import random
import time
from collections.abc import Callable, Iterable
from functools import partial
from typing import NoReturn

from ._address import DEFAULT_URL, Address, Sentinel
from ._job import Duration, Job, check, check_flag
from ._job_type import TypedHandler
from ._policy import AttemptsUsedUp, Policy, UnknownType
from ._settings import Retention, Settings
from ._typed import not_typed
from ._typed_group import TypedGroup
from ._worker import BaseWorker

# The delay of an unknown type grows with the job's age, so that a backlog which no worker knows keeps none busy.
# It is random, because jobs that come due together exceed the free slots of the right worker, and are returned again.
FIRST_UNKNOWN_DELAY = 2.0
MAX_UNKNOWN_DELAY = 300.0


class TypedWorker(BaseWorker):
    """Runs typed jobs, each with the handler and the limits of its type, and stores their results.

    It returns a job of another type to the queue, without using an attempt. It keeps the order of each key, or
    with prioritized runs the highest priority first. The other arguments are those of Worker.
    """

    def __init__(
        self,
        name: str,
        handlers: Iterable[TypedHandler],
        *,
        url: str = DEFAULT_URL,
        sentinel: Sentinel | None = None,
        concurrency: int = 16,
        prioritized: bool = False,
        drain: Duration = 25,
        on_ready: Callable[[], object] | None = None,
        telemetry: bool = False,
        ack_wait: Duration | None = None,
        history: Duration | None = None,
        rate: tuple[int, Duration] | None = None,
        per_shard: bool | None = None,
        retention: Retention | None = None,
    ) -> None:
        policies = _policies_of(list(handlers))
        attempts = max(policy.max_attempts for policy in policies.values())
        super().__init__(
            name,
            "workers",
            partial(_policy_of, policies),
            Settings(retention, ack_wait=ack_wait, history=history, rate=rate, per_shard=per_shard),
            Address(url, sentinel),
            typed=TypedGroup(name, attempts, check_flag("prioritized", prioritized)),
            keeps_results=True,
            concurrency=concurrency,
            drain=drain,
            on_ready=on_ready,
            telemetry=telemetry,
        )


def _policies_of(handlers: list[TypedHandler]) -> dict[str, Policy]:
    valid = bool(handlers) and all(isinstance(handler, TypedHandler) for handler in handlers)
    check(valid, "the handlers", "one or more values from JobType.handle", handlers)
    policies = {}
    for handler in handlers:
        if handler.type in policies:
            raise ValueError(f"the worker has two handlers for the job type {handler.type!r}")
        policies[handler.type] = handler._policy
    return policies


def _policy_of(policies: dict[str, Policy], job: Job) -> Policy:
    type = job.fields.get("type")
    if not type or "data" not in job.fields:
        return _rejecting(not_typed(job, "it needs the fields type and data"))
    policy = policies.get(type)
    if policy is None:
        age = time.time() - int(job.id.partition("-")[0]) / 1000
        delay = min(max(age / 4, FIRST_UNKNOWN_DELAY) * random.uniform(0.1, 1), MAX_UNKNOWN_DELAY)
        return _rejecting(UnknownType(delay, f"this worker has no handler for the job type {type[:100]!r}"))
    if job.attempt > policy.max_attempts:
        return _rejecting(AttemptsUsedUp("the job has no attempt left"), type)
    return policy


def _rejecting(error: Exception, type: str | None = None) -> Policy:
    async def reject(_: Job) -> NoReturn:
        raise error

    return Policy(reject, is_async=True, type=type, max_attempts=0)
