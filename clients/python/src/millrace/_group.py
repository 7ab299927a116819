"""The commands of one consumer in a consumer group."""

import asyncio
import os
import re
import socket
import uuid
from collections.abc import Container, Sequence
from typing import Any

import redis

from ._connection import Command, Link, Sentinel, code, is_transient, name_key
from ._job import MAX_DELAY_MS, Duration, Job, check, check_count, check_name, decode, milliseconds

BLOCK_MS = 500  # also the time that a shutdown can take to begin
DEFAULT_ACK_WAIT_MS = 30_000
MISSING_GROUP = "millrace-settings-check"  # the server checks permissions and settings before it reports NOGROUP

# Settings have one argument, except for these.
_ARGUMENTS = {b"EXCLUSIVE": 0, b"PERSHARD": 0, b"BACKOFF": 2, b"DEADLETTER": 2, b"FILTER": 2, b"RATE": 2, b"KEYRATE": 2}


def _pairs(words: list[Any]) -> dict[Any, Any]:
    return dict(zip(words[::2], words[1::2], strict=True))


def _is_missing(error: redis.ResponseError) -> bool:
    return code(error) == "NOGROUP" or str(error) == "no such key"


class Settings:
    """The settings that a program names. None keeps the value on the server."""

    def __init__(
        self,
        ack_wait: Duration | None,
        max_attempts: int | None,
        dead_letter: str | None,
        backoff: tuple[Duration, Duration] | None,
        order_by: str | None,
        batch: int | None,
        exclusive: bool | None,
    ) -> None:
        self.names_ack_wait = ack_wait is not None
        self._max_attempts = None if max_attempts is None else check_count("max_attempts", max_attempts)
        self._dead_letter = None if dead_letter is None else check_name("dead_letter", dead_letter)
        check(dead_letter is None or max_attempts is not None, "max_attempts", "set along with dead_letter", None)
        self._options: list[str | int] = []
        if ack_wait is not None:
            ack_wait_ms = milliseconds("ack_wait", ack_wait)
            check(100 <= ack_wait_ms <= MAX_DELAY_MS, "ack_wait", "from 0.1 seconds to 30 days", ack_wait)
            self._options += ["ACKWAIT", ack_wait_ms]
        if backoff is not None:
            check(isinstance(backoff, tuple | list) and len(backoff) == 2, "backoff", "(first, longest)", backoff)
            self._options += ["BACKOFF", *(milliseconds("backoff", delay) for delay in backoff)]
        if order_by is not None:
            self._options += ["ORDERBY", check_name("order_by", order_by)]
        if batch is not None:
            self._options += ["BATCH", check_count("batch", batch)]
        if exclusive is not None:
            check(isinstance(exclusive, bool), "exclusive", "a boolean", exclusive)
            self._options += ["EXCLUSIVE"] if exclusive else ["UNSET", "EXCLUSIVE"]

    def options(self, current_dead_letter: str) -> Command:
        """Returns the options of XQ.ALTER."""
        if self._max_attempts is None:
            return self._options
        return ["DEADLETTER", self._max_attempts, self._dead_letter or current_dead_letter, *self._options]


class Group:
    """Reads, results and heartbeats use separate connections, so none waits for another."""

    def __init__(self, stream: str, name: str, settings: Settings, url: str, sentinel: Sentinel | None) -> None:
        self._stream = check_name("the name of the queue", stream)
        self._name = check_name("group", name)
        self._settings = settings
        self._consumer = f"{socket.gethostname()}-{os.getpid()}-{uuid.uuid4().hex[:8]}"
        self._reads = Link(url, sentinel, size=1)
        self._results = Link(url, sentinel, size=8)
        self._heartbeats = Link(url, sentinel, size=1)
        self._rules = Link(url, sentinel, size=1)  # XQ.INFO waits for every shard of a topic
        has_hash_tag = re.match(r"[^{]*\{[^}]+\}", stream)
        self._dead_letter = f"{stream}.dead" if has_hash_tag else f"{{{stream}}}.dead"
        self.ack_wait = 0.0
        self.order_by: str | None = None
        self.sequential = False  # all jobs are in one order
        # XQ.NACK cannot name a delivery. So if the server may have taken a job back, its XQ.NACK must
        # not overlap a read, which could deliver the job again. Both hold this lock.
        self.turn = asyncio.Lock()

    async def join(self) -> None:
        """Creates the group if it is missing, and sets the named settings."""
        created = False
        try:
            try:
                is_new = await self.load_rules()
            except redis.ResponseError as error:
                if not _is_missing(error):
                    raise
                created = await self._create()
                is_new = await self.load_rules()
            if not self.ack_wait and not self._settings.names_ack_wait and not is_new:
                raise ValueError(f"group {self._name!r} of {self._stream!r} is not a work queue: pass ack_wait")
            if options := self._changes(is_queue=self.ack_wait > 0):
                await self._reads.call(["XQ.ALTER", self._stream, "GROUP", self._name, *options])
                created = False
                await self.load_rules()
        except redis.ResponseError as error:
            name_key(error, self._stream)
            if created and not is_transient(error):  # below feature level 5, the server checks no values in advance
                left = f"group {self._name!r} of {self._stream!r} was created without its settings"
                error.args = (f"{error}; {left}: correct them, or delete the group",)
            raise

    async def _create(self) -> bool:
        """Creates the group if the server accepts its settings. Returns False if another client was first."""
        try:
            await self._reads.call(["XQ.ALTER", self._stream, "GROUP", MISSING_GROUP, *self._changes(is_queue=False)])
        except redis.ResponseError as error:
            if not _is_missing(error):
                raise
        try:
            await self._reads.call(["XGROUP", "CREATE", self._stream, self._name, 0, "MKSTREAM"])
        except redis.ResponseError as error:
            if code(error) != "BUSYGROUP":
                raise
            return False
        return True

    def _changes(self, is_queue: bool) -> Command:
        """Returns the options of XQ.ALTER."""
        options = self._settings.options(self._dead_letter)
        return options if is_queue or self._settings.names_ack_wait else ["ACKWAIT", DEFAULT_ACK_WAIT_MS, *options]

    async def load_rules(self) -> bool:
        """Reads the settings that concern a worker. Returns whether the group has never delivered a job."""
        info = _pairs(_pairs(await self._rules.call(["XQ.INFO", self._stream, self._name]))[b"groups"][0])
        words = iter(info[b"settings"])
        settings = {name: [next(words) for _ in range(_ARGUMENTS.get(name, 1))] for name in words}
        self.ack_wait = int(settings.get(b"ACKWAIT", [0])[0]) / 1000
        self.order_by = decode(settings[b"ORDERBY"][0]) if b"ORDERBY" in settings else None
        self.sequential = b"EXCLUSIVE" in settings and self.order_by is None
        if b"DEADLETTER" in settings:
            self._dead_letter = decode(settings[b"DEADLETTER"][1])
        return not info[b"deliveries"] and not info[b"pending"]

    async def read(self, count: int) -> list[Job]:
        # In a work queue, CLAIM only adds the delivery counts to the reply.
        options: Command = ["COUNT", count, "BLOCK", BLOCK_MS, "CLAIM", DEFAULT_ACK_WAIT_MS]
        reply = await self._reads.call(
            ["XREADGROUP", "GROUP", self._name, self._consumer, *options, "STREAMS", self._stream, ">"]
        )
        return [
            Job(decode(id), _pairs([decode(word) for word in words]), deliveries + 1)
            for id, words, _, deliveries in (reply[0][1] if reply else [])
        ]

    async def ack(self, ids: Sequence[str]) -> None:
        await self._results.call(["XACK", self._stream, self._name, *ids])

    async def nack(self, mode: str, ids: Sequence[str], options: Command = ()) -> None:
        await self._results.call(
            ["XQ.NACK", self._stream, self._name, self._consumer, mode, "IDS", len(ids), *ids, *options]
        )

    async def touch(self, ids: Sequence[str]) -> list[bool]:
        """Renews the leases. Returns for each job whether this consumer still owns it."""
        reply = await self._heartbeats.call(
            ["XQ.TOUCH", self._stream, self._name, self._consumer, "IDS", len(ids), *ids]
        )
        return [result == 1 for result in reply]

    async def release_except(self, held: Container[str]) -> None:
        """Releases the jobs that the consumer owns but does not hold, as after a lost reply."""
        start = "-"
        while page := await self._pending(start):
            if ids := [id for id in page if id not in held]:
                await self.nack("SILENT", ids)
            start = "(" + page[-1]

    async def leave(self) -> None:
        """Deletes the consumer, unless that would release a job whose handler is still running."""
        if not await self._pending("-"):
            await self._results.call(["XGROUP", "DELCONSUMER", self._stream, self._name, self._consumer])

    async def close(self) -> None:
        await asyncio.gather(self._reads.close(), self._results.close(), self._heartbeats.close(), self._rules.close())

    async def _pending(self, start: str) -> list[str]:
        page = await self._results.call(["XPENDING", self._stream, self._name, start, "+", 1000, self._consumer])
        return [decode(entry[0]) for entry in page]
