"""Workflows: typed jobs that wait for other jobs."""

import os
import time
from collections import Counter
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass
from typing import Any, Generic, NoReturn, TypeVar

from ._checks import Duration, check, check_flag, check_name, check_timeout
from ._dependencies import step_name
from ._link import run_blocking
from ._sender import DEFAULT_TIMEOUT
from ._typed_fields import encode_job

MAX_DEPENDENCIES = 10_000

Data = TypeVar("Data")

# mypy checks an argument whose type includes a callable after the others. Data is then known from the job
# type, so a dict literal can be a TypedDict. No data has this type.
_InferredLast = Callable[[Data], NoReturn]


class StepType(Generic[Data]):
    """The base of JobType, with as much as a workflow depends on."""

    name: str


@dataclass(frozen=True, eq=False)
class Step:
    """A job of a workflow."""

    id: str
    """Identifies the job in result, job and abort: <workflow ID>/<type>/<number>."""


@dataclass(frozen=True)
class NewStep:
    name: str
    after: list[str]
    always: bool
    fields: dict[str, str]


class _Builder:
    def __init__(self, id: str | None, send: Callable[[str, list[NewStep], float], Coroutine[Any, Any, None]]) -> None:
        self.id = os.urandom(16).hex() if id is None else check_name("the ID of the workflow", id)
        self._send = send
        self._steps: dict[Step, NewStep] = {}
        self._counts: Counter[str] = Counter()

    def step(
        self,
        type: StepType[Data],
        data: Data | _InferredLast[Data],
        *,
        after: Iterable[Step] = (),
        always: bool = False,
        key: str | None = None,
        priority: int | None = None,
        tenant: str | None = None,
    ) -> Step:
        """Appends a job to the workflow. Nothing is sent until add.

        The job runs when the steps of after, at most 10,000 of the same workflow, have succeeded. With always, it
        runs once each has succeeded, failed or been cancelled. key, priority and tenant are those of JobType.add.
        """
        check(isinstance(type, StepType), "the type", "a JobType", type)
        fields = encode_job(type.name, data, key, None, priority, tenant)
        step = Step(step_name(self.id, type.name, self._counts[type.name]))
        self._steps[step] = NewStep(step.id, self._names_of(after), check_flag("always", always), fields)
        self._counts[type.name] += 1
        return step

    def _names_of(self, after: Iterable[Step]) -> list[str]:
        check(isinstance(after, Iterable), "after", "a list of steps", after)
        names = {}
        for step in after:
            is_own = isinstance(step, Step) and step in self._steps
            check(is_own, "each value of after", f"a step of workflow {self.id!r}", step)
            names[step] = step.id
        if len(names) > MAX_DEPENDENCIES:
            raise ValueError(
                f"after has {len(names)} steps; the limit is {MAX_DEPENDENCIES}: "
                "let intermediate steps wait for parts of them"
            )
        return list(names.values())

    async def _add(self, timeout: Duration) -> None:
        deadline = time.monotonic() + check_timeout(timeout)
        if self._steps:
            await self._send(self.id, list(self._steps.values()), deadline)


class Workflow(_Builder):
    """Typed jobs with dependencies, which are added together. Queue.workflow returns it."""

    def add(self, *, timeout: Duration = DEFAULT_TIMEOUT) -> None:
        """Adds all steps in one transaction.

        Within the group's history, a repeated call adds nothing, nor does another workflow with the same ID and steps.
        It retries through an outage until timeout, and raises UnknownOutcomeError if the steps may have been added.
        """
        run_blocking(self._add(timeout))


class AsyncWorkflow(_Builder):
    """Workflow for asyncio programs. AsyncQueue.workflow returns it."""

    async def add(self, *, timeout: Duration = DEFAULT_TIMEOUT) -> None:
        """See Workflow.add."""
        await self._add(timeout)
