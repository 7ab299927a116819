"""Checks that the server will honor the options of a typed job, and sets UNIQUEBY."""

import contextlib
import time
from collections.abc import Container
from typing import Any

import redis

from ._encoding import decode
from ._errors import ignoring_rejection, is_missing
from ._group_info import GroupInfo, parse_group_info
from ._resp import pairs
from ._sender import Sender
from ._settings import parse_settings

CACHED_FOR = 2.0
INFO_TIMEOUT = 2.0  # on a topic, XQ.INFO waits for every shard, but XADD needs only one

_FAIR = "FAIRBY tenant"
_INDEXES = {b"UNIQUEBY", b"COMPACTBY"}
_RESERVED = {"type", "data", "unique", "priority"}  # these fields of a typed job cannot hold its key

ORDERS = ("key", "priority", "tenant")
"""The options that depend on the group's order. A job has at most one of them."""


class Preflight:
    """The checks of one queue, which caches their answers."""

    def __init__(self, sender: Sender, group: str) -> None:
        self._sender = sender
        self._group = group
        self._info = parse_group_info([], group)
        self._info_expires = 0.0
        self._is_fair = False
        self._fairness_expires = 0.0
        self._unique_expires = 0.0

    async def run(self, options: Container[str], deadline: float) -> str:
        """Checks the options of one job, by their names. Returns the field by which the queue orders keys."""
        key_field = "key"
        if "key" in options:
            key_field = self._check_key(await self._cached_info(deadline))
        elif "priority" in options:
            self._check_sort(await self._cached_info(deadline), "priority", "PRIORITYBY priority")
        elif "tenant" in options:
            self._check_tenant(await self._cached_info(deadline))

        if "unique" in options and time.monotonic() >= self._unique_expires:
            await self._ensure_unique(deadline)
            self._unique_expires = time.monotonic() + CACHED_FOR
        return key_field

    async def is_fair(self, deadline: float) -> bool:
        """Reports whether the group is known to serve tenants in turn.

        Unlike the checks, it waits for XQ.INFO through an outage, because its answer changes what is stored.
        """
        if time.monotonic() >= self._fairness_expires:
            reply = await ignoring_rejection(self._call(deadline, "XQ.INFO"))
            self._is_fair = parse_group_info(reply or [], self._group).sort == _FAIR
            self._fairness_expires = time.monotonic() + CACHED_FOR
        return self._is_fair

    def _check_key(self, info: GroupInfo) -> str:
        if info.key_field == "" or info.key_field in _RESERVED:
            raise self._wrong_topic_key(info, "key")
        self._check_sort(info, "key", f"ORDERBY {info.key_field}")
        return info.key_field

    def _check_tenant(self, info: GroupInfo) -> None:
        if info.is_topic and info.key_field != "tenant":
            raise self._wrong_topic_key(info, "tenant")
        self._check_sort(info, "tenant", _FAIR)

    def _wrong_topic_key(self, info: GroupInfo, option: str) -> ValueError:
        return self._unsupported(option, f"the topic {info.describe_topic_key()}; use a topic with the KEY {option}")

    def _check_sort(self, info: GroupInfo, option: str, needed: str) -> None:
        """A group without consumers may be about to get its settings from the first worker."""
        conflicts = info.sort != needed if info.sort else info.consumers > 0
        if conflicts:
            raise self._unsupported(option, f"group {self._group!r} needs {needed}, but has {info.sort or 'no order'}")

    async def _ensure_unique(self, deadline: float) -> None:
        reply = await self._describe(deadline)
        info = parse_group_info(reply, self._group)
        if info.is_topic:
            raise self._unsupported("unique", "it is a sharded topic; use a stream")
        for group in pairs(reply).get(b"groups", []):
            self._check_filters(pairs(group))

        name = next((name for name in info.stream_settings if name in _INDEXES), None)
        if name is None:
            await self._set_unique(deadline)
        elif (index := decode(b" ".join([name, *info.stream_settings[name]]))) != "UNIQUEBY unique":
            raise self._unsupported("unique", f"the stream has {index}, and can have only one index")

    def _check_filters(self, group: dict[bytes, Any]) -> None:
        for name, arguments in parse_settings(group[b"settings"]):
            if name == b"FILTER" and arguments[0] != b"unique":
                reason = f"group {decode(group[b'name'])!r} filters on the field {decode(arguments[0])}"
                raise self._unsupported("unique", f"{reason}, which turns off UNIQUEBY")

    async def _cached_info(self, deadline: float) -> GroupInfo:
        if time.monotonic() >= self._info_expires:
            self._info = parse_group_info(await self._available_info(deadline), self._group)
            self._info_expires = time.monotonic() + CACHED_FOR
        return self._info

    async def _available_info(self, deadline: float) -> list[Any]:
        """XQ.LAYOUT has the fields of XQ.INFO that describe a topic. If both are rejected, nothing is checked."""
        now = time.monotonic()
        with contextlib.suppress(redis.RedisError):
            return await self._describe(now + min((deadline - now) / 2, INFO_TIMEOUT))
        return await ignoring_rejection(self._call(deadline, "XQ.LAYOUT")) or []

    async def _describe(self, deadline: float) -> list[Any]:
        """Returns the reply of XQ.INFO, which is empty for a missing stream."""
        try:
            return list(await self._call(deadline, "XQ.INFO"))
        except redis.ResponseError as error:
            if not is_missing(error):
                raise
            return []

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
        return await self._sender.read([command, self._sender.stream, *words], deadline)

    def _unsupported(self, option: str, reason: str) -> ValueError:
        return ValueError(f"queue {self._sender.stream!r} does not support the option {option}: {reason}")
