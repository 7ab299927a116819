"""Exchanges commands and replies on a socket that redis-py has connected.

The I/O of redis-py does not fit: its timeouts cover a whole transfer, so a slow link never completes
one, and its asyncio connections belong to one event loop. A nonblocking socket has neither problem.
"""

import asyncio
import contextlib
import os
import select
import socket
import sys
import time
from collections.abc import Sequence
from typing import Any

import redis

from ._errors import NotSent
from ._resp import Command, Parser, pack

CHUNK_BYTES = 1 << 16

_WOULD_BLOCK: tuple[type[OSError], ...] = (BlockingIOError,)
with contextlib.suppress(ImportError):  # Python can be built without TLS
    import ssl

    _WOULD_BLOCK += (ssl.SSLWantReadError, ssl.SSLWantWriteError)

if sys.platform == "linux":
    import fcntl
    import termios


def resolve(future: asyncio.Future[Any], value: object = None) -> None:
    if not future.done():
        future.set_result(value)


class Connection:
    """Serves one caller at a time, in any event loop. It must be closed after an exception."""

    def __init__(self, connected: Any, max_silence: float) -> None:
        self._owner = connected
        self._socket: socket.socket = connected._sock
        self._socket.setblocking(False)
        self._max_silence = max_silence
        self._pid = os.getpid()
        self.is_receiving = False

    def close(self) -> None:
        self._owner.disconnect()

    def is_usable(self) -> bool:
        """Returns False for the socket of a parent process, and for one that the server has closed."""
        try:
            return self._pid == os.getpid() and not self._receive()
        except OSError:
            return False

    async def exchange(self, commands: Sequence[Command], deadline: float) -> list[Any]:
        request = memoryview(pack(commands))
        if time.monotonic() >= deadline:
            raise NotSent("timed out before the command was sent")
        try:
            return await self._transfer(request, len(commands), deadline)
        except OSError as error:
            raise redis.ConnectionError(f"lost the connection to the server: {error}") from error
        except ValueError as error:
            raise redis.InvalidResponse(f"the reply is not in the Redis protocol; check the port: {error}") from error
        finally:
            self.is_receiving = False

    async def _transfer(self, unsent: memoryview, count: int, deadline: float) -> list[Any]:
        parser = Parser()
        active = time.monotonic()
        queued = 0
        while True:
            sent = self._send(unsent) if unsent else 0
            unsent = unsent[sent:]
            data = await self._receive_soon()
            if not data:
                await self._wait(bool(unsent), min(self._max_silence / 6, max(deadline - time.monotonic(), 0)))
                data = self._receive()
            if data:
                self.is_receiving = True
                parser.feed(data)
            if len(parser.replies) >= count:
                if unsent:  # the server has rejected the beginning of the request
                    self.close()
                return parser.replies
            now = time.monotonic()
            queued_before = queued
            queued = self._queued_bytes()
            if sent or data or queued < queued_before:
                active = now
            if now >= min(deadline, active + self._max_silence):
                raise redis.TimeoutError("timed out waiting for the server")

    def _send(self, data: memoryview) -> int:
        try:
            return self._socket.send(data[:CHUNK_BYTES])
        except _WOULD_BLOCK:
            return 0
        except OSError:  # the next read fails too, or has the reason: an error reply or a TLS alert
            return len(data)

    def _receive(self) -> bytes:
        """A chunk is larger than a TLS record, so no decrypted data stays hidden from _wait."""
        try:
            data = self._socket.recv(CHUNK_BYTES)
        except _WOULD_BLOCK:
            return b""
        if not data:
            raise ConnectionResetError("closed by the server")
        return data

    async def _receive_soon(self) -> bytes:
        """In a busy event loop, a reply arrives within a turn. That costs less than watching the socket."""
        await asyncio.sleep(0)
        return self._receive()

    def _queued_bytes(self) -> int:
        """Returns what the kernel has yet to deliver, where it reports that."""
        if sys.platform == "linux":
            with contextlib.suppress(OSError):
                return int.from_bytes(fcntl.ioctl(self._socket, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
        return 0

    async def _wait(self, writing: bool, seconds: float) -> None:
        loop = asyncio.get_running_loop()
        ready = loop.create_future()
        descriptor = self._socket.fileno()
        try:
            loop.add_reader(descriptor, resolve, ready)
        except NotImplementedError:  # the default loop on Windows
            return await asyncio.to_thread(self._block, writing, seconds)
        if writing:
            loop.add_writer(descriptor, resolve, ready)
        timer = loop.call_later(seconds, resolve, ready)
        try:
            await ready
        finally:
            timer.cancel()
            if self._pid == os.getpid():  # a forked child shares the epoll set of its parent
                loop.remove_reader(descriptor)
                if writing:
                    loop.remove_writer(descriptor)

    def _block(self, writing: bool, seconds: float) -> None:
        if not hasattr(select, "poll"):  # select is the last resort: it can fail above descriptor 1023
            select.select([self._socket], [self._socket] if writing else [], [], seconds)
            return
        poll = select.poll()
        poll.register(self._socket, select.POLLIN | (select.POLLOUT if writing else 0))
        poll.poll(seconds * 1000)


class BlockingConnection(Connection):
    async def _receive_soon(self) -> bytes:
        return b""

    async def _wait(self, writing: bool, seconds: float) -> None:
        self._block(writing, seconds)
