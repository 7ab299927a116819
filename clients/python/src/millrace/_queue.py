"""Producers."""

import asyncio
import time
import uuid
from collections.abc import Mapping
from typing import Any

import redis

from ._connection import DEFAULT_URL, AsyncLink, Command, Link, Sentinel, backoff, is_transient, may_have_run
from ._job import Duration, decode, encode, milliseconds

RETRY_FOR = 30.0  # well within the server's default deduplication window of 100 s
SHARED_PRODUCER = "jobs"  # the Node package uses the same one, so IDs are deduplicated across both


class UnknownOutcomeError(Exception):
    """The command may have taken effect, and cannot be repeated safely."""


class _Request:
    """A command that is safe to repeat until its deadline. It does no I/O, so both queues share it."""

    def __init__(self, command: Command, name: str | None = None, delay_ms: int | None = None) -> None:
        self._command = command
        self._name = name
        self._deadline = time.monotonic() + RETRY_FOR
        self._due = None if delay_ms is None else time.monotonic() + delay_ms / 1000
        self._uncertain = False
        self._pauses = backoff()

    def command(self) -> Command:
        if self._due is None:
            return self._command
        self._check_not_due()
        left = max(0, int((self._due - time.monotonic()) * 1000) + 1)
        return [*self._command[:3], "NX", "IN", left, *self._command[3:]]

    def pause_after(self, error: redis.RedisError) -> float:
        """Returns the time to wait before the next attempt, or raises the request's error."""
        self._uncertain |= may_have_run(error)
        if is_transient(error) and time.monotonic() < self._deadline:
            return next(self._pauses)
        if self._uncertain:
            raise UnknownOutcomeError(f"{self._command[0]!s} may have taken effect: {error}") from error
        raise error

    def result(self, reply: Any) -> str:
        if reply == 1:  # the name was free: an earlier attempt has either failed, or become a job already
            self._check_not_due()
        return self._name or (decode(reply) if isinstance(reply, bytes) else str(reply))

    def _check_not_due(self) -> None:
        if self._uncertain and self._due is not None and time.monotonic() >= self._due:
            raise UnknownOutcomeError(f"delayed job {self._name!r} may have been added, and is past its due time")


def _add(
    stream: str,
    producer: str,
    fields: Mapping[str, object],
    id: str | None,
    delay: Duration | None,
    cron: str | None,
    time_zone: str | None,
) -> _Request:
    if not fields:
        raise ValueError("a job needs at least one field")
    if id is not None and not (isinstance(id, str) and id):
        raise ValueError(f"id must be a non-empty string, not {id!r}")
    if cron is not None and (id is None or delay is not None):
        raise ValueError("cron needs an id, which names the schedule, and cannot be combined with delay")
    if time_zone is not None and cron is None:
        raise ValueError("time_zone needs cron")
    entry: Command = ["*", *(encode(word) for pair in fields.items() for word in pair)]
    name = uuid.uuid4().hex if id is None else id
    if cron is not None:
        zone = [] if time_zone is None else ["TZ", time_zone]
        return _Request(["XQ.SCHEDULE", stream, name, "CRON", cron, *zone, *entry], name)
    if delay_ms := milliseconds("delay", delay or 0):
        return _Request(["XQ.SCHEDULE", stream, name, *entry], name, delay_ms)
    return _Request(["XADD", stream, "IDMP", producer if id is None else SHARED_PRODUCER, name, *entry])


class Queue:
    """Adds jobs to a stream or topic. Threads can share it."""

    def __init__(self, name: str, *, url: str = DEFAULT_URL, sentinel: Sentinel | None = None) -> None:
        self.name = name
        self._link = Link(url, sentinel)
        self._producer = uuid.uuid4().hex

    def add(
        self,
        fields: Mapping[str, object],
        *,
        id: str | None = None,
        delay: Duration | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
    ) -> str:
        """Adds a job, and returns its entry ID or, with delay or cron, the name of its schedule.

        A repeated id adds nothing within the stream's deduplication window, or while its delayed job
        waits. Raises UnknownOutcomeError if retries cannot determine whether the job was added.
        """
        return self._send(_add(self.name, self._producer, fields, id, delay, cron, time_zone))

    def cancel(self, id: str) -> None:
        """Removes a delayed job that is not yet due, or a cron schedule, if it exists."""
        self._send(_Request(["XQ.CANCEL", self.name, id]))

    def close(self) -> None:
        self._link.close()

    def _send(self, request: _Request) -> str:
        while True:
            try:
                return request.result(self._link.call(request.command()))
            except redis.RedisError as error:
                time.sleep(request.pause_after(error))


class AsyncQueue:
    """Queue for asyncio programs."""

    def __init__(self, name: str, *, url: str = DEFAULT_URL, sentinel: Sentinel | None = None) -> None:
        self.name = name
        self._link = AsyncLink(url, sentinel, size=32)
        self._producer = uuid.uuid4().hex

    async def add(
        self,
        fields: Mapping[str, object],
        *,
        id: str | None = None,
        delay: Duration | None = None,
        cron: str | None = None,
        time_zone: str | None = None,
    ) -> str:
        """See Queue.add."""
        return await self._send(_add(self.name, self._producer, fields, id, delay, cron, time_zone))

    async def cancel(self, id: str) -> None:
        """See Queue.cancel."""
        await self._send(_Request(["XQ.CANCEL", self.name, id]))

    async def close(self) -> None:
        await self._link.close()

    async def _send(self, request: _Request) -> str:
        while True:
            try:
                return request.result(await self._link.call(request.command()))
            except redis.RedisError as error:
                await asyncio.sleep(request.pause_after(error))
