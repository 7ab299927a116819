"""Workflows: typed jobs that wait for other jobs."""

import abc
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Generic, NoReturn, TypeVar

from ._checks import Duration, check, check_flag, check_timeout
from ._link import run_blocking
from ._sender import DEFAULT_TIMEOUT
from ._typed_fields import encode_job
from ._waits import deadline_of
from ._workflow_draft import Draft, Step
from ._workflow_operations import FIRST_PAGE, WorkflowOperations
from ._workflow_status import StepStatus, WorkflowStatus

Data = TypeVar("Data")

# mypy checks an argument whose type includes a callable after the others. Data is then known from the job
# type, so a dict literal can be a TypedDict. No data has this type.
_InferredLast = Callable[[Data], NoReturn]


class StepType(Generic[Data]):
    """The base of JobType, with as much as a workflow depends on."""

    name: str


@dataclass(frozen=True)
class Backend:
    """The calls of a workflow to one queue. Their coroutines either all block, or all suspend."""

    add: Callable[[Draft, float], Awaitable[None]]
    operations: WorkflowOperations


class _Builder:
    def __init__(self, draft: Callable[[], Draft], backend: Backend) -> None:
        self._draft = draft
        self._backend = backend
        self._operations = backend.operations

    @property
    def id(self) -> str:
        return self._draft().id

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
        return self._draft().append(type.name, fields, after, check_flag("always", always))

    async def _add(self, timeout: Duration) -> None:
        deadline = time.monotonic() + check_timeout(timeout)
        if self._draft().steps:
            await self._backend.add(self._draft(), deadline)


class Workflow(_Builder):
    """Typed jobs with dependencies. Queue.workflow and Job.workflow return it.

    step and add build it. The other methods act on all its steps in the server, whoever has added them, and raise
    UnknownWorkflowError if there are none. They need feature level 10.
    """

    def add(self, *, timeout: Duration = DEFAULT_TIMEOUT) -> None:
        """Adds all steps in one transaction. Raises WorkflowCancelledError if the workflow was cancelled.

        Within the group's history, a repeated call adds nothing, nor does another workflow with the same ID and steps.
        It retries through an outage until timeout, and raises UnknownOutcomeError if the steps may have been added.
        """
        run_blocking(self._add(timeout))

    def status(self) -> WorkflowStatus:
        """Returns the state of the workflow, and the numbers of its steps."""
        return run_blocking(self._operations.status(self.id))

    def steps(self) -> Iterator[StepStatus]:
        """Yields each step, in byte order of the names. It reads them in pages."""
        cursor: bytes | None = FIRST_PAGE
        while cursor is not None:
            steps, cursor = run_blocking(self._operations.page(self.id, cursor))
            yield from steps

    def wait(self, timeout: Duration | None = None) -> WorkflowStatus:
        """Waits until the workflow has ended or is blocked, also through outages, and returns its status.

        Only the state done means that every step has succeeded. Raises TimeoutError.
        """
        return run_blocking(self._operations.wait(self.id, deadline_of(timeout)))

    def retry(self) -> int:
        """Runs the dead and parked steps again, and returns their number, which can be too low after an outage."""
        return run_blocking(self._operations.retry(self.id))

    def cancel(self) -> bool:
        """Cancels all steps except those with always. Returns False if the workflow had ended."""
        return run_blocking(self._operations.cancel(self.id))

    def forget(self) -> None:
        """Removes an ended workflow from the history, so that its ID can be used again."""
        run_blocking(self._operations.forget(self.id))


class AsyncWorkflow(_Builder):
    """Workflow for asyncio programs. AsyncQueue.workflow returns it, and so does awaiting Job.workflow."""

    async def add(self, *, timeout: Duration = DEFAULT_TIMEOUT) -> None:
        """See Workflow.add."""
        await self._add(timeout)

    async def status(self) -> WorkflowStatus:
        """See Workflow.status."""
        return await self._operations.status(self.id)

    async def steps(self) -> AsyncIterator[StepStatus]:
        """See Workflow.steps."""
        cursor: bytes | None = FIRST_PAGE
        while cursor is not None:
            steps, cursor = await self._operations.page(self.id, cursor)
            for step in steps:
                yield step

    async def wait(self, timeout: Duration | None = None) -> WorkflowStatus:
        """See Workflow.wait."""
        return await self._operations.wait(self.id, deadline_of(timeout))

    async def retry(self) -> int:
        """See Workflow.retry."""
        return await self._operations.retry(self.id)

    async def cancel(self) -> bool:
        """See Workflow.cancel."""
        return await self._operations.cancel(self.id)

    async def forget(self) -> None:
        """See Workflow.forget."""
        await self._operations.forget(self.id)


class JobWorkflow(Workflow, abc.ABC):
    """The Workflow that a job continues. An async handler awaits it, and gets an AsyncWorkflow with the same steps."""

    @abc.abstractmethod
    def __await__(self) -> Generator[Any, None, AsyncWorkflow]: ...
