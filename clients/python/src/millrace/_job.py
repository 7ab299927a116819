"""Jobs, the errors that a handler raises, and the checks and encoding of values."""

import json
import math
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

MAX_DELAY_MS = 30 * 86_400_000  # the longest ACKWAIT, and the longest DELAY of XQ.NACK
MAX_PROGRESS_BYTES = 1024

_JSON = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False)
_BINARY = (bytes, bytearray, memoryview)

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
    """Set when the handler should stop: the job was lost or aborted, or its timeout or the drain has expired."""
    _on_progress: Callable[["Job", bytes], None] | None = field(default=None, init=False, repr=False)
    _sort_conflict: str | None = field(default=None, init=False, repr=False)  # see Group.sort_conflict
    _refused: bool = field(default=False, init=False, repr=False)  # parse_typed_job has raised that conflict

    def progress(self, value: object) -> None:
        """Reports progress of at most 1 KiB, encoded like a field. Returns at once; only the latest value is sent."""
        text = encode(value)
        check(len(text) <= MAX_PROGRESS_BYTES, "progress", f"at most {MAX_PROGRESS_BYTES} bytes", len(text))
        if self._on_progress is not None:
            self._on_progress(self, text)


class PicklableError(Exception):
    """Crosses process boundaries, whatever arguments the constructor of a subclass has."""

    def __reduce__(self) -> tuple[Any, ...]:
        return _restore, (type(self), self.args), self.__dict__


def _restore(kind: type[Exception], args: tuple[object, ...]) -> Exception:
    return kind.__new__(kind, *args)


class PermanentError(PicklableError):
    """Fails a job without a retry. It becomes a dead letter, or is parked."""


class RetryAfter(PicklableError):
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


def check_flag(name: str, value: bool) -> bool:
    check(isinstance(value, bool), name, "a boolean", value)
    return value


def check_timeout(timeout: Duration) -> float:
    """Returns seconds."""
    seconds = milliseconds("timeout", timeout) / 1000
    check(seconds > 0, "timeout", "at least a millisecond", timeout)
    return seconds


def milliseconds(name: str, duration: Duration) -> int:
    seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
    valid = isinstance(seconds, int | float) and not isinstance(seconds, bool) and 0 <= seconds < math.inf
    check(valid, name, "a timedelta or a number of seconds, 0 or more", duration)
    return round(seconds * 1000)


def delay_milliseconds(delay: Duration) -> int:
    """Returns 0 for a delay that has passed."""
    seconds = delay.total_seconds() if isinstance(delay, timedelta) else delay
    has_passed = isinstance(seconds, int | float) and -math.inf < seconds < 0
    return 0 if has_passed else milliseconds("delay", delay)


def encode(value: object) -> bytes:
    """Keeps text and bytes as they are, and converts other values to JSON."""
    if isinstance(value, _BINARY):
        return bytes(value)
    if not isinstance(value, str):
        value = _JSON.encode(value)
    return value.encode(errors="surrogateescape")


def encode_fields(fields: Mapping[str, object]) -> list[bytes]:
    check(isinstance(fields, Mapping) and len(fields) > 0, "a job", "a mapping with at least one field", fields)
    words: list[bytes] = []
    for name, value in fields.items():
        try:
            words += encode(name), encode(value)
        except (TypeError, ValueError, RecursionError) as error:
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"cannot store the field {name!r}: {error}") from error
    return words


def decode(value: bytes) -> str:
    return value.decode(errors="surrogateescape")
