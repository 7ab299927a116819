"""The replies of XQ.WORKFLOW."""

from dataclasses import dataclass
from functools import partial
from typing import Any

from ._encoding import decode
from ._records import parse_record, seconds


@dataclass(frozen=True)
class StepCounts:
    """The numbers of a workflow's steps."""

    active: int
    """The steps that will change without an operator."""
    blocked: int
    parked: int
    dead: int
    done: int
    cancelled: int
    unknown: int


@dataclass(frozen=True)
class WorkflowStatus:
    """What the server knows about a workflow. Times are Unix times in seconds."""

    id: str
    group: str
    state: str
    """running, cancelling, or blocked if it cannot continue without an operator. It has ended if it is done,
    cancelled, or incomplete because a step was cancelled, deleted or skipped."""
    created: float
    finished: float | None
    """None until the workflow has ended."""
    cancelled: float | None
    """When the workflow was cancelled, if it was."""
    dead_letter_queue: str | None
    steps: int
    counts: StepCounts


@dataclass(frozen=True)
class StepStatus:
    """What does not apply, or what the history has dropped, is None or empty. Times are Unix times in seconds."""

    name: str
    """The id of the Step, which works in result, job and abort."""
    type: str
    state: str
    """That of a job, or blocked, or cancelling until the handler of the cancelled job has stopped."""
    id: str | None
    """The entry ID, once the step is released."""
    always: bool
    attempts: int | None
    added: float | None
    released: float | None
    started: float | None
    """The start of the latest attempt."""
    finished: float | None
    error: str | None
    progress: str | None
    dead_id: str | None
    blocked_by: str | None
    """A dependency whose failure blocks the step."""
    after: list[str]
    """The names of the dependencies."""


class UnknownWorkflowError(Exception):
    """The workflow never existed, or the server has forgotten it."""


def is_ongoing(status: WorkflowStatus) -> bool:
    """The workflow will change without an operator."""
    return status.state in ("running", "cancelling")


def parse_workflow(reply: list[Any]) -> WorkflowStatus:
    times = dict.fromkeys(("created", "finished", "cancelled"), seconds)
    return parse_record(WorkflowStatus, reply, counts=partial(parse_record, StepCounts), **times)


def parse_step(reply: list[Any]) -> StepStatus:
    times = dict.fromkeys(("added", "released", "started", "finished"), seconds)
    return parse_record(StepStatus, reply, always=bool, after=lambda names: list(map(decode, names or [])), **times)
