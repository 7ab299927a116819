"""Adds the steps of a workflow."""

import dataclasses

import redis

from ._encoding import encode_fields
from ._errors import code, ignoring_rejection, is_unsupported, needs_upgrade
from ._handler_errors import WorkflowCancelledError
from ._preflight import ORDERS, Preflight
from ._resp import Command
from ._sender import Sender, UnknownOutcomeError
from ._telemetry import Telemetry, sending, with_trace
from ._transaction import transact
from ._workflow_draft import Draft, NewStep
from ._workflow_operations import WorkflowOperations


@dataclasses.dataclass(frozen=True)
class WorkflowAdder:
    sender: Sender
    group: str
    preflight: Preflight
    operations: WorkflowOperations
    telemetry: Telemetry | None

    async def add(self, draft: Draft, deadline: float) -> None:
        steps = await self._prepare(list(draft.steps.values()), draft.tenant, deadline)

        with sending(self.telemetry, len(steps)) as trace:
            commands = [self._command(step, trace) for step in steps]
            try:
                replies = await transact(self.sender, f"workflow {draft.id!r}", commands, deadline)
            except redis.ResponseError as error:
                if explained := self._explain(draft.id, error):
                    raise explained from error
                raise

            if not any(replies):
                await self._check_not_cancelled(draft.id, deadline)

    async def _prepare(self, steps: list[NewStep], tenant: str | None, deadline: float) -> list[NewStep]:
        """Checks the options of the steps, and returns them with their tenants."""
        for option in ORDERS:
            if any(option in step.fields for step in steps):
                await self.preflight.run([option], deadline)

        if tenant is not None and await self.preflight.is_fair(deadline):
            return [_inheriting(step, tenant) for step in steps]
        return steps

    def _command(self, step: NewStep, trace: list[bytes]) -> Command:
        after: Command = ["AFTER", self.group, len(step.after), *step.after, *(["ALWAYS"] if step.always else [])]
        fields = with_trace(encode_fields(step.fields), trace)
        return ["XQ.SCHEDULE", self.sender.stream, step.name, *after, "*", *fields]

    async def _check_not_cancelled(self, id: str, deadline: float) -> None:
        """Steps that were cancelled one by one keep their names, so adding them again does nothing."""
        try:
            status = await ignoring_rejection(self.operations.info(id, deadline))
        except redis.RedisError as error:
            raise UnknownOutcomeError(f"{self._describe(id)} exists, but may have been cancelled: {error}") from error
        if status is not None and status.finished is not None and status.counts.cancelled > 0:
            raise self._cancelled(id, "has ended with cancelled steps")

    def _explain(self, id: str, error: redis.ResponseError) -> Exception | None:
        """Replaces the errors whose own text or class would mislead."""
        if code(error) == "CANCELLED":
            return self._cancelled(id, "was cancelled")
        if is_unsupported(error):
            return redis.ResponseError(f"{self._describe(id)} {needs_upgrade('0.9.0', 9)}")
        if "hash to the same slot" in str(error):  # the steps belong to several shards
            return redis.ResponseError(f"{self._describe(id)} is not supported on a topic: use a plain stream")
        return None

    def _cancelled(self, id: str, reason: str) -> WorkflowCancelledError:
        advice = "use another ID, or call forget once it has ended"
        return WorkflowCancelledError(f"{self._describe(id)} {reason}, so no step was added: {advice}")

    def _describe(self, id: str) -> str:
        return f"queue {self.sender.stream!r}: workflow {id!r}"


def _inheriting(step: NewStep, tenant: str) -> NewStep:
    """Gives a step the tenant of the handler's job, unless it has a tenant or another order of its own."""
    if step.fields.keys().isdisjoint(ORDERS):
        return dataclasses.replace(step, fields=step.fields | {"tenant": tenant})
    return step
