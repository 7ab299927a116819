"""Semaphores with a deadline."""

import asyncio
import math
import sys
import threading
import time
from collections import OrderedDict

from ._connection import resolve

UNLIMITED = sys.maxsize
EXPIRY_INTERVAL = 0.1  # a timer for each waiter would slow a burst of adds down


class TaskSlots:
    """For one event loop. Before Python 3.12, asyncio.wait_for around a Semaphore can ignore a cancellation."""

    def __init__(self, size: int) -> None:
        self.loop = asyncio.get_running_loop()
        self._free = size
        self._waiters: OrderedDict[asyncio.Future[bool], float] = OrderedDict()  # with their deadlines
        self._timer: asyncio.TimerHandle | None = None

    async def acquire(self, deadline: float) -> bool:
        if self._free > 0:
            self._free -= 1
            return True
        granted: asyncio.Future[bool] = self.loop.create_future()
        self._waiters[granted] = deadline
        if self._timer is None:
            self._timer = self.loop.call_later(EXPIRY_INTERVAL, self._expire)
        try:
            return await granted
        except asyncio.CancelledError:
            if not granted.cancelled() and granted.result():
                self.release()
            raise
        finally:
            self._waiters.pop(granted, None)

    def release(self) -> None:
        while self._waiters:
            granted, _ = self._waiters.popitem(last=False)
            if not granted.done():
                granted.set_result(True)
                return
        self._free += 1

    def _expire(self) -> None:
        now = time.monotonic()
        for granted, deadline in self._waiters.items():
            if deadline <= now:
                resolve(granted, False)
        self._timer = self.loop.call_later(EXPIRY_INTERVAL, self._expire) if self._waiters else None


class ThreadSlots:
    def __init__(self, size: int) -> None:
        self._semaphore = threading.Semaphore(size) if size < UNLIMITED else None

    async def acquire(self, deadline: float) -> bool:
        if self._semaphore is None:
            return True
        return self._semaphore.acquire(timeout=None if deadline == math.inf else deadline - time.monotonic())

    def release(self) -> None:
        if self._semaphore is not None:
            self._semaphore.release()
