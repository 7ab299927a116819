"""Finds out whether a wait for a result is futile, because the group forgets its finished jobs."""

import time

import redis

from ._group_info import parse_group_info
from ._link import Link

# How long an answer is used.
WHILE_UNDECIDED = 2.0
ONCE_DECIDED = 60.0
INFO_TIMEOUT = 2.0  # on a topic, XQ.INFO waits for every shard


class NoHistoryError(Exception):
    """The queue keeps no finished jobs, so a job's outcome cannot be awaited. The job may well succeed."""


class HistoryCheck:
    def __init__(self, link: Link, stream: str, group: str) -> None:
        self._link = link
        self._stream = stream
        self._group = group
        self._due_at = 0.0

    async def require_if_due(self, id: str, deadline: float) -> None:
        """Like require, but does nothing if a recent check has passed."""
        if time.monotonic() >= self._due_at:
            await self.require(id, deadline)

    async def require(self, id: str, deadline: float) -> None:
        """Raises NoHistoryError, unless XQ.INFO fails, or no worker has started: the first one may set HISTORY."""
        now = time.monotonic()
        self._due_at = now + WHILE_UNDECIDED
        try:
            reply = await self._link.call(["XQ.INFO", self._stream, self._group], min(deadline, now + INFO_TIMEOUT))
        except redis.RedisError:
            self._due_at = now + ONCE_DECIDED
            return
        info = parse_group_info(reply, self._group)
        if b"HISTORY" in info.settings:
            self._due_at = now + ONCE_DECIDED
        elif info.used or info.consumers:
            self._due_at = 0.0
            raise NoHistoryError(
                f"cannot report the outcome of job {id!r}, because group {self._group!r} of {self._stream!r} "
                "keeps no finished jobs: give its workers the option history"
            ) from None
