"""A worker's own filter. It matches jobs as the server's package internal/state/filter does."""

import re
from collections.abc import Iterable, Mapping, Sequence

from ._job import Job

_WORD = re.compile(r"((?:\\.|[^.\\])*)\.", re.DOTALL)
_ESCAPE = re.compile(r"\\(.)", re.DOTALL)
_WILDCARDS = {"*": "[^.]*", ">": ".*"}


class OwnFilter:
    def __init__(self, patterns: Mapping[str, str | Sequence[str]]) -> None:
        fields = {name: [value] if isinstance(value, str) else value for name, value in patterns.items()}
        self.terms = frozenset((name, pattern) for name, value in fields.items() for pattern in value)
        self._fields = {name: re.compile("|".join(map(_source_of, value)), re.DOTALL) for name, value in fields.items()}

    def matches(self, job: Job) -> bool:
        fields = job.fields
        return all(name in fields and patterns.fullmatch(fields[name]) for name, patterns in self._fields.items())


def describe_filter(terms: Iterable[tuple[str, str]]) -> str:
    return " ".join(f"FILTER {name} {pattern}" for name, pattern in sorted(terms)) or "no filter"


def _source_of(pattern: str) -> str:
    """Translates a pattern word by word. A backslash makes the next character literal, also a dot."""
    words = _WORD.findall(pattern + ".")
    return r"\.".join(_WILDCARDS.get(word) or re.escape(_ESCAPE.sub(r"\1", word)) for word in words)
