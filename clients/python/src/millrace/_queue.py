"""Producers."""

import dataclasses
import math
import os
import time
import uuid
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any, TypeVar

from ._address import DEFAULT_URL, Address, Sentinel
from ._bulk import Bulk, Fields
from ._checks import Duration, check, check_name, check_timeout, delay_milliseconds, milliseconds
from ._encoding import decode, encode_fields
from ._feature import Feature
from ._link import BlockingLink, Link, run_blocking
from ._preflight import Preflight
from ._resp import Command
from ._running import current_job, current_job_id, other_running_jobs
from ._sender import DEFAULT_TIMEOUT, SHARED_PRODUCER, Sender, UnknownOutcomeError, default_deadline
from ._slots import UNLIMITED
from ._status import Counts, JobStatus, Statuses, is_entry_id
from ._telemetry import load_telemetry, sending, with_trace
from ._waits import WAIT_CONNECTIONS, Waits, deadline_of
from ._workflow import AsyncWorkflow, Backend, Workflow
from ._workflow_adder import WorkflowAdder
from ._workflow_draft import Draft
from ._workflow_names import Origin, check_workflow_id, qualified_id
from ._workflow_operations import WorkflowOperations

T = TypeVar("T")

_job_type: ContextVar[str | None] = ContextVar("job_type", default=None)


@contextmanager
def of_type(type: str) -> Iterator[None]:
    """Marks a call of add or result as that for a typed job.

    It is not a keyword: the functions for typed jobs call the methods of a subclass, which would reject one.
    """
    token = _job_type.set(type)
    try:
        yield
    finally:
        _job_type.reset(token)


@dataclasses.dataclass(slots=True, kw_only=True)
class _NewJob:
    """A job that does not recur."""

    name: str
    is_named: bool
    """The name is the program's ID, and not a random one."""
    type: str | None
    """Only a typed job has one."""
    entry: Command
    due: float
    deadline: float


def _recurrence(
    id: str | None, delay: Duration | None, every: Duration | None, cron: str | None, time_zone: str | None
) -> Command:
    """Returns the options of XQ.SCHEDULE, or none for a job that runs once."""
    if cron is not None:
        if id is None or delay is not None or every is not None:
            raise ValueError("cron needs an id, which names the schedule, and cannot be combined with delay or every")
        zone = [] if time_zone is None else ["TZ", check_name("time_zone", time_zone)]
        return ["CRON", check_name("cron", cron), *zone]
    if time_zone is not None:
        raise ValueError("time_zone needs cron")
    if every is None:
        return []
    if id is None:
        raise ValueError("every needs an id, which names the schedule")
    interval = milliseconds("every", every)
    check(interval >= 1000, "every", "at least a second", every)
    return ["IN", interval if delay is None else delay_milliseconds(delay), "EVERY", interval, "KEEPDUE"]


class AsyncQueue:
    """Queue for asyncio programs. It belongs to no event loop."""

    _link_class = Link
    _connections = 32

    def __init__(
        self,
        name: str,
        *,
        url: str = DEFAULT_URL,
        sentinel: Sentinel | None = None,
        group: str = "workers",
        telemetry: bool = False,
    ) -> None:
        self.name = check_name("the name of the queue", name)
        address = Address(url, sentinel)
        self._link = self._link_class(address, self._connections)
        self._sender = Sender(name, self._link)
        self._waits = Waits(name, self._link_class(address, WAIT_CONNECTIONS))
        self._statuses = Statuses(self._sender, check_name("group", group), self._waits)
        self._group = group
        self._preflight = Preflight(self._sender, group)
        self._telemetry = load_telemetry(telemetry, name)
        self._producer = uuid.uuid4().hex
        self._adds_begun = 0
        self._adds_ended = 0
        self._dedup = Feature()  # level 9
        self._same_type = Feature()  # level 10

        operations = WorkflowOperations(self._sender, self._waits)
        adder = WorkflowAdder(self._sender, group, self._preflight, operations, self._telemetry)
        self._workflows = Backend(adder.add, operations)

    async def add(
        self,
        fields: Mapping[str, object],
        *,
        id: str | None = None,
        delay: Duration | None = None,
        every: Duration | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
        timeout: Duration = DEFAULT_TIMEOUT,
    ) -> str:
        """See Queue.add."""
        deadline = time.monotonic() + check_timeout(timeout)
        words = encode_fields(fields)
        name = os.urandom(16).hex() if id is None else check_name("id", id)
        if recurrence := _recurrence(id, delay, every, cron, time_zone):
            await self._add_recurring(name, [*recurrence, "*", *words], deadline)
            return name

        delay_ms = 0 if delay is None else delay_milliseconds(delay)
        with sending(self._telemetry, 1, _job_type.get()) as trace:
            job = _NewJob(
                name=name,
                is_named=id is not None,
                type=_job_type.get(),
                entry=["*", *with_trace(words, trace)],
                due=time.monotonic() + delay_ms / 1000,
                deadline=deadline,
            )
            without_dedup = partial(self._add_delayed if delay_ms else self._add_now, job)
            if id is None or delay is None:
                return await without_dedup()
            return await self._dedup.use(partial(self._add_deduplicated, job), without_dedup)

    async def add_many(
        self,
        jobs: Iterable[Fields] | AsyncIterable[Fields],
        *,
        id: Callable[[Fields], str] | None = None,
        timeout: Duration = DEFAULT_TIMEOUT,
    ) -> int:
        """See Queue.add_many."""
        check(id is None or callable(id), "id", "a function of a job's fields", id)
        return await Bulk(self._sender, id, check_timeout(timeout), self._telemetry).add(jobs)

    def workflow(self, id: str | None = None) -> AsyncWorkflow:
        """See Queue.workflow."""
        draft = self._new_draft(id)
        return AsyncWorkflow(lambda: draft, self._workflows)

    async def job(self, id: str) -> JobStatus:
        """See Queue.job."""
        return await self._statuses.job(check_name("id", id))

    async def result(self, id: str, *, timeout: Duration | None = None) -> str | None:
        """See Queue.result."""
        return await self._statuses.result(check_name("id", id), deadline_of(timeout), _job_type.get())

    async def counts(self) -> Counts:
        """See Queue.counts."""
        return await self._statuses.counts()

    async def cancel(self, id: str) -> bool:
        """See Queue.cancel."""
        return await self._remove("XQ.CANCEL", check_name("id", id))

    async def abort(self, id: str) -> bool:
        """See Queue.abort."""
        if is_entry_id(check_name("id", id)) and await self._remove("XQ.ABORT", id):
            return True
        if await self.cancel(id):
            return True
        job = await self._statuses.job(id)
        while job.redriven_as is not None:
            job = await self._statuses.job(job.redriven_as)
        if job.id is not None and job.state == "waiting" and job.revision is None:  # XQ.ABORT may find no queue yet
            return await self._remove("XQ.ABORT", job.id) or await self._remove("XDEL", job.id)
        return job.id is not None and job.id != id and await self._remove("XQ.ABORT", job.id)

    async def close(self) -> None:
        """See Queue.close."""
        self._link.close()
        self._waits.close()

    @contextmanager
    def _adding(self) -> Iterator[Callable[[], int]]:
        """Yields a function that counts the adds that overlap this one. Each can displace its ID."""
        ended = self._adds_ended
        self._adds_begun += 1
        try:
            yield lambda: self._adds_begun - ended
        finally:
            self._adds_ended += 1

    async def _add_now(self, job: _NewJob) -> str:
        # Forked processes must not displace each other's IDs.
        producer = SHARED_PRODUCER if job.is_named else f"{self._producer}-{os.getpid()}"
        id = " ".join([job.type, job.name]) if job.type and job.is_named else job.name
        command: Command = ["XADD", self.name, "IDMP", producer, id, *job.entry]
        with self._adding() as count_ids:
            return decode(await self._sender.add(partial(self._link.call, command), job.deadline, count_ids))

    async def _add_recurring(self, name: str, words: Command, deadline: float) -> None:
        async def schedule(same_type: Command) -> None:
            await self._sender.write_idempotent(["XQ.SCHEDULE", self.name, name, *same_type, *words], deadline)

        await self._with_same_type(_job_type.get(), schedule)

    async def _add_deduplicated(self, job: _NewJob) -> str:
        """DEDUP detects a repetition also after the due time."""
        conditions: Command = ["DEDUP", "ONCE"] if job.type else ["DEDUP"]
        if predecessor := await self._find_running(job) or current_job_id(self.name):
            conditions = [*conditions, "EXCEPT", predecessor]

        async def schedule(same_type: Command) -> None:
            send = partial(self._schedule, job, [*conditions, *same_type])
            with self._adding() as count_ids:
                await self._sender.add(send, job.deadline, count_ids, "XQ.SCHEDULE", job.due)

        await self._with_same_type(job.type, schedule)
        return job.name

    async def _find_running(self, job: _NewJob) -> str | None:
        """Returns the ID of the job that the name of a new job finds, if another handler of this process runs it."""
        # A typed job's ID promises that a repeated call adds nothing during the run.
        running = [] if job.type else other_running_jobs(self.name)
        for group in {other.group for other in running}:
            id = await self._statuses.entry_named(job.name, group, job.deadline)
            if any(other.id == id for other in running):
                return id
        return None

    async def _add_delayed(self, job: _NewJob) -> str:
        """NX detects a repetition only until the job is due, because its name is then free again.

        ONCE detects it while the server knows the job, so it is for names that programs do not reuse.
        """

        async def safe_until(_: float) -> float:
            return job.due

        send = partial(self._schedule, job, ["ONCE" if job.type or not job.is_named else "NX"])
        reply, repeated = await self._sender.write("XQ.SCHEDULE", send, job.deadline, safe_until)
        if reply == 1 and repeated and time.monotonic() >= job.due:
            raise UnknownOutcomeError(f"delayed job {job.name!r} may run twice: a retry ended after its due time")
        return job.name

    def _schedule(self, job: _NewJob, conditions: Command, limit: float) -> Awaitable[Any]:
        left = max(0, math.ceil((job.due - time.monotonic()) * 1000))
        return self._link.call(["XQ.SCHEDULE", self.name, job.name, *conditions, "IN", left, *job.entry], limit)

    async def _with_same_type(self, type: str | None, send: Callable[[Command], Awaitable[T]]) -> T:
        """Calls send with the option that keeps a typed job from taking the name of another type's job."""
        if type is None:
            return await send([])
        return await self._same_type.use(lambda: send(["SAMETYPE"]), lambda: send([]))

    def _new_draft(self, id: str | None) -> Draft:
        """The ID of the current job is qualified outside its queue and group, where another job can have it too."""
        id = os.urandom(16).hex() if id is None else check_workflow_id(id)
        job = current_job()
        if job is None:
            return Draft(Origin(id), None)

        is_own = job.stream == self.name and job.group == self._group
        if id == job.id and not is_own:
            id = qualified_id(job.stream, job.group, id)
        return Draft(Origin(id), job.tenant)

    async def _remove(self, command: str, id: str) -> bool:
        reply, repeated = await self._sender.write_idempotent([command, self.name, id], default_deadline())
        removed = reply not in (0, [0])
        if repeated and not removed:
            raise UnknownOutcomeError(f"{id!r} may have been cancelled: a reply was lost, and it is no longer waiting")
        return removed


class BlockingQueue(AsyncQueue):
    """The inside of a Queue. Its coroutines are for run_blocking."""

    _link_class = BlockingLink
    _connections = UNLIMITED  # one for each thread


class Queue:
    """Adds jobs to a stream or topic, and follows them in a group. Threads and forked processes can share it."""

    def __init__(
        self,
        name: str,
        *,
        url: str = DEFAULT_URL,
        sentinel: Sentinel | None = None,
        group: str = "workers",
        telemetry: bool = False,
    ) -> None:
        self.name = name
        self._queue = BlockingQueue(name, url=url, sentinel=sentinel, group=group, telemetry=telemetry)

    def add(
        self,
        fields: Mapping[str, object],
        *,
        id: str | None = None,
        delay: Duration | None = None,
        every: Duration | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
        timeout: Duration = DEFAULT_TIMEOUT,
    ) -> str:
        """Adds a job, and returns its entry ID or, with delay, every or cron, the name of its schedule.

        A repeated id adds nothing within the stream's deduplication window. Jobs with a delay, even one
        of 0 or less, have IDs of their own, and their window begins at the due time. Cancelling such a job frees
        its id, and while this process runs the job, it can add a successor with that id.

        Raises UnknownOutcomeError if retries cannot determine within timeout whether the job was added.
        """
        return run_blocking(
            self._queue.add(fields, id=id, delay=delay, every=every, cron=cron, time_zone=time_zone, timeout=timeout)
        )

    def add_many(
        self, jobs: Iterable[Fields], *, id: Callable[[Fields], str] | None = None, timeout: Duration = DEFAULT_TIMEOUT
    ) -> int:
        """Adds jobs in batches, in bounded memory, and returns their number. Raises AddManyError.

        id returns the ID that deduplicates a job, as in add. timeout applies to each batch.
        """
        return run_blocking(self._queue.add_many(iter(jobs), id=id, timeout=timeout))

    def workflow(self, id: str | None = None) -> Workflow:
        """Returns the workflow with this ID, by default a random one, to add steps or to follow it. It sends nothing.

        A handler uses job.workflow for its own queue. For another queue, it passes job.id, so that a retry adds no step
        twice; the workflow's id then also names the job's queue and group. In a fair queue, a handler's steps inherit
        the tenant of its job.
        """
        draft = self._queue._new_draft(id)
        return Workflow(lambda: draft, self._queue._workflows)

    def job(self, id: str) -> JobStatus:
        """Returns the status of a job. id is what add has returned."""
        return run_blocking(self._queue.job(id))

    def result(self, id: str, *, timeout: Duration | None = None) -> str | None:
        """Waits until a job is done, also through outages, and returns its result, or None if it has none.

        Raises JobFailedError if the job ends otherwise or is blocked, or its subclass JobUnknownError if the group has
        no record of it. Raises ResultDroppedError if the result is gone, NoHistoryError if the workers lack the option
        history, or TimeoutError.
        """
        return run_blocking(self._queue.result(id, timeout=timeout))

    def counts(self) -> Counts:
        """Returns the number of jobs in each state."""
        return run_blocking(self._queue.counts())

    def cancel(self, id: str) -> bool:
        """Removes a delayed job or a recurring schedule. Returns False if none with this id is waiting.

        Raises UnknownOutcomeError if a reply was lost, and the job is no longer scheduled.
        """
        return run_blocking(self._queue.cancel(id))

    def abort(self, id: str) -> bool:
        """Like cancel, but also cancels a job that is waiting or running, in all groups."""
        return run_blocking(self._queue.abort(id))

    def close(self) -> None:
        """Closes the connections. The waits for jobs and workflows raise RuntimeError."""
        run_blocking(self._queue.close())
