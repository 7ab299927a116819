"""Checks that the server is a Millrace that the package supports."""

import re
from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import redis

from ._encoding import decode
from ._errors import NotSent, SettingsError, code, is_transient
from ._resp import Command, checked

MIN_LEVEL = 8

_Exchange = Callable[[Sequence[Command]], Awaitable[list[Any]]]


async def check_server(exchange: _Exchange) -> None:
    """Raises if the server reports that it is Redis, or at a lower level. A user without INFO is not checked."""
    info = await _read_info(exchange, "server")
    if "redis_version" in info and "millrace_version" not in info:
        raise SettingsError("the server is Redis or another server, not Millrace: check the url")
    if _is_too_low(info):
        info = await _read_info(exchange, "server", "persistence")  # slower, but shows whether the level is final
    if info.get("loading") == "1":
        raise NotSent("the server is still starting")
    if _is_too_low(info):
        raise SettingsError(
            f"the server is at feature level {info['millrace_level']}, but this package needs level {MIN_LEVEL}: "
            "upgrade the server to Millrace 0.8.0 or later, and run millrace cluster upgrade"
        )


def _is_too_low(info: dict[str, str]) -> bool:
    return int(info.get("millrace_level", MIN_LEVEL)) < MIN_LEVEL


async def _read_info(exchange: _Exchange, *sections: str) -> dict[str, str]:
    try:
        text = decode(checked((await exchange([["INFO", *sections]]))[0]))
    except redis.RedisError as error:
        if code(error) == "NOPERM":
            return {}
        if is_transient(error):  # the caller's command has not run
            raise NotSent(str(error)) from error
        raise
    return dict(re.findall(r"(?m)^(\w+):(.*)\r$", text))
