"""Finds the server, and lets redis-py connect and log in."""

import os
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

import redis

from ._checks import check, check_name
from ._errors import NotSent, SettingsError, is_transient

DEFAULT_URL = "redis://127.0.0.1:6379"
REPLY_TIMEOUT = 6.0  # a node with a stalled disk replies after 5 s
CONNECT_TIMEOUT = 2.0
SENTINEL_TIMEOUT = 0.5

_PROTOCOL = {"protocol": 2} if int(redis.__version__.partition(".")[0]) >= 5 else {}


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


class Address:
    def __init__(self, url: str, sentinel: Sentinel | None) -> None:
        check(isinstance(sentinel, Sentinel | None), "sentinel", "a millrace.Sentinel", type(sentinel))
        pool = redis.ConnectionPool.from_url(check_name("url", url), **_PROTOCOL)
        given = pool.connection_kwargs
        if given.keys() & {"addr", "master_name"}:
            raise ValueError("url must name one node, without addr or master_name: for a cluster, pass sentinel")
        self._class: Any = pool.connection_class
        self._options: dict[str, Any] = {"socket_timeout": REPLY_TIMEOUT, "socket_connect_timeout": CONNECT_TIMEOUT}
        if self._class is redis.SSLConnection:  # before version 6, redis-py accepts a certificate for any host
            self._options["ssl_check_hostname"] = given.get("ssl_cert_reqs") != "none"
        if self._class is redis.UnixDomainSocketConnection:  # redis-py 4 lacks this option there
            del self._options["socket_connect_timeout"]
        self._options |= given | _PROTOCOL | {"decode_responses": False}
        if given.get("ssl_certfile") and not given.get("password"):
            self._options["username"] = None  # the certificate may already log in the user, for whom AUTH would fail
        for name in given.keys() & {"ssl_ca_certs", "ssl_certfile", "ssl_keyfile"}:
            check(os.access(given[name], os.R_OK), name, "a readable file", given[name])
        self._sentinel = sentinel
        self.max_silence: float = self._options["socket_timeout"]
        self.is_checked = False  # by check_server; a feature level never decreases

    def connect(self, deadline: float) -> Any:
        """Blocks, and returns a connection of redis-py. Each call resolves the address again."""
        master = self._find_master(self._sentinel, deadline) if self._sentinel else {}
        connection = self._prepare(self._options | master, deadline)
        try:
            connection.connect()
        except redis.RedisError as error:
            if is_transient(error):
                raise NotSent(str(error)) from error
            raise
        return connection

    def _prepare(self, options: dict[str, Any], deadline: float) -> Any:
        left = max(deadline - time.monotonic(), 0.001)
        timeouts = options.keys() & {"socket_timeout", "socket_connect_timeout"}
        return self._class(**options | {name: min(options[name], left) for name in timeouts})

    def _find_master(self, sentinel: Sentinel, deadline: float) -> dict[str, Any]:
        options = self._options | {"username": None, "password": sentinel.password, "db": 0}
        options |= {"socket_timeout": SENTINEL_TIMEOUT, "socket_connect_timeout": SENTINEL_TIMEOUT}
        outage = None
        for host, port in sentinel.addresses:
            connection = self._prepare(options | {"host": host, "port": port}, deadline)
            try:
                connection.send_command("SENTINEL", "get-master-addr-by-name", sentinel.name)
                if master := connection.read_response():
                    return {"host": master[0].decode(), "port": int(master[1])}
            except redis.RedisError as error:
                if not is_transient(error):
                    raise
                outage = error
            finally:
                connection.disconnect()
        text = f"no Sentinel returned the master {sentinel.name!r}"
        if outage is None:
            raise SettingsError(f"{text}: compare the name with the setting sentinel-name")
        raise NotSent(f"{text}: {outage}") from outage
