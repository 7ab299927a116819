"""The worker of typed jobs."""

from collections.abc import Callable, Iterable
from functools import partial

from ._address import DEFAULT_URL, Sentinel
from ._checks import Duration, check, check_count, check_flag
from ._job import Job
from ._job_type import TypedHandler
from ._policy import AttemptsUsedUp, Policy, rejecting, returning
from ._settings import Retention, Settings
from ._typed import not_typed
from ._typed_group import TYPED_GROUP, Order, TypedGroup
from ._worker import BaseWorker


class TypedWorker(BaseWorker):
    """Runs typed jobs, each with the handler and the limits of its type, and stores their results.

    It asks the server only for jobs of its types, and returns any other without using an attempt. It keeps the
    order of each key, or with prioritized runs the highest priority first, or with fair serves each tenant in turn.
    tenant_limit then limits the running jobs of a tenant, across all workers. The other arguments are those of Worker.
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
        fair: bool = False,
        tenant_limit: int | None = None,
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
        order = _order_of(prioritized, fair, tenant_limit)

        super().__init__(
            name,
            TYPED_GROUP,
            partial(_policy_of, policies),
            Settings(
                retention, ack_wait=ack_wait, history=history, rate=rate, per_shard=per_shard, key_limit=tenant_limit
            ),
            url=url,
            sentinel=sentinel,
            typed=TypedGroup(name, list(policies), attempts, order),
            keeps_results=True,
            concurrency=concurrency,
            drain=drain,
            on_ready=on_ready,
            telemetry=telemetry,
        )


def _order_of(prioritized: bool, fair: bool, tenant_limit: int | None) -> Order:
    check_flag("prioritized", prioritized)
    check_flag("fair", fair)
    if prioritized and fair:
        raise ValueError("a worker cannot be both prioritized and fair: a queue has one order")
    if tenant_limit is not None:
        check_count("tenant_limit", tenant_limit)
        check(fair, "fair", "True along with tenant_limit", fair)

    if fair:
        return "tenant"
    return "priority" if prioritized else "key"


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
        return rejecting(not_typed(job, "it needs the fields type and data"))
    policy = policies.get(type)
    if policy is None:
        return returning(job, f"this worker has no handler for the job type {type[:100]!r}")
    if job.attempt > policy.max_attempts:
        return rejecting(AttemptsUsedUp("the job has no attempt left"), type)
    return policy
