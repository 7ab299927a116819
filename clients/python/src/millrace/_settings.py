"""Turns the options of a worker into those of XQ.ALTER, and parses those of XQ.INFO."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from ._checks import MAX_DELAY_MS, Duration, check, check_count, check_flag, check_name, milliseconds
from ._filter import OwnFilter
from ._resp import Command

DEFAULT_CONSUMER_IDLE = 3600

Filter = Mapping[str, str | Sequence[str]]
"""The patterns of each field. An empty mapping matches all jobs."""


@dataclass(frozen=True, kw_only=True)
class Retention:
    """Limits of the stream. None keeps the value on the server. A compacted stream gets none that would delete keys."""

    max_len: int | None = None
    max_age: Duration | None = None
    max_bytes: int | None = None
    acked: bool | None = None
    """Deletes only the jobs that every group has finished. Default: True, unless unique_by is the only option."""
    refuse: int | None = None
    """At this many entries, add fails with FULL."""
    refuse_bytes: int | None = None
    unique_by: str | None = None
    """Adds no job while another with the same value in this field waits."""

    def __post_init__(self) -> None:
        named = [name for name, value in vars(self).items() if value is not None]
        if self.acked is None and named != ["unique_by"]:
            object.__setattr__(self, "acked", True)


def _ack_wait(name: str, value: Duration) -> int:
    ms = milliseconds(name, value)
    check(100 <= ms <= MAX_DELAY_MS, name, "from 0.1 seconds to 30 days", value)
    return ms


def _limit(name: str, value: int) -> int:
    check(type(value) is int and value >= 0, name, "an integer, 0 or more", value)
    return value


def check_backoff(name: str, value: tuple[Duration, Duration]) -> list[int]:
    check(isinstance(value, tuple | list) and len(value) == 2, name, "(first, longest)", value)
    return [milliseconds(name, delay) for delay in value]


def _rate(name: str, value: tuple[int, Duration]) -> list[int]:
    check(isinstance(value, tuple | list) and len(value) == 2, name, "(jobs, period)", value)
    return [check_count(name, value[0]), milliseconds(name, value[1])]


def _filter(name: str, value: Filter) -> list[str] | bool:
    if not isinstance(value, Mapping):
        raise ValueError(f"{name} must be a mapping with the patterns of each field, not {value!r}")
    words = []
    for field, patterns in value.items():
        check(isinstance(patterns, Sequence) and len(patterns) > 0, name, "at least one pattern for a field", value)
        for pattern in [patterns] if isinstance(patterns, str) else patterns:
            words += ["FILTER", check_name(name, field), check_name(name, pattern)]
    return words[1:] or False  # the caller adds the first token


# The server's name of an option is ours in upper case, without underscores.
_CONVERTERS: dict[str, Callable[[str, Any], Any]] = {
    "ack_wait": _ack_wait,
    "acked": check_flag,
    "backoff": check_backoff,
    "batch": check_count,
    "consumer_idle": milliseconds,
    "exclusive": check_flag,
    "expire": milliseconds,
    "fair_by": check_name,
    "filter": _filter,
    "history": milliseconds,
    "history_bytes": check_count,
    "key_limit": check_count,
    "key_rate": _rate,
    "max_age": milliseconds,
    "max_bytes": _limit,
    "max_in_flight": check_count,
    "max_len": _limit,
    "order_by": check_name,
    "per_shard": check_flag,
    "priority_by": check_name,
    "rate": _rate,
    "refuse": check_count,
    "refuse_bytes": check_count,
    "unique_by": check_name,
}


def _words(options: Mapping[str, Any]) -> Command:
    words: list[str | int] = []
    unset = []
    for name, value in options.items():
        if value is None:
            continue
        token = name.replace("_", "").upper()
        match _CONVERTERS[name](name, value):
            case None:
                pass
            case True:
                words.append(token)
            case False:
                unset.append(token)
            case list(arguments):
                words += [token, *arguments]
            case argument:
                words += [token, argument]
    return [*words, "UNSET", *unset] if unset else words


# Settings have one argument, except for these.
_ARGUMENTS = {
    b"ACKED": 0,
    b"EXCLUSIVE": 0,
    b"PERSHARD": 0,
    b"BACKOFF": 2,
    b"DEADLETTER": 2,
    b"FILTER": 2,
    b"RATE": 2,
    b"KEYRATE": 2,
}


def parse_settings(reply: list[bytes]) -> list[tuple[bytes, list[bytes]]]:
    """Returns the names and arguments of a stream's or a group's settings. FILTER can repeat."""
    words = iter(reply)
    return [(name, list(islice(words, _ARGUMENTS.get(name, 1)))) for name in words]


class Settings:
    """The settings that a program names. None keeps the value on the server."""

    def __init__(self, retention: Retention | None = None, *, replace_filter: bool = False, **options: Any) -> None:
        check(isinstance(retention, Retention | None), "retention", "a millrace.Retention", retention)
        options["per_shard"] = options.get("per_shard") or None
        self.named = {name: value for name, value in options.items() if value is not None}
        self.options({}, "")  # rejects invalid options at once
        self._retention = {} if retention is None else vars(retention) | {"per_shard": options["per_shard"]}
        self.retention = _words(self._retention)

        self.filter = OwnFilter(self.named["filter"]) if "filter" in self.named else None
        self.replaces_filter = check_flag("replace_filter", replace_filter)
        check(self.filter is not None or not replace_filter, "filter", "set along with replace_filter", None)

    def retention_for(self, stored: dict[bytes, list[bytes]]) -> tuple[Command, list[str]]:
        """Returns the options for a stream, and the skipped limits, which would delete keys of a compacted one."""
        skipped = []
        for name in ("max_len", "max_age", "max_bytes") if b"COMPACTBY" in stored else ():
            value = self._retention.get(name)
            current = stored.get(name.replace("_", "").upper().encode())
            if value is not None and (current is None or _CONVERTERS[name](name, value) < int(current[0])):
                skipped.append(name)
        return _words(self._retention | dict.fromkeys(skipped)), skipped

    def options(self, defaults: Mapping[str, object], current_dead_letter: str) -> Command:
        """Returns the options of XQ.ALTER for the group. defaults apply to those that are not named."""
        options: dict[str, Any] = {**defaults, **self.named}
        max_attempts, dead_letter = options.pop("max_attempts", None), options.pop("dead_letter", None)
        if dead_letter is not None:
            check_name("dead_letter", dead_letter)
            check(max_attempts is not None, "max_attempts", "set along with dead_letter", None)
        if max_attempts is None:
            return _words(options)
        limit = check_count("max_attempts", max_attempts)
        return ["DEADLETTER", limit, dead_letter or current_dead_letter, *_words(options)]
