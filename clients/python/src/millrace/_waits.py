"""What the waits of a queue share, whether for a job or for a workflow."""

import math
import time
from dataclasses import dataclass
from typing import Any

from ._checks import Duration, check_timeout
from ._link import Link
from ._resp import Command

BLOCK_MS = 2000
MAX_BLOCKED = 8  # further waits poll
WAIT_CONNECTIONS = MAX_BLOCKED + 4
CLOSE_CHECK = 0.25  # close can come from any thread or event loop, so waits poll for it


def deadline_of(timeout: Duration | None) -> float:
    return math.inf if timeout is None else time.monotonic() + check_timeout(timeout)


@dataclass
class Wait:
    what: str
    """Names the object of the wait in errors."""
    deadline: float
    closings: int
    reason: str = "the server has not replied"
    """Why the wait continues, for the error after its timeout."""

    def note_error(self, error: BaseException) -> None:
        """An error at the deadline is only its effect, and not a reason."""
        if time.monotonic() < self.deadline:
            self.reason = str(error)


class Waits:
    """Ends the waits at their deadlines or at close, and limits how many of them block in the server."""

    def __init__(self, stream: str, link: Link) -> None:
        self.link = link
        self._stream = stream
        self._blocked: set[object] = set()
        self._closings = 0

    @property
    def can_block(self) -> bool:
        return len(self._blocked) < MAX_BLOCKED

    @property
    def can_block_long(self) -> bool:
        """A wait that can last for days leaves one connection to the others."""
        return len(self._blocked) < MAX_BLOCKED - 1

    def begin(self, what: str, deadline: float) -> Wait:
        return Wait(what, deadline, self._closings)

    def continues(self, wait: Wait) -> bool:
        """Returns False after the deadline. Raises RuntimeError if the queue was closed."""
        if wait.closings != self._closings:
            self.link.close()  # the wait's connection was busy
            raise RuntimeError(f"queue {self._stream!r} was closed while waiting for {wait.what}")
        return time.monotonic() < wait.deadline

    async def block(self, wait: Wait, command: Command, options: Command = ()) -> Any:
        """Sends a command, followed by BLOCK and any further options."""
        token = object()
        self._blocked.add(token)
        try:
            return await self.link.call([*command, "BLOCK", BLOCK_MS, *options], wait.deadline)
        finally:
            self._blocked.discard(token)

    async def pause(self, wait: Wait, seconds: float) -> None:
        until = min(time.monotonic() + seconds, wait.deadline)
        while self.continues(wait) and (left := until - time.monotonic()) > 0:
            await self.link.sleep(min(left, CLOSE_CHECK))

    def close(self) -> None:
        """Ends the current waits."""
        self._closings += 1
        self.link.close()
