"""Sends commands that must not run one by one."""

from collections.abc import Sequence
from functools import partial
from typing import Any

import redis

from ._errors import may_have_run
from ._link import Link
from ._resp import Command
from ._sender import Sender


async def transact(sender: Sender, what: str, commands: Sequence[Command], deadline: float) -> list[Any]:
    """Runs idempotent commands in MULTI, also through an outage. Returns their replies, or raises the first error."""
    try:  # after a rejected MULTI, the commands would run one by one
        await sender.retry(partial(_exchange, sender.link, [], deadline), deadline)
    except redis.ResponseError as error:
        if "permission" in str(error):  # a rejected EXEC has the code EXECABORT
            error.args = (f"{error}: {what} needs +multi and +exec",)
        raise
    replies, _ = await sender.write(what, partial(_exchange, sender.link, commands), deadline)
    return replies


async def _exchange(link: Link, commands: Sequence[Command], deadline: float) -> list[Any]:
    replies = await link.call_all([["MULTI"], *commands, ["EXEC"]], deadline)
    results = replies[-1] if isinstance(replies[-1], list) else []
    if errors := [reply for reply in replies + results if isinstance(reply, Exception)]:
        raise max(errors, key=may_have_run)
    return results
