"""Sends the latest progress of running jobs."""

import asyncio
import contextlib
import logging

import redis

from ._group import Group
from ._handler import Runner
from ._job import Job
from ._results import is_outage

INTERVAL = 0.1

log = logging.getLogger("millrace")


class Progress:
    def __init__(self, group: Group, runner: Runner) -> None:
        self._group = group
        self._runner = runner
        self._loop: asyncio.AbstractEventLoop | None = None
        self._latest: dict[Job, bytes] = {}  # any thread adds to it; only the event loop removes
        self._is_woken = False
        self._last_warning = ""
        self._changed = asyncio.Event()
        self._in_flight: dict[Job, bytes] = {}
        self._sending = asyncio.Lock()

    def report(self, job: Job, text: bytes) -> None:
        """Any thread can call it."""
        if self._loop is None or not self._runner.is_active(job):
            return
        self._latest[job] = text
        if not self._is_woken:
            self._is_woken = True
            with contextlib.suppress(RuntimeError):  # the loop has been closed
                self._loop.call_soon_threadsafe(self._changed.set)

    async def wait_until_sent(self, job: Job) -> None:
        """Must precede XQ.NACK, after which a command in flight could reach the next attempt."""
        if job in self._in_flight:
            async with self._sending:
                pass

    async def send_forever(self) -> None:
        self._loop = asyncio.get_running_loop()
        while True:
            await self._changed.wait()
            self._changed.clear()
            self._is_woken = False
            async with self._sending:
                await self._send()
            await asyncio.sleep(INTERVAL)

    async def _send(self) -> None:
        latest = {job: self._latest.pop(job) for job in self._latest.copy()}
        self._in_flight = {job: text for job, text in latest.items() if self._runner.is_active(job)}
        try:
            if self._in_flight:
                await self._group.set_progress({job.id: text for job, text in self._in_flight.items()})
        except redis.RedisError as error:
            if not is_outage(error):
                self._warn(error)
                return
            for job, text in self._in_flight.items():
                self._latest.setdefault(job, text)
            self._changed.set()
        finally:
            self._in_flight = {}

    def _warn(self, error: Exception) -> None:
        if str(error) != self._last_warning:
            self._last_warning = str(error)
            log.warning("cannot store the progress of a job: %s", error)
