"""Looks up jobs and their numbers, and waits for results."""

import dataclasses
import re
import time
from collections.abc import Awaitable, Callable
from typing import Any

import redis

from ._encoding import decode
from ._errors import backoff, ignoring_rejection, interrupts_wait, is_missing, is_unsupported, name_key
from ._handler_errors import PermanentError, PicklableError
from ._history import HistoryCheck
from ._pace import Pace
from ._records import parse_record, seconds
from ._resp import Command, pairs
from ._sender import Sender
from ._waits import Wait, Waits

POLLS_NAMES_FOR = 60.0  # seconds, after the server has rejected BLOCK with NAME

_ACTIVE = {"waiting", "running", "retrying"}
_UNKNOWN = (
    "it never existed or was forgotten, and may have succeeded; the ID is wrong, its schedule was cancelled, "
    "the queue was deleted, or the option history or history_bytes no longer covers it"
)


@dataclasses.dataclass(frozen=True)
class JobStatus:
    """The reply of XQ.JOB. What does not apply is None. Times are Unix times in seconds."""

    id: str | None = None
    state: str = "unknown"
    """scheduled, waiting, running, retrying, parked, done, dead, cancelled or unknown."""
    attempts: int | None = None
    consumer: str | None = None
    due: float | None = None
    finished: float | None = None
    error: str | None = None
    progress: str | None = None
    result: str | None = None
    dead_id: str | None = None
    redriven_as: str | None = None
    revision: str | None = None
    """None until a worker has set up the group."""
    result_dropped: bool = False
    """The job is done, but its worker could not store the result, or the history has dropped it."""
    remaining: int | None = None
    """For a job that waits for others, the number of dependencies that have not succeeded."""
    blocked_by: str | None = None
    """For a job that waits for others, a dependency whose failure blocks it."""
    type: str | None = None
    """The job's field type. It needs history, and is known from the first delivery on."""
    started: float | None = None
    """The start of the latest attempt. It needs history."""
    name: str | None = None
    """The name of the job's schedule, or the ID of its step."""
    workflow: str | None = None
    """For a step, the ID of its workflow."""


@dataclasses.dataclass(frozen=True)
class Counts:
    """The jobs of a group. dead and done are totals since its creation. A retry that is due counts as waiting."""

    waiting: int = 0
    running: int = 0
    retrying: int = 0
    parked: int = 0
    scheduled: int = 0
    dead: int = 0
    done: int = 0


class JobFailedError(PicklableError):
    """The job is dead, parked, cancelled, unknown, or blocked by a dependency. The attribute job has its status."""

    def __init__(self, id: str, job: JobStatus) -> None:
        reason = _UNKNOWN if job.state == "unknown" else job.error
        state = job.state
        if job.blocked_by is not None:
            state, reason = "blocked", f"its dependency {job.blocked_by!r} has failed"
        super().__init__(f"job {id!r} is {state}" + (f": {reason}" if reason else ""))
        self.job = job


class JobUnknownError(JobFailedError):
    """The job never existed, or the group has forgotten it. It may have succeeded."""


class ResultDroppedError(PicklableError):
    """The job is done, but its result is gone. The attribute job has its status."""

    def __init__(self, id: str, job: JobStatus) -> None:
        super().__init__(
            f"job {id!r} is done, but its result was dropped: either the worker could not store it, "
            "and has logged why, or the history has reached its limit history_bytes"
        )
        self.job = job


def is_entry_id(id: str) -> bool:
    match = re.fullmatch(r"([0-9]{1,20})-([0-9]{1,20})", id)
    return match is not None and all(int(part) < 1 << 64 for part in match.groups())


def _lacks_queue(error: BaseException) -> bool:
    """No worker has created the group yet, or it is about to set ACKWAIT."""
    return is_missing(error) or "not a work queue" in str(error)


def _cannot_block_by_name(error: BaseException) -> bool:
    return is_unsupported(error) or "cannot block with NAME" in str(error)


def _parse(reply: list[Any]) -> JobStatus:
    return parse_record(JobStatus, reply, result_dropped=bool, due=seconds, started=seconds, finished=seconds)


@dataclasses.dataclass
class _Watch:
    """What one call of result has seen of its job."""

    id: str
    type: str | None
    wait: Wait
    had_queue: bool = False
    was_known: bool = False

    def record(self, job: JobStatus, group: str) -> None:
        """Raises JobFailedError if the job will have no result, and PermanentError if it has another type."""
        if self.type is not None and job.type is not None and job.type != self.type:
            raise PermanentError(
                f"job {self.id!r} has the type {job.type!r}, not {self.type!r}: "
                "ask for its result through that type, or check the ID"
            )

        has_queue = job.revision is not None
        is_known = job.state != "unknown"
        if (self.had_queue and not has_queue) or (self.was_known and not is_known):
            raise JobUnknownError(self.id, JobStatus(id=job.id))
        self.had_queue = has_queue
        self.was_known = is_known
        self.wait.reason = f"it is {job.state}" if has_queue else f"no worker has set up the group {group!r}"
        if is_known:  # the name of a recurring schedule moves on to its next job
            self.id = job.redriven_as or job.id or self.id
        has_failed = job.blocked_by is not None or job.state not in {*_ACTIVE, "scheduled", "done"}
        if has_failed and (has_queue or is_known) and job.redriven_as is None:
            raise (JobFailedError if is_known else JobUnknownError)(self.id, job)


class Statuses:
    def __init__(self, sender: Sender, group: str, waits: Waits) -> None:
        self._sender = sender
        self._group = group
        self._waits = waits
        self._lookup: Command = ["XQ.JOB", sender.stream, group]
        self._history = HistoryCheck(waits.link, sender.stream, group)
        self._pace = Pace()
        self._polls_names_until = 0.0

    async def job(self, id: str) -> JobStatus:
        try:
            job = await self._find(id, self._sender.read)
        except redis.ResponseError as error:
            if _lacks_queue(error):
                return JobStatus()
            raise
        if job.state == "scheduled" and job.id is not None:  # this group is missing, and another has received the job
            return JobStatus(id=job.id)
        return job

    async def entry_named(self, name: str, group: str, deadline: float) -> str | None:
        """Returns the entry ID that a name finds in a group, or None also without permission for XQ.JOB."""
        command: Command = ["XQ.JOB", self._sender.stream, group, "NAME", name]
        reply = await ignoring_rejection(self._sender.read(command, deadline))
        return None if reply is None else _parse(reply).id

    async def result(self, id: str, deadline: float, type: str | None) -> str | None:
        wait = self._waits.begin(f"job {id!r}", deadline)
        watch = _Watch(id, type, wait)
        pauses = backoff()
        while self._waits.continues(wait):
            try:
                job = await self._observe(watch)
            except JobUnknownError:
                await self._history.require(watch.id, deadline)
                raise
            if job.result_dropped:
                raise ResultDroppedError(id, job)
            if job.state == "done":
                return job.result
            if job.state == "scheduled":
                pauses = backoff()
            await self._waits.pause(wait, self._pace.pause(job.due or 0) if job.state == "scheduled" else next(pauses))
        raise TimeoutError(f"timed out waiting for the result of job {watch.id!r}: {wait.reason}")

    async def _observe(self, watch: _Watch) -> JobStatus:
        """Returns the status, unless the job has failed. It is unknown while there is no answer yet."""
        wait = watch.wait
        try:
            job = await self._find(watch.id, lambda command: self._waits.link.call(command, wait.deadline))
            watch.record(job, self._group)
            while job.revision and job.state in {*_ACTIVE, "scheduled"} and self._waits.continues(wait):
                await self._history.require_if_due(watch.id, wait.deadline)
                if not self._can_block(job):
                    break
                job = await self._block(watch.id, job, wait)
                watch.record(job, self._group)
            return job
        except redis.RedisError as error:
            name_key(error, self._sender.stream)
            if _lacks_queue(error):
                watch.record(JobStatus(), self._group)
            elif not interrupts_wait(error):
                raise
            wait.note_error(error)
            return JobStatus()

    async def counts(self) -> Counts:
        info = await self._info(self._group) or await self._info()
        if info is None:
            return Counts()
        group = next((group for group in map(pairs, info[b"groups"]) if decode(group[b"name"]) == self._group), None)
        if group is None:  # a worker creates it at the first entry
            return Counts(waiting=info[b"length"], scheduled=info[b"scheduled"])
        parked = group[b"parked"]
        return Counts(
            waiting=group[b"lag"] + group[b"pending"] - group[b"in-flight"] - group[b"held"] - parked,
            running=group[b"in-flight"],
            retrying=group[b"held"],
            parked=parked,
            scheduled=info[b"scheduled"],
            dead=group[b"dead"],
            done=group[b"acked"],
        )

    async def _info(self, *group: str) -> dict[bytes, Any] | None:
        try:
            return pairs(await self._sender.read(["XQ.INFO", self._sender.stream, *group]))
        except redis.ResponseError as error:
            if is_missing(error):
                return None
            raise

    async def _find(self, id: str, call: Callable[[Command], Awaitable[Any]]) -> JobStatus:
        """The name of a schedule can look like an entry ID, as 2027-01 does."""
        job = await self._ask([id], call) if is_entry_id(id) else None
        if job is not None and job.state != "unknown":
            return job
        named = await self._ask(["NAME", id], call)
        return job if job is not None and named.state == "unknown" else named

    async def _ask(self, words: Command, call: Callable[[Command], Awaitable[Any]]) -> JobStatus:
        """With ORNEW, the server also answers before a worker has set up the group."""
        return _parse(await call([*self._lookup, *words, "ORNEW"]))

    def _can_block(self, job: JobStatus) -> bool:
        if job.id is None:  # it can be scheduled for days
            return self._waits.can_block_long and time.monotonic() >= self._polls_names_until
        return self._waits.can_block

    async def _block(self, id: str, job: JobStatus, wait: Wait) -> JobStatus:
        """Returns the next status of a job, or the same if the server cannot block for it."""
        selector: Command = ["NAME", id] if job.id is None else [id]
        # The name of a recurring schedule moves on to its next job, so the wait must learn the ID of this one.
        since = ["SINCE", job.revision] if job.id is None and job.due is not None and job.revision else []
        try:
            return _parse(await self._waits.block(wait, [*self._lookup, *selector], since))
        except redis.ResponseError as error:
            if job.id is not None or not _cannot_block_by_name(error):
                raise
            self._polls_names_until = time.monotonic() + POLLS_NAMES_FOR
            return job
