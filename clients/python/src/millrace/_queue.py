"""Producers."""

import math
import time
import uuid
from collections.abc import Callable, Mapping
from typing import Any

import redis

from ._connection import (
    DEFAULT_URL,
    BlockingLink,
    Command,
    Link,
    Sentinel,
    backoff,
    is_transient,
    may_have_run,
    name_key,
    run_blocking,
)
from ._job import Duration, check, check_name, decode, encode, milliseconds

RETRY_FOR = 30.0  # well within the server's default deduplication window of 100 s
SHARED_PRODUCER = "jobs"  # the Node package uses the same one, so IDs are deduplicated across both


class UnknownOutcomeError(Exception):
    """The command may have taken effect, and cannot be repeated safely."""


class AsyncQueue:
    """Queue for asyncio programs."""

    _link_class = Link

    def __init__(self, name: str, *, url: str = DEFAULT_URL, sentinel: Sentinel | None = None) -> None:
        self.name = check_name("the name of the queue", name)
        self._link = self._link_class(url, sentinel, size=32)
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
        check(isinstance(fields, Mapping) and len(fields) > 0, "a job", "a mapping with at least one field", fields)
        entry: Command = ["*", *(encode(word) for pair in fields.items() for word in pair)]
        name = uuid.uuid4().hex if id is None else check_name("id", id)
        if cron is not None:
            if id is None or delay is not None:
                raise ValueError("cron needs an id, which names the schedule, and cannot be combined with delay")
            zone = [] if time_zone is None else ["TZ", check_name("time_zone", time_zone)]
            await self._call(lambda: ["XQ.SCHEDULE", self.name, name, "CRON", check_name("cron", cron), *zone, *entry])
            return name
        if time_zone is not None:
            raise ValueError("time_zone needs cron")
        if delay is not None and (delay_ms := milliseconds("delay", delay)):
            await self._add_delayed(name, time.monotonic() + delay_ms / 1000, entry)
            return name
        producer = self._producer if id is None else SHARED_PRODUCER
        reply, _ = await self._call(lambda: ["XADD", self.name, "IDMP", producer, name, *entry])
        return decode(reply)

    async def cancel(self, id: str) -> bool:
        """See Queue.cancel."""
        reply, repeated = await self._call(lambda: ["XQ.CANCEL", self.name, check_name("id", id)])
        if repeated and not reply:
            raise UnknownOutcomeError(f"{id!r} may have been cancelled: a reply was lost, and it is not scheduled")
        return bool(reply)

    async def close(self) -> None:
        await self._link.close()

    async def _add_delayed(self, name: str, due: float, entry: Command) -> None:
        """NX detects a repetition only until the job is due, because its name is then free again."""

        def command() -> Command:
            left = max(0, math.ceil((due - time.monotonic()) * 1000))
            return ["XQ.SCHEDULE", self.name, name, "NX", "IN", left, *entry]

        reply, repeated = await self._call(command, due)
        if reply == 1 and repeated and time.monotonic() >= due:
            raise UnknownOutcomeError(f"delayed job {name!r} may run twice: a retry ended after its due time")

    async def _call(self, command: Callable[[], Command], due: float = math.inf) -> tuple[Any, bool]:
        """Returns the reply, and whether an earlier attempt may have run. If so, none is sent after due."""
        deadline = time.monotonic() + RETRY_FOR
        repeated = False
        pauses = backoff()
        while True:
            try:
                return await self._link.call(command()), repeated
            except redis.RedisError as error:
                if may_have_run(error):
                    repeated = True
                    deadline = min(deadline, due)
                if is_transient(error):
                    await self._link.sleep(next(pauses))
                    if time.monotonic() < deadline:
                        continue
                if repeated:
                    text = f"queue {self.name!r}: {command()[0]!s} may have taken effect: {error}"
                    raise UnknownOutcomeError(text) from error
                name_key(error, self.name)
                raise


class _BlockingQueue(AsyncQueue):
    _link_class = BlockingLink


class Queue:
    """Adds jobs to a stream or topic. Threads can share it."""

    def __init__(self, name: str, *, url: str = DEFAULT_URL, sentinel: Sentinel | None = None) -> None:
        self.name = name
        self._queue = _BlockingQueue(name, url=url, sentinel=sentinel)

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
        return run_blocking(self._queue.add(fields, id=id, delay=delay, cron=cron, time_zone=time_zone))

    def cancel(self, id: str) -> bool:
        """Removes a delayed job or a cron schedule. Returns False if none with this id is waiting.

        Raises UnknownOutcomeError if a reply was lost, and the job is no longer scheduled.
        """
        return run_blocking(self._queue.cancel(id))

    def close(self) -> None:
        run_blocking(self._queue.close())
