"""Workers."""

import asyncio
import contextlib
import itertools
import logging
import signal
import threading
import time
from collections.abc import Callable

import redis

from ._connection import DEFAULT_URL, Sentinel, backoff, code
from ._group import Group, Settings
from ._handler import Handler, Runner
from ._job import Duration, Job, RetryAfter, check_count, milliseconds
from ._leases import Lease, Leases
from ._results import Results, is_outage

GRACE = 5.0  # for cancelled handlers to end, and for their results to be stored

log = logging.getLogger("millrace")


class Worker:
    """Runs a handler for the jobs of a consumer group. Returning acknowledges a job; an exception retries it.

    Plain handlers run in threads. The arguments from ack_wait on are settings of the group: those
    that are None keep their values on the server.
    """

    def __init__(
        self,
        name: str,
        handler: Handler,
        *,
        url: str = DEFAULT_URL,
        sentinel: Sentinel | None = None,
        group: str = "workers",
        concurrency: int = 1,
        drain: Duration = 25,
        on_ready: Callable[[], object] | None = None,
        ack_wait: Duration | None = None,
        max_attempts: int | None = None,
        dead_letter: str | None = None,
        backoff: tuple[Duration, Duration] | None = None,
        order_by: str | None = None,
        batch: int | None = None,
        exclusive: bool | None = None,
    ) -> None:
        if not callable(handler):
            raise TypeError(f"handler must be a function, not {handler!r}")
        settings = Settings(ack_wait, max_attempts, dead_letter, backoff, order_by, batch, exclusive)
        self._group = Group(name, group, settings, url, sentinel)
        self._runner = Runner(handler)
        self._leases = Leases(self._group, self._runner, self._fail)
        self._results = Results(self._group)
        self._concurrency = check_count("concurrency", concurrency)
        self._drain = milliseconds("drain", drain) / 1000
        self._on_ready = on_ready
        self._loop: asyncio.AbstractEventLoop | None = None
        self._stopping = False
        self._failure: BaseException | None = None
        self._stopped = asyncio.Event()
        self._drain_expired = asyncio.Event()
        self._closed = asyncio.Event()
        self._slot_freed = asyncio.Event()
        self._busy = 0  # jobs in lanes
        self._lanes: dict[asyncio.Task[None], set[str]] = {}

    def run(self) -> None:
        """Processes jobs until stop is called or, in the main thread, until SIGTERM or SIGINT. Then drains.

        A second signal cancels the handlers at once.
        """
        in_main = threading.current_thread() is threading.main_thread()
        signals = [signal.SIGTERM, signal.SIGINT] if in_main else []
        timeouts = itertools.chain([self._drain], itertools.repeat(0))
        previous = {number: signal.signal(number, lambda *_: self.stop(next(timeouts))) for number in signals}
        try:
            # asyncio.run would wait forever for a handler that ignores its cancellation.
            with contextlib.closing(asyncio.new_event_loop()) as loop:
                loop.run_until_complete(self.serve())
        finally:
            for number, handler in previous.items():
                signal.signal(number, handler)

    async def serve(self) -> None:
        """Like run, in the caller's event loop and without signal handlers. Raises errors that no retry can fix."""
        if self._loop is not None:
            raise RuntimeError("a worker can run only once")
        self._loop = asyncio.get_running_loop()
        fetching = asyncio.create_task(self._fetch())
        fetching.add_done_callback(self._check)
        heartbeats = asyncio.create_task(self._leases.maintain())
        heartbeats.add_done_callback(self._check)
        try:
            if not self._stopping:
                await self._stopped.wait()
        finally:
            try:
                await self._shut_down(fetching)
            finally:
                tasks = [heartbeats, fetching, *self._lanes]
                for task in tasks:
                    task.cancel()
                self._runner.close()
                await asyncio.wait(tasks, timeout=1)
                await self._group.close()
                self._closed.set()
        if self._failure is not None:
            raise self._failure

    def stop(self, timeout: Duration | None = None) -> None:
        """Begins to drain, and returns at once. Any thread, handler or signal handler can call it.

        Handlers are cancelled after timeout, by default drain. A later call can shorten that time.
        """
        seconds = self._drain if timeout is None else milliseconds("timeout", timeout) / 1000
        self._stopping = True
        if self._loop is not None:
            with contextlib.suppress(RuntimeError):  # the loop has been closed
                self._loop.call_soon_threadsafe(self._stopped.set)
                self._loop.call_soon_threadsafe(self._loop.call_later, seconds, self._drain_expired.set)

    async def close(self, timeout: Duration | None = None) -> None:
        """Like stop, for a worker that runs in this event loop. Waits until the worker has ended."""
        self.stop(timeout)
        if self._loop is not None:
            await self._closed.wait()

    def _check(self, task: asyncio.Task[None]) -> None:
        if not task.cancelled() and (error := task.exception()):
            self._fail(error)

    def _fail(self, error: BaseException) -> None:
        self._failure = self._failure or error
        if not self._stopping:  # a drain in progress keeps its timeout
            self.stop()

    async def _shut_down(self, fetching: asyncio.Task[None]) -> None:
        if not self._stopping:  # serve was cancelled
            self.stop()
        self._slot_freed.set()
        if self._lanes:
            ends = [asyncio.create_task(end) for end in (asyncio.wait([*self._lanes]), self._drain_expired.wait())]
            try:
                await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for end in ends:
                    end.cancel()
        self._leases.cancel_all()
        deadline = time.monotonic() + GRACE
        await asyncio.wait([fetching, *self._lanes], timeout=GRACE)
        for lease in self._leases.held.values():
            log.warning("job %s has no stored result, and is redelivered after ack_wait", lease.job.id)
            lease.lost = True
        with contextlib.suppress(redis.RedisError, asyncio.TimeoutError):
            await asyncio.wait_for(self._group.leave(), deadline - time.monotonic())

    async def _fetch(self) -> None:
        joined = False
        reply_lost = False
        pauses = backoff()
        while not self._stopping:
            try:
                if not joined:
                    await self._group.join()
                    joined = True
                    if on_ready := self._on_ready:
                        self._on_ready = None
                        on_ready()
                free = (1 if self._group.sequential else self._concurrency) - self._busy
                if free <= 0:
                    self._slot_freed.clear()
                    await self._slot_freed.wait()
                    continue
                async with self._group.turn:
                    jobs = await self._group.read(free)
                    if reply_lost or self._stopping:  # the jobs of a lost reply come before these
                        await self._group.release_except(self._leases.held.keys() - {job.id for job in jobs})
                    else:
                        self._dispatch(jobs)
                reply_lost = False
                pauses = backoff()
            except redis.RedisError as error:
                if joined and code(error) in {"NOGROUP", "UNBLOCKED"}:
                    joined = code(error) != "NOGROUP"
                elif not is_outage(error):
                    raise
                log.warning("cannot read jobs, retrying: %s", error)
                reply_lost = joined
                await asyncio.sleep(next(pauses))

    def _dispatch(self, jobs: list[Job]) -> None:
        """Starts a lane for each ORDERBY value, and for each job without one."""
        lanes: dict[object, list[Lease]] = {}
        order_by = self._group.order_by
        for job in jobs:
            value = job if order_by is None else job.fields.get(order_by, job)
            lanes.setdefault(value, []).append(self._leases.hold(job))
        running = {id: task for task, ids in self._lanes.items() for id in ids} if jobs else {}
        for lane in lanes.values():
            ids = {lease.job.id for lease in lane}
            self._busy += len(lane)
            task = asyncio.create_task(self._run_lane(lane, {running[id] for id in ids if id in running}))
            self._lanes[task] = ids
            task.add_done_callback(self._lanes.pop)
            task.add_done_callback(self._check)

    async def _run_lane(self, lane: list[Lease], earlier_deliveries: set[asyncio.Task[None]]) -> None:
        try:
            if earlier_deliveries:
                await asyncio.wait(earlier_deliveries)
            await self._process(lane)
        finally:
            for lease in lane:
                self._leases.forget(lease)
            self._busy -= len(lane)
            self._slot_freed.set()

    async def _process(self, lane: list[Lease]) -> None:
        """Handles jobs in order, and abandons the rest after a failure."""
        acks = set()
        error = None
        rest = lane[:]
        while rest and not self._stopping and not rest[0].job.cancelled.is_set():
            error = await self._runner.run(rest[0].job)
            if error is not None:
                break
            acks.add(self._results.ack(rest.pop(0)))
        failed = rest.pop(0) if error is not None and not rest[0].job.cancelled.is_set() else None
        for ack in acks:
            await ack
        # The later jobs go first. After the failure is stored, they could already be delivered again.
        await self._results.release(rest)
        if failed is not None and error is not None:
            if not isinstance(error, RetryAfter):
                log.warning("job %s failed in attempt %d", failed.job.id, failed.job.attempt, exc_info=error)
            await self._results.fail(failed, error)
