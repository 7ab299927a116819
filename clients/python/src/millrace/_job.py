"""Jobs, the errors that a handler raises, and the checks and encoding of values."""

import json
import math
import threading
from dataclasses import dataclass, field
from datetime import timedelta

MAX_DELAY_MS = 30 * 86_400_000  # the longest ACKWAIT, and the longest DELAY of XQ.NACK

Duration = float | timedelta
"""A timedelta, or seconds."""


@dataclass(eq=False)
class Job:
    """One delivery of a stream entry."""

    id: str
    fields: dict[str, str]
    """For the bytes of a binary value, use value.encode(errors="surrogateescape")."""
    attempt: int
    """1 for the first delivery."""
    cancelled: threading.Event = field(default_factory=threading.Event, repr=False)
    """Set when the handler should stop: the job was lost, or the time to drain has expired."""


class PermanentError(Exception):
    """Fails a job without a retry. It becomes a dead letter, or is parked."""


class RetryAfter(Exception):
    """Fails an attempt, and retries the job after a delay instead of the group's backoff."""

    def __init__(self, delay: Duration, message: str = "the handler asked for a later retry") -> None:
        super().__init__(message)
        self.delay_ms = min(milliseconds("delay", delay), MAX_DELAY_MS)


def check(valid: bool, name: str, expected: str, value: object) -> None:
    if not valid:
        raise ValueError(f"{name} must be {expected}, not {value!r}")


def check_name(name: str, value: str) -> str:
    check(isinstance(value, str) and value != "", name, "a non-empty string", value)
    return value


def check_count(name: str, value: int) -> int:
    check(type(value) is int and value > 0, name, "a positive integer", value)
    return value


def milliseconds(name: str, duration: Duration) -> int:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    valid = isinstance(seconds, int | float) and not isinstance(seconds, bool) and 0 <= seconds < math.inf
    check(valid, name, "a timedelta or a number of seconds, 0 or more", duration)
    return round(seconds * 1000)


def encode(value: object) -> bytes:
    """Keeps text and bytes as they are, and converts other values to JSON."""
    if isinstance(value, bytes | bytearray):
        return bytes(value)
    if not isinstance(value, str):
        value = json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False)
    return value.encode(errors="surrogateescape")


def decode(value: bytes) -> str:
    return value.decode(errors="surrogateescape")
