"""Connections that send a command at most once, with a timeout, and find the server again after a failure."""

import asyncio
import os
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

import redis
import redis.asyncio

DEFAULT_URL = "redis://127.0.0.1:6379"
REPLY_TIMEOUT = 6.0  # a node with a stalled disk replies after 5 s
CONNECT_TIMEOUT = 2.0
SENTINEL_TIMEOUT = 0.5

Command = Sequence[str | bytes | int]


@dataclass(frozen=True)
class Sentinel:
    """The Sentinel ports of a cluster. The URL still supplies the user, password, database and TLS."""

    addresses: Sequence[tuple[str, int]]
    name: str = "mymaster"
    password: str | None = field(default=None, repr=False)

    def __post_init__(self) -> None:
        if not self.addresses:
            raise ValueError("Sentinel needs at least one (host, port) address")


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


def code(error: BaseException) -> str:
    """Returns the code of an error reply, such as NOGROUP."""
    first = str(error).partition(" ")[0] if isinstance(error, redis.ResponseError) else ""
    return _CODES.get(type(error).__name__, first)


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


class _Endpoint:
    """Creates unconnected redis-py connections, plain or async."""

    def __init__(self, pool: Any, sentinel: Sentinel | None) -> None:
        self._class = pool.connection_class
        self._options = {"socket_timeout": REPLY_TIMEOUT, "socket_connect_timeout": CONNECT_TIMEOUT}
        self._options |= pool.connection_kwargs | {"decode_responses": False}
        if int(redis.__version__.partition(".")[0]) >= 5:
            self._options["protocol"] = 2
        self._sentinel = sentinel
        self.query = ("SENTINEL", "get-master-addr-by-name", sentinel.name if sentinel else "")

    def sentinels(self) -> Iterator[Any]:
        if self._sentinel:
            options: dict[str, object] = {"username": None, "password": self._sentinel.password, "db": 0}
            options |= {"socket_timeout": SENTINEL_TIMEOUT, "socket_connect_timeout": SENTINEL_TIMEOUT}
            for host, port in self._sentinel.addresses:
                yield self._class(**self._options | options | {"host": host, "port": port})

    def server(self, master: list[bytes] | None) -> Any:
        if master:
            return self._class(**self._options | {"host": master[0].decode(), "port": int(master[1])})
        if self._sentinel:
            raise NotSent(f"no Sentinel returned an address for {self._sentinel.name!r}")
        return self._class(**self._options)


def _breaks_connection(error: BaseException) -> bool:
    return is_transient(error) or not isinstance(error, redis.ResponseError)


def _not_sent(error: redis.RedisError) -> redis.RedisError:
    return NotSent(str(error)) if is_transient(error) else error


class Link:
    """A pool of connections for threads."""

    def __init__(self, url: str, sentinel: Sentinel | None) -> None:
        self._endpoint = _Endpoint(redis.ConnectionPool.from_url(url), sentinel)
        self._lock = threading.Lock()
        self._idle: list[Any] = []

    def call(self, command: Command) -> Any:
        with self._lock:
            connection = self._idle.pop() if self._idle else None
        if connection is None or connection.pid != os.getpid():  # a child must not share its parent's socket
            connection = self._connect()
        try:
            try:
                reply = self._send(connection, command)
            except redis.ResponseError as error:
                if code(error) != "MOVED":
                    raise
                self._send(connection, ("MILLRACE", "PROXY"))
                reply = self._send(connection, command)
        except BaseException as error:
            if _breaks_connection(error):
                connection.disconnect()
                self.close()  # the other connections lead to the same node
                raise
            self._keep(connection)
            raise
        self._keep(connection)
        return reply

    def close(self) -> None:
        with self._lock:
            idle, self._idle = self._idle, []
        for connection in idle:
            connection.disconnect()

    def _keep(self, connection: Any) -> None:
        with self._lock:
            self._idle.append(connection)

    def _connect(self) -> Any:
        master = None
        for sentinel in self._endpoint.sentinels():
            try:
                if master := self._send(sentinel, self._endpoint.query):
                    break
            except redis.RedisError as error:
                if not is_transient(error):
                    raise
            finally:
                sentinel.disconnect()
        connection = self._endpoint.server(master)
        try:
            connection.connect()
        except redis.RedisError as error:
            raise _not_sent(error) from None
        return connection

    @staticmethod
    def _send(connection: Any, command: Command) -> Any:
        connection.send_command(*command)
        return connection.read_response()


class AsyncLink:
    """A pool of at most size connections for one event loop."""

    def __init__(self, url: str, sentinel: Sentinel | None, size: int) -> None:
        self._endpoint = _Endpoint(redis.asyncio.ConnectionPool.from_url(url), sentinel)
        self._slots = asyncio.Semaphore(size)
        self._idle: list[Any] = []

    async def call(self, command: Command) -> Any:
        async with self._slots:
            connection = self._idle.pop() if self._idle else await self._connect()
            try:
                try:
                    reply = await self._send(connection, command)
                except redis.ResponseError as error:
                    if code(error) != "MOVED":
                        raise
                    await self._send(connection, ("MILLRACE", "PROXY"))
                    reply = await self._send(connection, command)
            except BaseException as error:
                self._idle.append(connection)
                if _breaks_connection(error):
                    await self.close()  # the other connections lead to the same node
                raise
            self._idle.append(connection)
            return reply

    async def close(self) -> None:
        idle, self._idle = self._idle, []
        await asyncio.gather(*(connection.disconnect() for connection in idle), return_exceptions=True)

    async def _connect(self) -> Any:
        master = None
        for sentinel in self._endpoint.sentinels():
            try:
                if master := await self._send(sentinel, self._endpoint.query):
                    break
            except redis.RedisError as error:
                if not is_transient(error):
                    raise
            finally:
                await asyncio.gather(sentinel.disconnect(), return_exceptions=True)
        connection = self._endpoint.server(master)
        try:
            await connection.connect()
        except redis.RedisError as error:
            raise _not_sent(error) from None
        return connection

    @staticmethod
    async def _send(connection: Any, command: Command) -> Any:
        await connection.send_command(*command)
        return await connection.read_response()
