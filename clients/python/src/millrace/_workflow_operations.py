"""The calls that treat a workflow as a whole."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

import redis

from ._errors import backoff, code, interrupts_wait, is_unsupported, name_key, needs_upgrade
from ._handler_errors import PermanentError
from ._resp import Command, checked
from ._sender import Sender, UnknownOutcomeError, default_deadline
from ._waits import Wait, Waits
from ._workflow_status import StepStatus, UnknownWorkflowError, WorkflowStatus, is_ongoing, parse_step, parse_workflow

PAGE = 1000  # the most steps that the server returns at once
FIRST_PAGE = b"0"


class Page(NamedTuple):
    steps: list[StepStatus]
    next: bytes | None
    """The cursor of the next page, if there is one."""


class WorkflowOperations:
    def __init__(self, sender: Sender, waits: Waits) -> None:
        self._sender = sender
        self._waits = waits

    async def status(self, id: str) -> WorkflowStatus:
        with self._explaining(id):
            return await self.info(id, default_deadline())

    async def info(self, id: str, deadline: float) -> WorkflowStatus:
        """Is like status, but raises the server's own errors."""
        return parse_workflow(await self._sender.read(self._command("INFO", id), deadline))

    async def page(self, id: str, cursor: bytes, options: Command = ()) -> Page:
        with self._explaining(id):
            command: Command = [*self._command("STEPS", id), *options, "COUNT", PAGE, "CURSOR", cursor]
            following, steps = await self._sender.read(command)
        return Page([parse_step(step) for step in steps], None if following == FIRST_PAGE else following)

    async def wait(self, id: str, deadline: float) -> WorkflowStatus:
        wait = self._waits.begin(f"workflow {id!r}", deadline)
        pauses = backoff()
        while self._waits.continues(wait):
            with self._explaining(id):
                status = await self._observe(id, wait)
            if status is not None and not is_ongoing(status):
                return status
            await self._waits.pause(wait, next(pauses))
        raise TimeoutError(f"timed out waiting for workflow {id!r}: {wait.reason}")

    async def retry(self, id: str) -> int:
        workflow = await self.status(id)
        revived = 0
        cursor: bytes | None = FIRST_PAGE
        while cursor is not None:
            steps, cursor = await self.page(id, cursor, ["FAILED"])
            revived += await self._revive(workflow, steps)
        return revived

    async def cancel(self, id: str) -> bool:
        with self._explaining(id):
            reply, repeated = await self._sender.write_idempotent(self._command("CANCEL", id), default_deadline())
        if reply == 0 and repeated:  # the attempt whose reply was lost may have ended it
            return (await self.status(id)).cancelled is not None
        return bool(reply)

    async def forget(self, id: str) -> None:
        try:
            with self._explaining(id):
                await self._sender.write_idempotent(self._command("FORGET", id), default_deadline())
        except UnknownOutcomeError as error:
            is_gone_after_lost_reply = code(error.__cause__ or error) == "NOWORKFLOW"
            if not is_gone_after_lost_reply:
                raise

    async def _observe(self, id: str, wait: Wait) -> WorkflowStatus | None:
        """Blocks for as long as it may, and returns the latest status, or None in an outage."""
        command = self._command("INFO", id)
        try:
            status = parse_workflow(await self._waits.link.call(command, wait.deadline))
            while is_ongoing(status):
                wait.reason = f"it is {status.state}"
                if not self._waits.can_block_long or not self._waits.continues(wait):
                    break
                status = parse_workflow(await self._waits.block(wait, command))
            return status
        except redis.RedisError as error:
            name_key(error, self._sender.stream)
            if not interrupts_wait(error):
                raise
            wait.note_error(error)
            return None

    async def _revive(self, workflow: WorkflowStatus, steps: list[StepStatus]) -> int:
        """Retries the parked steps, and redrives the dead ones. Those of a lost reply are not counted."""
        queue = [self._sender.stream, workflow.group]
        parked = [step.id for step in steps if step.state == "parked" and step.id]
        dead = [step.dead_id for step in steps if step.state == "dead" and step.dead_id]
        commands: list[Command] = [["XQ.RETRY", *queue, *parked]] if parked else []
        if workflow.dead_letter_queue is not None:
            commands += [["XQ.REDRIVE", workflow.dead_letter_queue, *queue, id, id] for id in dead]
        if not commands:
            return 0

        revived = 0

        async def send(deadline: float) -> None:
            nonlocal revived
            replies = await self._sender.link.call_all(commands, deadline)
            # XQ.RETRY replies with a flag for each job, and XQ.REDRIVE with an ID and the number 0 or 1.
            revived += sum(reply.count(1) for reply in replies if isinstance(reply, list))
            for reply in replies:
                checked(reply)

        await self._sender.write(f"the retry of workflow {workflow.id!r}", send, default_deadline())
        return revived

    def _command(self, subcommand: str, id: str) -> Command:
        return ["XQ.WORKFLOW", subcommand, self._sender.stream, id]

    @contextmanager
    def _explaining(self, id: str) -> Iterator[None]:
        queue = f"queue {self._sender.stream!r}"
        try:
            yield
        except redis.ResponseError as error:
            if code(error) == "NOWORKFLOW":
                reason = "it never existed, or has ended and was forgotten"
                raise UnknownWorkflowError(f"{queue}: workflow {id!r} is unknown: {reason}") from error
            if is_unsupported(error):
                raise PermanentError(f"{queue}: this call on workflow {id!r} {needs_upgrade('0.10.0', 10)}") from error
            raise
