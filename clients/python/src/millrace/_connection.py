"""Connections that send a command at most once, with a timeout, and find the server again after a failure."""

import asyncio
import contextlib
import os
import re
import sys
import time
from collections.abc import Coroutine, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

import redis
import redis.asyncio

from ._job import check, check_name

DEFAULT_URL = "redis://127.0.0.1:6379"
REPLY_TIMEOUT = 6.0  # a node with a stalled disk replies after 5 s
CONNECT_TIMEOUT = 2.0
SENTINEL_TIMEOUT = 0.5

Command = Sequence[str | bytes | int]
T = TypeVar("T")


@dataclass(frozen=True)
class Sentinel:
    """The Sentinel ports of a cluster. The URL still supplies the user, password, database and TLS."""

    addresses: Sequence[tuple[str, int]]
    name: str = "mymaster"
    password: str | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        valid = bool(self.addresses) and all(isinstance(a, tuple | list) and len(a) == 2 for a in self.addresses)
        check(valid, "the addresses of Sentinel", "a list of (host, port)", self.addresses)
        check_name("the name of Sentinel", self.name)


class SettingsError(redis.RedisError):
    """No retry can connect with these TLS or Sentinel settings."""


class NotSent(redis.ConnectionError):
    """No connection could be made, so the command has not run."""


# redis-py removes these codes from the text. Which classes exist depends on its version.
_CODES = {
    "NoPermissionError": "NOPERM",
    "AuthenticationError": "WRONGPASS",
    "BusyLoadingError": "LOADING",
    "ClusterDownError": "CLUSTERDOWN",
    "TryAgainError": "TRYAGAIN",
    "MovedError": "MOVED",
    "OutOfMemoryError": "OOM",
    "ReadOnlyError": "READONLY",
}

# OpenSSL's reasons for a rejected certificate or handshake. Others, such as an early EOF, are outages.
_TLS_REJECTION = re.compile(r"\[(SSL|X509).*(CERTIFICATE|UNKNOWN_CA|HANDSHAKE_FAILURE|_VERSION|KEY_VALUES|PEM lib)")


def _tls_rejection(error: BaseException | None) -> BaseException | None:
    """Returns the error or the cause that has OpenSSL's reason. Which one does depends on redis-py's version."""
    while error is not None and not _TLS_REJECTION.search(str(error)):
        error = (error.__cause__ or error.__context__) if isinstance(error, redis.ConnectionError) else None
    return error


def code(error: BaseException) -> str:
    """Returns the code of an error reply, such as NOGROUP."""
    first = str(error).partition(" ")[0] if isinstance(error, redis.ResponseError) else ""
    return _CODES.get(type(error).__name__, first)


def name_key(error: BaseException, key: str) -> None:
    """Adds the key to a WRONGTYPE reply, which lacks it."""
    if code(error) == "WRONGTYPE" and str(error).endswith("kind of value"):
        error.args = (f"{error}: key {key!r} is not a stream; use another name",)


def is_transient(error: BaseException) -> bool:
    if isinstance(error, redis.ConnectionError | redis.TimeoutError):
        return code(error) != "WRONGPASS"
    return code(error) in {"UNCERTAIN", "CLUSTERDOWN", "TRYAGAIN", "READONLY"}


def may_have_run(error: BaseException) -> bool:
    return is_transient(error) and not isinstance(error, NotSent) and code(error) in {"", "UNCERTAIN"}


def backoff() -> Iterator[float]:
    pause = 0.02
    while True:
        yield pause
        pause = min(pause * 2, 1.0)


async def _keep_cancellation(operation: Coroutine[Any, Any, T]) -> T:
    """Awaits an operation. If the caller is cancelled, raises CancelledError even if the operation ignores that."""
    task = asyncio.create_task(operation)
    try:
        return await asyncio.shield(task)
    finally:
        while task.cancel():
            await asyncio.wait([task], timeout=0.05)


class Link:
    """A pool of at most size connections for one event loop."""

    _library: Any = redis.asyncio
    # redis-py sends with asyncio.wait_for, which before Python 3.12 ignores a cancellation just as the send completes.
    _loses_cancellation = sys.version_info < (3, 12)

    def __init__(self, url: str, sentinel: Sentinel | None, size: int) -> None:
        check(isinstance(sentinel, Sentinel | None), "sentinel", "a millrace.Sentinel", type(sentinel))
        pool = self._library.ConnectionPool.from_url(check_name("url", url))
        self._class = pool.connection_class
        self._options = {"socket_timeout": REPLY_TIMEOUT, "socket_connect_timeout": CONNECT_TIMEOUT}
        self._options |= pool.connection_kwargs | {"decode_responses": False}
        if int(redis.__version__.partition(".")[0]) >= 5:
            self._options["protocol"] = 2
        for name in pool.connection_kwargs.keys() & {"ssl_ca_certs", "ssl_certfile", "ssl_keyfile"}:
            path = pool.connection_kwargs[name]
            check(os.access(path, os.R_OK), name, "a readable file", path)
        self._sentinel = sentinel
        self._slots: contextlib.AbstractAsyncContextManager[Any] = asyncio.Semaphore(size)
        self._idle: list[Any] = []  # only append and pop are used, which are atomic

    async def call(self, command: Command) -> Any:
        calling = self._call_in_slot(command)
        return await (_keep_cancellation(calling) if self._loses_cancellation else calling)

    async def _call_in_slot(self, command: Command) -> Any:
        async with self._slots:
            try:
                return await self._call(self._take() or await self._connect(), command)
            except redis.ConnectionError as error:
                if cause := _tls_rejection(error):  # in TLS 1.3, this can follow the handshake
                    raise SettingsError(f"TLS failed; check the port and the certificates: {cause}") from error
                raise

    async def close(self) -> None:
        await self._disconnect(*iter(self._take, None))

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def _finish(self, operation: Any) -> Any:
        return await operation

    async def _disconnect(self, *connections: Any) -> None:
        await asyncio.gather(*(connection.disconnect() for connection in connections), return_exceptions=True)

    def _take(self) -> Any:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    async def _call(self, connection: Any, command: Command) -> Any:
        try:
            try:
                reply = await self._send(connection, command)
            except redis.ResponseError as error:
                if code(error) != "MOVED":
                    raise
                await self._send(connection, ("MILLRACE", "PROXY"))
                reply = await self._send(connection, command)
        except BaseException as error:
            if isinstance(error, redis.ResponseError) and not is_transient(error):
                self._idle.append(connection)
            else:  # the other connections lead to the same node
                await self._disconnect(connection, *iter(self._take, None))
            raise
        self._idle.append(connection)
        return reply

    async def _send(self, connection: Any, command: Command) -> Any:
        await self._finish(connection.send_command(*command))
        return await self._finish(connection.read_response())

    async def _connect(self) -> Any:
        connection = self._class(**self._options | (await self._find_master(self._sentinel) if self._sentinel else {}))
        try:
            await self._finish(connection.connect())
        except redis.RedisError as error:
            if is_transient(error):
                raise NotSent(str(error)) from error
            raise
        return connection

    async def _find_master(self, sentinel: Sentinel) -> dict[str, Any]:
        options = self._options | {"username": None, "password": sentinel.password, "db": 0}
        options |= {"socket_timeout": SENTINEL_TIMEOUT, "socket_connect_timeout": SENTINEL_TIMEOUT}
        outage = None
        for host, port in sentinel.addresses:
            connection = self._class(**options | {"host": host, "port": port})
            try:
                if master := await self._send(connection, ("SENTINEL", "get-master-addr-by-name", sentinel.name)):
                    return {"host": master[0].decode(), "port": int(master[1])}
            except redis.RedisError as error:
                if not is_transient(error):
                    raise
                outage = error
            finally:
                await self._disconnect(connection)
        text = f"no Sentinel returned the master {sentinel.name!r}"
        if outage is None:
            raise SettingsError(f"{text}: compare the name with the setting sentinel-name")
        raise NotSent(f"{text}: {outage}") from outage


class BlockingLink(Link):
    """A pool without a limit, for threads. Its coroutines block instead of suspending; see run_blocking."""

    _library = redis
    _loses_cancellation = False

    def __init__(self, url: str, sentinel: Sentinel | None, size: int) -> None:
        super().__init__(url, sentinel, size)
        self._slots = contextlib.nullcontext()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    async def _finish(self, operation: Any) -> Any:
        return operation

    async def _disconnect(self, *connections: Any) -> None:
        for connection in connections:
            connection.disconnect()

    def _take(self) -> Any:
        connection = super()._take()
        return connection if connection and connection.pid == os.getpid() else None  # not a parent's socket


def run_blocking(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that awaits only a BlockingLink. It needs no event loop, because it never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise RuntimeError("a blocking call has suspended")
