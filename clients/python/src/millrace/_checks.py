"""Checks of arguments, and the conversion of durations."""

import math
from datetime import timedelta

MAX_DELAY_MS = 30 * 86_400_000  # the longest ACKWAIT, and the longest DELAY of XQ.NACK

Duration = float | timedelta
"""A timedelta, or seconds."""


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
