"""Adds many jobs, one batch at a time."""

import asyncio
import time
import uuid
from collections.abc import AsyncIterable, Callable, Iterable, Mapping
from typing import Any

from ._checks import check_name
from ._encoding import encode_fields
from ._errors import is_transient, may_have_run
from ._handler_errors import PicklableError
from ._resp import Command, checked, pairs
from ._sender import SHARED_PRODUCER, Sender
from ._telemetry import Telemetry, sending, with_trace

MAX_BATCH = 1000
MAX_BATCH_BYTES = 1 << 18
CAUTIOUS_BATCH = 100  # the fewest IDs that a stream of any release remembers by default
MAX_LINGER = 0.1

Fields = Mapping[str, Any]


class AddManyError(PicklableError):
    """add_many has stopped because of __cause__. The first `added` jobs are stored; some later ones may be too."""

    def __init__(self, added: int, reason: object) -> None:
        super().__init__(f"add_many stopped after {added} jobs were certainly added: {reason}")
        self.added = added


class Bulk:
    """One call of add_many.

    In a pipeline, a job can be stored after an earlier one was rejected. So a batch is a transaction,
    unless the user lacks the permissions, or the jobs are spread over the shards of a topic.
    """

    def __init__(
        self, sender: Sender, id: Callable[[Any], str] | None, timeout: float, telemetry: Telemetry | None
    ) -> None:
        self._sender = sender
        self._id = id
        self._timeout = timeout
        self._telemetry = telemetry
        self._producer = uuid.uuid4().hex if id is None else SHARED_PRODUCER
        self._is_atomic: bool | None = None
        self._buffer: list[tuple[str | int, list[bytes]]] = []
        self._buffered_bytes = 0
        self._taken = 0
        self._added = 0

    async def add(self, jobs: Iterable[Fields] | AsyncIterable[Fields]) -> int:
        try:
            await (self._add_async(jobs) if isinstance(jobs, AsyncIterable) else self._add_plain(jobs))
        except Exception as error:
            raise AddManyError(self._added, error) from error
        return self._added

    async def _add_plain(self, jobs: Iterable[Fields]) -> None:
        flushed = time.monotonic()
        try:
            for fields in jobs:
                self._append(fields)
                if self._is_full() or time.monotonic() - flushed > MAX_LINGER:
                    await self._flush()
                    flushed = time.monotonic()
        except Exception:  # the jobs before a bad one are still added; a failed flush leaves none
            await self._flush()
            raise
        await self._flush()

    async def _add_async(self, jobs: AsyncIterable[Fields]) -> None:
        """Sends in a task, so that no job waits for a slow source to yield the next."""
        flushing = asyncio.create_task(self._flush())
        try:
            async for fields in jobs:
                self._append(fields)
                if flushing.done():
                    flushing.result()
                    flushing = asyncio.create_task(self._flush())
                if self._is_full():
                    await flushing
            await flushing
        except Exception:
            await flushing
            raise
        finally:
            flushing.cancel()

    def _append(self, fields: Fields) -> None:
        words = encode_fields(fields)
        self._buffer.append((self._taken if self._id is None else check_name("id", self._id(fields)), words))
        self._buffered_bytes += sum(map(len, words))
        self._taken += 1

    def _is_full(self) -> bool:
        return len(self._buffer) >= MAX_BATCH or self._buffered_bytes >= MAX_BATCH_BYTES

    async def _flush(self) -> None:
        while jobs := self._buffer:
            self._buffer = []
            self._buffered_bytes = 0
            while jobs:
                del jobs[: await self._store_batch(jobs)]

    async def _store_batch(self, jobs: list[tuple[str | int, list[bytes]]]) -> int:
        """Stores the first jobs, and returns their number."""
        deadline = time.monotonic() + self._timeout
        count = min(len(jobs), await self._sender.retry(lambda: self._inspect(deadline), deadline))
        head = ["XADD", self._sender.stream, "IDMP", self._producer]
        with sending(self._telemetry, count) as trace:
            commands: list[Command | None] = [[*head, id, "*", *with_trace(words, trace)] for id, words in jobs[:count]]
            await self._sender.add(lambda limit: self._send(commands, limit), deadline, lambda: count)
        return count

    async def _inspect(self, deadline: float) -> int:
        """Finds out whether transactions work, and returns how many jobs can be repeated safely."""
        if self._is_atomic is None:
            replies = await self._sender.link.call_all(
                [["XQ.LAYOUT", self._sender.stream], ["MULTI"], ["EXEC"]], deadline
            )
            for reply in replies:
                if isinstance(reply, Exception) and is_transient(reply):
                    raise reply
            is_stream = isinstance(replies[0], list) and pairs(replies[0])[b"shards"] == 0
            self._is_atomic = is_stream and replies[2] == []
        window = await self._sender.window(deadline)
        return window.ids if window.is_known else CAUTIOUS_BATCH

    async def _send(self, commands: list[Command | None], deadline: float) -> None:
        """Replaces the commands that succeed with None, and counts and removes those at the front."""
        unsent = {position: command for position, command in enumerate(commands) if command is not None}
        replies = await self._exchange(list(unsent.values()), deadline)
        errors = {}
        for position, reply in zip(unsent, replies, strict=True):
            if isinstance(reply, Exception):
                errors[position] = reply
            else:
                commands[position] = None
        stored = min(errors, default=len(commands))
        self._added += stored
        del commands[:stored]
        if errors:
            raise max(errors.values(), key=may_have_run)

    async def _exchange(self, commands: list[Command], deadline: float) -> list[Any]:
        if not self._is_atomic:
            return await self._sender.link.call_all(commands, deadline)
        replies = await self._sender.link.call_all([["MULTI"], *commands, ["EXEC"]], deadline)
        if isinstance(replies[0], Exception):  # so the commands have run one by one
            return replies[1:-1]
        for reply in replies:
            checked(reply)
        return list(replies[-1])
