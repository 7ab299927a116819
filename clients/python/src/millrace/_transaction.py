"""Sends commands that must not run one by one."""

from collections.abc import Sequence
from functools import partial

import redis

from ._errors import may_have_run
from ._link import Link
from ._resp import Command
from ._sender import Sender


async def transact(sender: Sender, what: str, commands: Sequence[Command], deadline: float) -> None:
    """Runs idempotent commands in MULTI, also through an outage. Raises the first error of any of them."""
    try:  # after a rejected MULTI, the commands would run one by one
        await sender.retry(partial(_exchange, sender.link, [], deadline), deadline)
    except redis.ResponseError as error:
        if "permission" in str(error):  # a rejected EXEC has the code EXECABORT
            error.args = (f"{error}: {what} needs +multi and +exec",)
        raise
    await sender.write(what, partial(_exchange, sender.link, commands), deadline)


async def _exchange(link: Link, commands: Sequence[Command], deadline: float) -> None:
    replies = await link.call_all([["MULTI"], *commands, ["EXEC"]], deadline)
    if isinstance(replies[-1], list):
        replies += replies.pop()
    if errors := [reply for reply in replies if isinstance(reply, Exception)]:
        raise max(errors, key=may_have_run)
