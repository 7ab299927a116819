"""The workflows that the jobs of a worker continue."""

import asyncio
from collections.abc import Generator
from typing import Any

import redis

from ._address import Sentinel
from ._encoding import decode
from ._errors import code, is_missing, needs_upgrade
from ._handler_errors import PermanentError
from ._job import Job
from ._link import run_blocking
from ._queue import AsyncQueue, BlockingQueue
from ._resp import pairs
from ._workflow import AsyncWorkflow, JobWorkflow
from ._workflow_draft import Draft
from ._workflow_names import Origin, origin_of_additions, qualified_id


class JobWorkflows:
    """Has a queue for plain handlers, and one for async handlers. Each connects on first use."""

    def __init__(self, stream: str, group: str, url: str, sentinel: Sentinel | None, telemetry: bool) -> None:
        self.blocking = BlockingQueue(stream, url=url, sentinel=sentinel, group=group, telemetry=telemetry)
        self.suspending = AsyncQueue(stream, url=url, sentinel=sentinel, group=group, telemetry=telemetry)

    def of(self, job: Job) -> JobWorkflow:
        """Looks the job up at once, unless that would block an event loop."""
        workflow = _LazyWorkflow(self, job.id, job.fields.get("tenant") or None)
        if not _is_in_event_loop():
            workflow.require_draft()
        return workflow

    async def close(self) -> None:
        await self.blocking.close()
        await self.suspending.close()


class _LazyWorkflow(JobWorkflow):
    """Looks up its job once: when it is awaited, or else by a blocking call when it is first used."""

    def __init__(self, queues: JobWorkflows, job_id: str, tenant: str | None) -> None:
        super().__init__(self.require_draft, queues.blocking._workflows)
        self._queues = queues
        self._job_id = job_id
        self._tenant = tenant
        self._found: Draft | None = None
        self._awaited = AsyncWorkflow(self.require_draft, queues.suspending._workflows)

    def __await__(self) -> Generator[Any, None, AsyncWorkflow]:
        yield from self._find(self._queues.suspending).__await__()
        return self._awaited

    def require_draft(self) -> Draft:
        return self._found or run_blocking(self._find(self._queues.blocking))

    async def _find(self, queue: AsyncQueue) -> Draft:
        if self._found is None:
            draft = Draft(await _origin_of(queue, self._job_id), self._tenant)
            self._found = self._found or draft  # a concurrent call may have been first
        return self._found


def _is_in_event_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


async def _origin_of(queue: AsyncQueue, id: str) -> Origin:
    """Raises rather than guess: with a wrong origin, a retry would add the steps twice."""
    subject = f"queue {queue.name!r}: the workflow of job {id}"
    try:
        job = pairs(await queue._sender.read(["XQ.JOB", queue.name, queue._group, id]))
    except redis.ResponseError as error:
        if code(error) == "NOPERM":
            error.args = (f"{subject} needs +xq.job: {error}",)
        if not is_missing(error):
            raise
        job = {}

    if job and b"name" not in job:
        raise PermanentError(f"{subject} {needs_upgrade('0.10.0', 10)}")
    if not job or job[b"state"] == b"unknown":
        raise RuntimeError(f"{subject} cannot be determined, because group {queue._group!r} no longer knows the job")

    if job.get(b"workflow") is not None:
        return origin_of_additions(decode(job[b"workflow"]), job[b"name"])
    return Origin(qualified_id(queue.name, queue._group, id))
