"""Checks that the server will honor the options of a typed job, and sets UNIQUEBY."""

import contextlib
import time
from collections.abc import Container
from typing import Any

import redis

from ._errors import is_missing, is_transient
from ._job import decode
from ._resp import pairs
from ._sender import Sender
from ._settings import SORTS, parse_settings

CACHED_FOR = 2.0
INFO_TIMEOUT = 2.0  # on a topic, XQ.INFO waits for every shard, but XADD needs only one

_FAIR = "FAIRBY tenant"
_INDEXES = {b"UNIQUEBY", b"COMPACTBY"}
_RESERVED = {"type", "data", "unique", "priority"}  # these fields of a typed job cannot hold its key

_Info = dict[bytes, Any]


def _groups(info: _Info) -> list[_Info]:
    return [pairs(group) for group in info.get(b"groups", [])]


def _find_setting(info: _Info, names: Container[bytes]) -> str | None:
    """Returns the first setting that has one of the names, with its arguments."""
    for name, arguments in parse_settings(info.get(b"settings", [])):
        if name in names:
            return decode(b" ".join([name, *arguments]))
    return None


class Preflight:
    """The checks of one queue, which caches their answers."""

    def __init__(self, sender: Sender, group: str) -> None:
        self._sender = sender
        self._group = group
        self._info: _Info = {}
        self._info_expires = 0.0
        self._unique_expires = 0.0

    async def check_key(self, deadline: float) -> str:
        """Returns the field by which the queue orders keys."""
        info = await self._cached_info(deadline)
        name = decode(info[b"key"]) if info.get(b"shards") else "key"
        if name == "" or name in _RESERVED:
            raise self._wrong_topic_key("key", name)
        self._check_sort(info, "key", f"ORDERBY {name}")
        return name

    async def check_priority(self, deadline: float) -> None:
        self._check_sort(await self._cached_info(deadline), "priority", "PRIORITYBY priority")

    async def check_tenant(self, deadline: float) -> None:
        info = await self._cached_info(deadline)
        if info.get(b"shards") and info[b"key"] != b"tenant":
            raise self._wrong_topic_key("tenant", decode(info[b"key"]))
        self._check_sort(info, "tenant", _FAIR)

    async def is_fair(self, deadline: float) -> bool:
        """Reports whether the group is known to serve tenants in turn."""
        group = self._own_group(await self._cached_info(deadline))
        return group is not None and _find_setting(group, SORTS) == _FAIR

    async def ensure_unique(self, deadline: float) -> None:
        if time.monotonic() < self._unique_expires:
            return
        info = await self._describe("XQ.INFO", deadline)
        if info.get(b"shards"):
            raise self._unsupported("unique", "it is a sharded topic; use a stream")
        for group in _groups(info):
            self._check_filters(group)
        index = _find_setting(info, _INDEXES)
        if index is None:
            await self._set_unique(deadline)
        elif index != "UNIQUEBY unique":
            raise self._unsupported("unique", f"the stream has {index}, and can have only one index")
        self._unique_expires = time.monotonic() + CACHED_FOR

    def _own_group(self, info: _Info) -> _Info | None:
        return next((group for group in _groups(info) if decode(group[b"name"]) == self._group), None)

    def _wrong_topic_key(self, option: str, name: str) -> ValueError:
        layout = f"has the KEY {name}" if name else "has no KEY"
        return self._unsupported(option, f"the topic {layout}; use a topic with the KEY {option}")

    def _check_sort(self, info: _Info, option: str, needed: str) -> None:
        """A group without consumers may be about to get its settings from the first worker."""
        group = self._own_group(info)
        if group is None:
            return
        sort = _find_setting(group, SORTS)
        conflicts = group[b"consumers"] > 0 if sort is None else sort != needed
        if conflicts:
            raise self._unsupported(option, f"group {self._group!r} needs {needed}, but has {sort or 'no order'}")

    def _check_filters(self, group: _Info) -> None:
        for name, arguments in parse_settings(group[b"settings"]):
            if name == b"FILTER" and arguments[0] != b"unique":
                reason = f"group {decode(group[b'name'])!r} filters on the field {decode(arguments[0])}"
                raise self._unsupported("unique", f"{reason}, which turns off UNIQUEBY")

    async def _cached_info(self, deadline: float) -> _Info:
        if time.monotonic() >= self._info_expires:
            self._info = await self._available_info(deadline)
            self._info_expires = time.monotonic() + CACHED_FOR
        return self._info

    async def _available_info(self, deadline: float) -> _Info:
        """XQ.LAYOUT has the fields of XQ.INFO that describe a topic. If both are rejected, nothing is checked."""
        now = time.monotonic()
        with contextlib.suppress(redis.RedisError):
            return await self._describe("XQ.INFO", now + min((deadline - now) / 2, INFO_TIMEOUT))
        try:
            return await self._describe("XQ.LAYOUT", deadline)
        except redis.ResponseError as error:
            if is_transient(error):
                raise
            return {}

    async def _describe(self, command: str, deadline: float) -> _Info:
        try:
            return pairs(await self._call(deadline, command))
        except redis.ResponseError as error:
            if not is_missing(error):
                raise
            return {}

    async def _set_unique(self, deadline: float) -> None:
        alter = ["XQ.ALTER", "UNIQUEBY", "unique"]
        try:
            await self._call(deadline, *alter)
        except redis.ResponseError as error:
            if not is_missing(error):
                raise
            await self._create_stream(deadline)
            await self._call(deadline, *alter)

    async def _create_stream(self, deadline: float) -> None:
        """XQ.SET would create the stream too, but remove the retention that a worker has just set.

        The server accepts the ID 0-1 only if the stream has never had an entry, so MAXLEN 0 deletes no job.
        """
        try:
            await self._call(deadline, "XADD", "MAXLEN", "0", "0-1", "type", "")
        except redis.ResponseError as error:
            if "equal or smaller" not in str(error):
                raise

    async def _call(self, deadline: float, command: str, *words: str) -> Any:
        """Retries through outages. The commands are idempotent, and none adds the job."""
        sender = self._sender
        return await sender.retry(lambda: sender.link.call([command, sender.stream, *words], deadline), deadline)

    def _unsupported(self, option: str, reason: str) -> ValueError:
        return ValueError(f"queue {self._sender.stream!r} does not support the option {option}: {reason}")
