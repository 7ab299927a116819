"""The commands of one consumer in a consumer group."""

import asyncio
import os
import re
import socket
import uuid
from collections.abc import Container, Sequence
from dataclasses import dataclass
from typing import Any

import redis

from ._connection import AsyncLink, Command, Sentinel, code
from ._job import Duration, Job, decode, milliseconds

BLOCK_MS = 500  # also the time that a shutdown can take to begin
DEFAULT_ACK_WAIT_MS = 30_000

# Settings have one argument, except for these.
_ARGUMENTS = {b"EXCLUSIVE": 0, b"PERSHARD": 0, b"BACKOFF": 2, b"DEADLETTER": 2, b"FILTER": 2, b"RATE": 2, b"KEYRATE": 2}


def _pairs(words: list[Any]) -> dict[Any, Any]:
    return dict(zip(words[::2], words[1::2], strict=True))


@dataclass(frozen=True)
class Settings:
    """The settings that a program names. None keeps the value on the server."""

    ack_wait: Duration | None
    max_attempts: int | None
    dead_letter: str | None
    backoff: tuple[Duration, Duration] | None
    order_by: str | None
    batch: int | None
    exclusive: bool | None

    def __post_init__(self) -> None:
        if self.dead_letter is not None and self.max_attempts is None:
            raise ValueError("dead_letter needs max_attempts")
        if self.backoff is not None and not (isinstance(self.backoff, Sequence) and len(self.backoff) == 2):
            raise ValueError(f"backoff must be a pair of the first and the longest delay, not {self.backoff!r}")

    def options(self, current_dead_letter: str) -> Command:
        """Returns the options of XQ.ALTER."""
        options: list[str | int] = []
        if self.ack_wait is not None:
            options += ["ACKWAIT", milliseconds("ack_wait", self.ack_wait)]
        if self.max_attempts is not None:
            options += ["DEADLETTER", self.max_attempts, self.dead_letter or current_dead_letter]
        if self.backoff is not None:
            options += ["BACKOFF", *(milliseconds("backoff", delay) for delay in self.backoff)]
        if self.order_by is not None:
            options += ["ORDERBY", self.order_by]
        if self.batch is not None:
            options += ["BATCH", self.batch]
        if self.exclusive is not None:
            options += ["EXCLUSIVE"] if self.exclusive else ["UNSET", "EXCLUSIVE"]
        return options


class Group:
    """Reads, results and heartbeats use separate connections, so none waits for another."""

    def __init__(self, stream: str, name: str, settings: Settings, url: str, sentinel: Sentinel | None) -> None:
        self._stream = stream
        self._name = name
        self._settings = settings
        self._consumer = f"{socket.gethostname()}-{os.getpid()}-{uuid.uuid4().hex[:8]}"
        self._reads = AsyncLink(url, sentinel, size=1)
        self._results = AsyncLink(url, sentinel, size=8)
        self._heartbeats = AsyncLink(url, sentinel, size=1)
        self._rules = AsyncLink(url, sentinel, size=1)  # XQ.INFO waits for every shard of a topic
        has_hash_tag = re.match(r"[^{]*\{[^}]+\}", stream)
        self._dead_letter = f"{stream}.dead" if has_hash_tag else f"{{{stream}}}.dead"
        self.ack_wait = 0.0
        self.order_by: str | None = None
        self.sequential = False  # all jobs are in one order

    async def join(self) -> None:
        """Creates the group if it is missing, and sets the named settings."""
        try:
            await self._reads.call(["XGROUP", "CREATE", self._stream, self._name, 0, "MKSTREAM"])
        except redis.ResponseError as error:
            if code(error) not in {"BUSYGROUP", "NOPERM"}:
                raise
        is_new = await self.load_rules()
        settings = self._settings.options(self._dead_letter)
        if not self.ack_wait and self._settings.ack_wait is None:
            if not is_new:
                raise ValueError(f"group {self._name!r} of {self._stream!r} is not a work queue: pass ack_wait")
            settings = ["ACKWAIT", DEFAULT_ACK_WAIT_MS, *settings]
        if settings:
            await self._reads.call(["XQ.ALTER", self._stream, "GROUP", self._name, *settings])
            await self.load_rules()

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
        return not info[b"deliveries"]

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
