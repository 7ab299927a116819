"""The fields that carry the outcomes of a step's dependencies. Go and Node.js use the same."""

import re
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from ._handler_errors import PermanentError
from ._job import Job
from ._json import decode_json
from ._workflow_names import escape_type

Result = TypeVar("Result")

_OUTCOME = re.compile(r"(after|dropped|failed):(.*/([^/]*)/([0-9]{1,18}))", re.DOTALL)


@dataclass(frozen=True)
class Dependency(Generic[Result]):
    """The outcome of a step that a job has waited for."""

    id: str
    state: str
    """done, or the state in which the step has not succeeded."""
    result: Result | None = None
    """None if the step has no result, is not done, or is dropped."""
    dropped: bool = False
    """The step is done, but its result was not stored, had left the history, or did not fit into the job."""


def dependencies_of(job: Job, type: str) -> list[Dependency[Any]]:
    """Returns a job's dependencies of one type, in the order of their steps."""
    escaped = escape_type(type)
    matches = [match for match in map(_OUTCOME.fullmatch, job.fields) if match and match[3] == escaped]
    matches.sort(key=lambda match: int(match[4]))
    return [_parse(match[1], match[2], job.fields[match[0]]) for match in matches]


def results_of(job: Job, type: str) -> list[Any]:
    """The errors are permanent, because a retry would receive the same fields."""
    dependencies = dependencies_of(job, type)
    for dependency in dependencies:
        if dependency.state != "done":
            raise PermanentError(f"dependency {dependency.id!r} has no result: it is {dependency.state}")
        if dependency.dropped:
            raise PermanentError(
                f"dependency {dependency.id!r} is done, but its result was dropped: "
                "a result must be JSON of at most 64 KiB, a job receives at most 1 MiB of results, "
                "and a history that has reached its limit history_bytes drops the results that no step waits for yet"
            )
    return [dependency.result for dependency in dependencies]


def _parse(outcome: str, id: str, value: str) -> Dependency[Any]:
    if outcome == "failed":
        return Dependency(id, value)
    if outcome == "dropped":
        return Dependency(id, "done", dropped=True)
    try:
        return Dependency(id, "done", decode_json(f"the result of dependency {id!r}", value) if value else None)
    except ValueError as error:
        raise PermanentError(str(error)) from None
