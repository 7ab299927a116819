"""Retries the commands of a queue through outages, for as long as that is safe."""

import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, TypeVar

import redis

from ._errors import backoff, is_missing, is_transient, may_have_run, name_key
from ._link import Link
from ._resp import Command, pairs

DEFAULT_TIMEOUT = 30.0
SHARED_PRODUCER = "jobs"  # the Node package uses the same one, so IDs are deduplicated across both
WINDOW_CACHED_FOR = 10.0

T = TypeVar("T")


class UnknownOutcomeError(Exception):
    """The command may have taken effect, and cannot be repeated safely."""


@dataclass(frozen=True)
class Window:
    """What a stream deduplicates. The server's defaults are assumed if the user may not run XINFO."""

    seconds: float = 100
    ids: int = 1_000_000
    is_known: bool = False


def default_deadline() -> float:
    return time.monotonic() + DEFAULT_TIMEOUT


class Sender:
    def __init__(self, stream: str, link: Link) -> None:
        self.stream = stream
        self.link = link
        self._window = Window()
        self._window_expires = 0.0

    async def read(self, command: Command, deadline: float | None = None) -> Any:
        until = default_deadline() if deadline is None else deadline
        return await self.retry(lambda: self.link.call(command, until), until)

    async def write_idempotent(self, command: Command, deadline: float) -> tuple[Any, bool]:
        """Like write, for one command that is always safe to repeat."""
        return await self.write(str(command[0]), partial(self.link.call, command), deadline)

    async def retry(self, attempt: Callable[[], Awaitable[T]], deadline: float) -> T:
        pauses = backoff()
        while True:
            try:
                return await attempt()
            except redis.RedisError as error:
                name_key(error, self.stream)
                if not is_transient(error):
                    raise
                await self.link.sleep(min(next(pauses), deadline - time.monotonic()))
                if time.monotonic() >= deadline:
                    raise

    async def write(
        self,
        name: str,
        send: Callable[[float], Awaitable[T]],
        deadline: float,
        safe_until: Callable[[float], Awaitable[float]] | None = None,
    ) -> tuple[T, bool]:
        """Returns the reply, and whether an earlier attempt may have run.

        send receives its deadline. safe_until receives when the first unanswered attempt began, and returns
        until when the server recognizes a repetition.
        """
        lost_at = math.inf

        async def attempt() -> T:
            nonlocal lost_at
            limit = await safe_until(lost_at) if safe_until and lost_at < math.inf else math.inf
            began = time.monotonic()
            if began >= limit:
                raise redis.RedisError("its reply was lost, and the server would no longer detect a duplicate")
            try:
                return await send(min(deadline, limit))
            except redis.RedisError as error:
                if may_have_run(error):
                    lost_at = min(lost_at, began)
                raise

        try:
            return await self.retry(attempt, deadline), lost_at < math.inf
        except redis.RedisError as error:
            if lost_at < math.inf:
                raise UnknownOutcomeError(f"queue {self.stream!r}: {name} may have taken effect: {error}") from error
            raise

    async def add(
        self,
        send: Callable[[float], Awaitable[T]],
        deadline: float,
        count_ids: Callable[[], int],
        name: str = "XADD",
        due: float = -math.inf,
    ) -> T:
        """Like write, for IDMP or DEDUP. count_ids returns how many IDs the stream must remember for a retry.

        The window of a delayed job begins when it is due.
        """

        async def safe_until(lost_at: float) -> float:
            window = await self.window(deadline)
            # The last fifth is for a retry that is still on its way.
            return max(lost_at, due) + window.seconds * 0.8 if count_ids() <= window.ids else lost_at

        reply, _ = await self.write(name, send, deadline, safe_until)
        return reply

    async def window(self, deadline: float) -> Window:
        if time.monotonic() < self._window_expires:
            return self._window
        try:
            info = pairs(await self.link.call(["XINFO", "STREAM", self.stream], deadline))
            self._window = Window(info[b"idmp-duration"], info[b"idmp-maxsize"], is_known=True)
        except redis.ResponseError as error:
            if is_missing(error) or is_transient(error):  # a topic replies only if all shards are available
                return self._window
        self._window_expires = time.monotonic() + WINDOW_CACHED_FOR
        return self._window
