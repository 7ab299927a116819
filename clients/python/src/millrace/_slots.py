"""Semaphores with a deadline."""

import asyncio
import math
import threading
import time
from collections import OrderedDict

from ._connection import resolve


class TaskSlots:
    """For one event loop. Before Python 3.12, asyncio.wait_for around a Semaphore can ignore a cancellation."""

    def __init__(self, size: int) -> None:
        self.loop = asyncio.get_running_loop()
        self._free = size
        self._waiters: OrderedDict[asyncio.Future[bool], None] = OrderedDict()

    async def acquire(self, deadline: float) -> bool:
        if self._free > 0:
            self._free -= 1
            return True
        granted: asyncio.Future[bool] = self.loop.create_future()
        self._waiters[granted] = None
        timer = self.loop.call_later(deadline - time.monotonic(), resolve, granted, False)
        try:
            return await granted
        except asyncio.CancelledError:
            if not granted.cancelled() and granted.result():
                self.release()
            raise
        finally:
            timer.cancel()
            self._waiters.pop(granted, None)

    def release(self) -> None:
        while self._waiters:
            granted, _ = self._waiters.popitem(last=False)
            if not granted.done():
                granted.set_result(True)
                return
        self._free += 1


class ThreadSlots:
    def __init__(self, size: int) -> None:
        self._semaphore = threading.Semaphore(size)

    async def acquire(self, deadline: float) -> bool:
        return self._semaphore.acquire(timeout=None if deadline == math.inf else deadline - time.monotonic())

    def release(self) -> None:
        self._semaphore.release()
