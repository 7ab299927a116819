"""Reports the results of jobs, through outages."""

import asyncio
import contextlib
import logging
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

import redis

from ._encoding import encode
from ._errors import backoff, code, is_transient, with_code
from ._failure import Failure, summarize
from ._group import Group
from ._job import Job
from ._json import encode_json
from ._leases import Lease
from ._resp import Command

MAX_RESULT_BYTES = 64 << 10
MAX_FAILED = 10_000
DENIED_PAUSE = 300.0  # for which an optional command is not sent after the server has denied it

log = logging.getLogger("millrace")


@dataclass(frozen=True)
class Dropped:
    """A result that cannot be stored."""

    reason: str


_Batch = dict[Lease, bytes | Dropped | None]


def is_outage(error: BaseException) -> bool:
    """A worker also waits for a full disk or full memory."""
    return is_transient(error) or code(error) in {"MISCONF", "OOM"}


def _report_dropped(lease: Lease, reason: object) -> None:
    log.warning("%s is acknowledged without its result: %s", lease, reason)


def _encode_limited(value: object, is_typed: bool) -> bytes | Dropped:
    if isinstance(value, Dropped):
        return value
    try:
        result = encode(encode_json("the result", value) if is_typed else value)
    except Exception as error:
        return Dropped(summarize(error))
    if len(result) > MAX_RESULT_BYTES:
        return Dropped(f"it has {len(result)} bytes; the limit is {MAX_RESULT_BYTES}")
    return result


class Results:
    def __init__(self, group: Group, keeps_values: bool) -> None:
        self._group = group
        self._keeps_values = keeps_values
        self._batch: tuple[_Batch, asyncio.Task[None]] | None = None
        self._has_explained = False
        self._may_mark_at = 0.0
        # The attempts that this worker has failed, oldest first, of jobs that have one attempt left.
        self._failed: dict[str, int] = {}

    def ack(self, lease: Lease, value: object) -> asyncio.Task[None]:
        """Adds a job to the next acknowledgment, and returns the task that sends it."""
        if self._batch is None:
            batch: _Batch = {}
            self._batch = (batch, asyncio.create_task(self._send_acks(batch)))
        self._batch[0][lease] = None if value is None else self._encode(lease, value)
        return self._batch[1]

    def follows_own_failure(self, job: Job) -> bool:
        """Returns whether this worker has failed the previous attempt, which therefore did not crash."""
        if self._failed.get(job.id) == job.attempt - 1:
            return True
        self._failed.pop(job.id, None)  # a redrive has restarted the attempts
        return False

    async def release(self, leases: Sequence[Lease], options: Command = ()) -> None:
        """Returns jobs to the group without using up an attempt."""
        await self._report(leases, lambda ids: self._group.nack("SILENT", ids, options), is_nack=True)

    async def fail(self, lease: Lease, failure: Failure) -> None:
        job = lease.job
        if failure.mode == "FAIL" and job.attempt + 1 == lease.policy.last_attempt(self._group.max_attempts):
            self._failed[job.id] = job.attempt
            if len(self._failed) > MAX_FAILED:
                del self._failed[next(iter(self._failed))]
        text: str | bytes = failure.text
        if failure.keeps_error:
            with contextlib.suppress(redis.RedisError):
                text = (await self._group.reported_errors([job.id]))[0] or text
        options: Command = ["ERROR", text] if failure.delay_ms is None else ["DELAY", failure.delay_ms, "ERROR", text]
        await self._report([lease], lambda ids: self._group.nack(failure.mode, ids, options), is_nack=True)

    def _encode(self, lease: Lease, value: object) -> bytes | Dropped | None:
        """Without the option history, a handler may return its value by accident, so the value is dropped."""
        if self._keeps_values:
            result = _encode_limited(value, lease.policy.type is not None)
            if isinstance(result, Dropped):
                _report_dropped(lease, result.reason)
            return result
        if not self._group.has_history:
            return None
        if not self._has_explained:
            self._has_explained = True
            log.warning(
                "the queue has a history, but this worker stores no results; "
                "to store what its handler returns, set the option history"
            )
        return Dropped("the worker lacks the option history")

    async def _send_acks(self, batch: _Batch) -> None:
        await asyncio.sleep(0)  # lets the jobs that have ended at the same time join
        self._batch = None
        results = {lease.job.id: result for lease, result in batch.items() if isinstance(result, bytes)}
        with_values = {lease.job.id: lease for lease, result in batch.items() if result is not None}

        async def send(ids: list[str]) -> None:
            await self._store([with_values[id] for id in ids if id in results], results)
            rest = [id for id in ids if id not in results]
            if await self._mark_dropped([id for id in rest if id in with_values]):
                rest = [id for id in rest if id not in with_values]
            if rest:
                await self._group.ack(rest)

        await self._report(list(batch), send)

    async def _mark_dropped(self, ids: list[str]) -> bool:
        """Acknowledges jobs without their results. Returns False if the server rejects that."""
        if not ids or time.monotonic() < self._may_mark_at:
            return False
        try:
            await self._group.ack_as_dropped(ids)
        except redis.ResponseError as error:
            if is_transient(error):
                raise
            if code(error) == "NOPERM":
                self._may_mark_at = time.monotonic() + DENIED_PAUSE
            return False
        return True

    async def _store(self, leases: list[Lease], results: dict[str, bytes]) -> None:
        """Acknowledges jobs with their results. Deletes from results those that the server rejects."""
        if not leases:
            return
        try:
            await self._group.ack_with_results({lease.job.id: results[lease.job.id] for lease in leases})
        except redis.ResponseError as error:
            if is_transient(error):
                raise
            for lease in leases:
                if len(leases) > 1 and code(error) != "NOPERM":  # the others may fit
                    await self._store([lease], results)
                else:
                    _report_dropped(lease, with_code(error))
                    del results[lease.job.id]

    async def _report(
        self, leases: Sequence[Lease], send: Callable[[list[str]], Awaitable[None]], *, is_nack: bool = False
    ) -> None:
        pauses = backoff()
        overdue = time.monotonic() - self._group.ack_wait
        in_turn = is_nack and any(lease.revoked or lease.renewed <= overdue for lease in leases)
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
