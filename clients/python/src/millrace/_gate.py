"""Lets one worker pause all others in its process, whichever threads they run in."""

import os
import threading
import time
from typing import Protocol


class Member(Protocol):
    def is_idle(self) -> bool: ...


class Gate:
    """A member stops being idle before it checks is_open, and an owner closes the gate before it checks is_quiet.

    So at least one of the two notices the other.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._lock = threading.Lock()  # for becoming the owner
        self._closed_until = 0.0
        self.owner: Member | None = None
        self.members: set[Member] = set()

    def is_open(self) -> bool:
        return self.owner is None or time.monotonic() >= self._closed_until

    def is_quiet(self) -> bool:
        return all(member.is_idle() for member in self.members.copy())

    def close(self, member: Member, seconds: float) -> bool:
        """Returns False if another member is the owner. Ownership outlasts the time, until release."""
        with self._lock:
            if self.owner not in (None, member):
                return False
            self._closed_until = time.monotonic() + seconds
            self.owner = member
            return True

    def release(self, member: Member) -> None:
        if self.owner is member:
            self.owner = None


gate = Gate()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=gate.reset)
