"""Pools that send a command at most once, and find the server again after a failure."""

import asyncio
import concurrent.futures
import math
import os
import threading
import time
from collections.abc import Coroutine, Sequence
from functools import partial
from typing import Any, TypeVar

import redis

from ._address import Address
from ._connection import BlockingConnection, Connection
from ._errors import NotSent, SettingsError, code, is_transient, tls_rejection
from ._resp import Command, checked
from ._server import check_server
from ._slots import TaskSlots, ThreadSlots

T = TypeVar("T")


class Link:
    """A pool of which each event loop uses at most size connections. Deadlines are values of time.monotonic."""

    def __init__(self, address: Address, size: int) -> None:
        self._address = address
        self._size = size
        self._thread = threading.local()
        self._idle: list[Connection] = []  # only append and pop are used, which are atomic
        self._busy: set[Connection] = set()

    async def call(self, command: Command, deadline: float = math.inf) -> Any:
        return checked((await self.call_all([command], deadline))[0])

    async def call_all(self, commands: Sequence[Command], deadline: float = math.inf) -> list[Any]:
        """Sends a pipeline, and returns its replies, including errors. After MOVED, it repeats all commands."""
        slots = self._slots()
        if not await slots.acquire(deadline):
            raise NotSent("timed out waiting for a free connection")
        try:
            if not self._address.is_checked:
                await check_server(partial(self._exchange, deadline=deadline))
                self._address.is_checked = True
            return await self._exchange(commands, deadline)
        except redis.ConnectionError as error:
            if cause := tls_rejection(error):  # in TLS 1.3, this can follow the handshake
                raise SettingsError(f"TLS failed; check the port and the certificates: {cause}") from error
            raise
        finally:
            slots.release()

    def is_receiving(self) -> bool:
        return any(connection.is_receiving for connection in self._busy)

    def close(self) -> None:
        """Closes the idle connections."""
        while connection := self._take():
            connection.close()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def _slots(self) -> TaskSlots | ThreadSlots:
        slots: TaskSlots | None = getattr(self._thread, "slots", None)
        if slots is None or slots.loop is not asyncio.get_running_loop():
            slots = TaskSlots(self._size)
            self._thread.slots = slots
        return slots

    def _take(self) -> Connection | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _take_usable(self) -> Connection | None:
        while (connection := self._take()) and not connection.is_usable():
            connection.close()
        return connection

    async def _exchange(self, commands: Sequence[Command], deadline: float) -> list[Any]:
        connection = self._take_usable() or await self._connect(deadline)
        is_healthy = False
        self._busy.add(connection)
        try:
            replies = await connection.exchange(commands, deadline)
            errors = [reply for reply in replies if isinstance(reply, Exception)]
            if errors and "MOVED" in map(code, errors):
                checked((await connection.exchange([("MILLRACE", "PROXY")], deadline))[0])
                replies = await connection.exchange(commands, deadline)
                errors = [reply for reply in replies if isinstance(reply, Exception)]
            is_healthy = not any(map(is_transient, errors))
            return replies
        finally:
            self._busy.discard(connection)
            if is_healthy:
                self._idle.append(connection)
            else:  # the other connections lead to the same node
                connection.close()
                self.close()

    async def _connect(self, deadline: float) -> Connection:
        """Uses a thread of its own, because handlers can occupy all of the loop's executor."""
        outcome: concurrent.futures.Future[Connection] = concurrent.futures.Future()
        outcome.set_running_or_notify_cancel()

        def connect() -> None:
            try:
                outcome.set_result(Connection(self._address.connect(deadline), self._address.max_silence))
            except Exception as error:
                outcome.set_exception(error)

        if time.monotonic() >= deadline:
            raise NotSent("timed out waiting for a free connection")
        threading.Thread(target=connect, name="millrace-connect", daemon=True).start()
        connecting = asyncio.wrap_future(outcome)
        try:
            await asyncio.wait([connecting], timeout=deadline - time.monotonic())
            if not connecting.done():
                raise NotSent("timed out connecting to the server")
        except BaseException:
            connecting.cancel()
            outcome.add_done_callback(_close_unused)
            raise
        return connecting.result()


def _close_unused(outcome: concurrent.futures.Future[Connection]) -> None:
    if outcome.exception() is None:
        outcome.result().close()


class BlockingLink(Link):
    """A pool for threads. Its coroutines block instead of suspending; see run_blocking."""

    def __init__(self, address: Address, size: int) -> None:
        super().__init__(address, size)
        self._slots_by_pid: dict[int, ThreadSlots] = {}  # a forked child lacks the threads that hold slots

    async def sleep(self, seconds: float) -> None:
        time.sleep(max(seconds, 0))  # noqa: ASYNC251

    def _slots(self) -> ThreadSlots:
        pid = os.getpid()
        return self._slots_by_pid.get(pid) or self._slots_by_pid.setdefault(pid, ThreadSlots(self._size))

    async def _connect(self, deadline: float) -> Connection:
        return BlockingConnection(self._address.connect(deadline), self._address.max_silence)


def run_blocking(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that awaits only a BlockingLink. It needs no event loop, because it never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise RuntimeError("a blocking call has suspended")
