"""Reports the results of jobs, through outages."""

import asyncio
import contextlib
import logging
import time
import traceback
from collections.abc import Awaitable, Callable, Sequence

import redis

from ._connection import Command, backoff, code, is_transient
from ._group import Group
from ._job import PermanentError, RetryAfter
from ._leases import Lease

MAX_ERROR_BYTES = 1000

log = logging.getLogger("millrace")


def is_outage(error: BaseException) -> bool:
    """A worker also waits for a full disk or full memory."""
    return is_transient(error) or code(error) in {"MISCONF", "OOM"}


class Results:
    def __init__(self, group: Group) -> None:
        self._group = group
        self._batch: tuple[list[Lease], asyncio.Task[None]] | None = None

    def ack(self, lease: Lease) -> asyncio.Task[None]:
        """Adds a job to the next XACK, and returns the task that sends it."""
        if self._batch is None:
            leases: list[Lease] = []
            self._batch = (leases, asyncio.create_task(self._send_acks(leases)))
        self._batch[0].append(lease)
        return self._batch[1]

    async def release(self, leases: Sequence[Lease]) -> None:
        """Returns jobs to the group without using up an attempt."""
        await self._report(leases, lambda ids: self._group.nack("SILENT", ids), is_nack=True)

    async def fail(self, lease: Lease, error: BaseException) -> None:
        text = "".join(traceback.format_exception_only(error)).strip().encode(errors="replace")
        options: Command = ["ERROR", text[:MAX_ERROR_BYTES].decode(errors="ignore")]
        if isinstance(error, RetryAfter):
            options = ["DELAY", error.delay_ms, *options]
        mode = "FATAL" if isinstance(error, PermanentError) else "FAIL"
        await self._report([lease], lambda ids: self._group.nack(mode, ids, options), is_nack=True)

    async def _send_acks(self, leases: list[Lease]) -> None:
        await asyncio.sleep(0)  # lets the jobs that have ended at the same time join
        self._batch = None
        await self._report(leases, self._group.ack)

    async def _report(
        self, leases: Sequence[Lease], send: Callable[[list[str]], Awaitable[None]], *, is_nack: bool = False
    ) -> None:
        pauses = backoff()
        overdue = time.monotonic() - self._group.ack_wait
        in_turn = is_nack and any(lease.renewed <= overdue for lease in leases)
        while True:
            async with self._group.turn if in_turn else contextlib.nullcontext():
                ids = [lease.job.id for lease in leases if not lease.lost]
                try:
                    return await send(ids) if ids else None
                except redis.RedisError as error:
                    if code(error) == "NOGROUP":
                        return
                    if not is_outage(error):
                        raise
                    log.warning("retrying the result of job %s: %s", ids[0], error)
            in_turn = is_nack
            await asyncio.sleep(next(pauses))
