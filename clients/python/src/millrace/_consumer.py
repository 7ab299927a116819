"""One run of a worker in one process: reading jobs, and shutting down."""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable

import redis

from ._errors import backoff, code
from ._group import Group
from ._handler import GRACE, Runner
from ._isolation import Isolation
from ._lanes import Lanes
from ._leases import Lease, Leases
from ._policy import returning
from ._progress import Progress
from ._results import Results, is_outage

MAX_STUCK = 60.0  # for which handlers that ignore their timeout may hold all slots

log = logging.getLogger("millrace")


class Consumer:
    def __init__(
        self,
        group: Group,
        runner: Runner,
        results: Results,
        concurrency: int,
        drain: float,
        on_ready: Callable[[], object] | None,
    ) -> None:
        self._group = group
        self._runner = runner
        self._leases = Leases(group, runner, self._fail)
        self._progress = Progress(group, runner)
        self._lanes = Lanes(group, runner, self._leases, results, self._progress, self._check)
        self._isolation = Isolation(group, self._lanes, results)
        self._concurrency = concurrency
        self._drain = drain
        self._on_ready = on_ready
        self._loop: asyncio.AbstractEventLoop | None = None
        self._failure: BaseException | None = None
        self._stopped = asyncio.Event()
        self._drain_expired = asyncio.Event()
        self._closed = asyncio.Event()

    async def serve(self) -> None:
        if self._loop is not None:
            raise RuntimeError("a worker can run only once")
        self._loop = asyncio.get_running_loop()
        fetching = asyncio.create_task(self._fetch())
        heartbeats = asyncio.create_task(self._leases.maintain())
        progress = asyncio.create_task(self._progress.send_forever())
        for task in fetching, heartbeats, progress:
            task.add_done_callback(self._check)
        try:
            if not self._lanes.stopping:
                await self._stopped.wait()
        finally:
            try:
                await self._shut_down(fetching)
            finally:
                tasks = [heartbeats, progress, fetching, *self._lanes.tasks, *self._runner.tasks]
                for task in tasks:
                    task.cancel()
                self._runner.close()
                self._isolation.close()
                await asyncio.wait(tasks, timeout=1)
                self._group.close()
                await self._runner.workflows.close()
                self._closed.set()
        if self._failure is not None:
            raise self._failure

    def stop(self, timeout: float | None = None) -> None:
        seconds = self._drain if timeout is None else timeout
        self._lanes.stopping = True
        if self._loop is not None:
            with contextlib.suppress(RuntimeError):  # the loop has been closed
                self._loop.call_soon_threadsafe(self._stopped.set)
                self._loop.call_soon_threadsafe(self._loop.call_later, seconds, self._drain_expired.set)

    async def wait_closed(self) -> None:
        if self._loop is not None:
            await self._closed.wait()

    def _check(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()):
            self._fail(error)

    def _fail(self, error: BaseException) -> None:
        self._failure = self._failure or error
        if not self._lanes.stopping:  # a drain in progress keeps its timeout
            self.stop()

    async def _shut_down(self, fetching: asyncio.Task[None]) -> None:
        if not self._lanes.stopping:  # serve was cancelled
            self.stop()
        self._lanes.slot_freed.set()
        if self._lanes.tasks:
            ends = [
                asyncio.create_task(end) for end in (asyncio.wait([*self._lanes.tasks]), self._drain_expired.wait())
            ]
            try:
                await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for end in ends:
                    end.cancel()
        self._leases.cancel_all()
        deadline = time.monotonic() + GRACE
        await asyncio.wait([fetching, *self._lanes.tasks], timeout=GRACE)
        for lease in self._leases.held.values():
            log.warning("%s has no stored result, and is redelivered after ack_wait", lease)
            lease.lost = True
        with contextlib.suppress(redis.RedisError, asyncio.TimeoutError):
            await asyncio.wait_for(self._group.leave(), deadline - time.monotonic())

    async def _fetch(self) -> None:
        joined = False
        reply_lost = False
        pauses = backoff()
        while not self._lanes.stopping:
            try:
                if not joined:
                    await self._group.join()
                    joined = True
                    if on_ready := self._on_ready:
                        self._on_ready = None
                        on_ready()
                if await self._read(reply_lost):
                    reply_lost = False
                    pauses = backoff()
            except redis.RedisError as error:
                self._isolation.give_way()
                if joined and code(error) in {"NOGROUP", "UNBLOCKED"}:
                    joined = code(error) != "NOGROUP"
                elif not is_outage(error):
                    raise
                log.warning("cannot read jobs, retrying: %s", error)
                reply_lost = joined
                await asyncio.sleep(next(pauses))

    async def _read(self, reply_lost: bool) -> bool:
        """Reads and starts jobs. Returns False if it had to wait instead."""
        slots = 1 if self._group.sequential else self._concurrency
        free = slots - self._lanes.busy - self._runner.stuck
        if free <= 0:
            self._isolation.give_way()
            await self._wait_for_slot(slots)
            return False
        count = await self._isolation.begin_read(free)
        if count == 0:
            return False
        leases: list[Lease] = []
        async with self._group.turn:
            jobs = await self._group.read(count)
            if reply_lost or self._lanes.stopping:  # the jobs of a lost reply come before these
                await self._group.release_except(self._leases.held.keys() - {job.id for job in jobs})
            else:
                leases = [self._leases.hold(job) for job in jobs]
        await self._mark_foreign(leases)
        await self._isolation.dispatch(leases)
        return True

    async def _mark_foreign(self, leases: list[Lease]) -> None:
        foreign = set(await self._group.foreign_jobs([lease.job for lease in leases]))
        for lease in leases:
            if lease.job in foreign:
                lease.policy = returning(lease.job, "it does not match the filter of this worker")

    async def _wait_for_slot(self, slots: int) -> None:
        self._lanes.slot_freed.clear()
        if self._lanes.stopping:
            return
        if self._runner.stuck < slots:
            await self._lanes.slot_freed.wait()
            return
        try:
            await asyncio.wait_for(self._lanes.slot_freed.wait(), MAX_STUCK)
        except asyncio.TimeoutError:
            raise RuntimeError(
                "all slots are held by handlers that ignore their timeout: restart the process"
            ) from None
