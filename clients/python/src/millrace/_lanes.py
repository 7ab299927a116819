"""Runs the jobs of a read. A lane has the jobs of one ORDERBY value, or one job without such a value."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

import redis

from ._gate import gate
from ._group import Group
from ._handler import Outcome, Runner
from ._leases import Lease, Leases
from ._progress import Progress
from ._resp import Command
from ._results import Results

Lane = list[Lease]


class Lanes:
    def __init__(
        self,
        group: Group,
        runner: Runner,
        leases: Leases,
        results: Results,
        progress: Progress,
        on_done: Callable[[asyncio.Task[None]], None],
    ) -> None:
        self._group = group
        self._runner = runner
        self._leases = leases
        self._results = results
        self._progress = progress
        self._on_done = on_done
        self.tasks: dict[asyncio.Task[None], set[str]] = {}
        self.busy = 0  # jobs in lanes
        self.slot_freed = runner.slot_freed
        self.stopping = False  # no further handler starts

    def split(self, leases: list[Lease]) -> list[Lane]:
        lanes: dict[object, Lane] = {}
        order_by = self._group.order_by
        for lease in leases:
            value = lease if order_by is None else lease.job.fields.get(order_by, lease)
            lanes.setdefault(value, []).append(lease)
        return list(lanes.values())

    def start(self, lanes: list[Lane], *, owns_gate: bool = False) -> list[asyncio.Task[None]]:
        running = {id: task for task, ids in self.tasks.items() for id in ids} if lanes else {}
        started = []
        for lane in lanes:
            ids = {lease.job.id for lease in lane}
            self.busy += len(lane)
            started.append(self._spawn(self._run(lane, {running[id] for id in ids if id in running}, owns_gate), ids))
        return started

    async def release(self, leases: list[Lease], options: Command = ()) -> None:
        """Releases jobs that are in no lane."""
        await self._results.release(leases, options)
        for lease in leases:
            self._leases.forget(lease)

    def _spawn(self, work: Coroutine[Any, Any, None], ids: set[str]) -> asyncio.Task[None]:
        """A later delivery of one of the IDs waits for the task."""
        task = asyncio.create_task(work)
        self.tasks[task] = ids
        task.add_done_callback(self._remove)
        return task

    def _remove(self, task: asyncio.Task[None]) -> None:
        del self.tasks[task]
        self._on_done(task)

    async def _run(self, lane: Lane, earlier_deliveries: set[asyncio.Task[None]], owns_gate: bool) -> None:
        ended = lane
        try:
            if earlier_deliveries:
                await asyncio.wait(earlier_deliveries)
            await self._process(lane, owns_gate)
        except redis.RedisError:
            ended = []  # the worker stops, and would release jobs that it does not hold as if they had never run
            raise
        finally:
            for lease in ended:
                if not lease.outlives_lane:
                    self._leases.forget(lease)
            self.busy -= len(lane)
            self.slot_freed.set()

    async def _process(self, lane: Lane, owns_gate: bool) -> None:
        """Handles jobs in order, and abandons the rest after a failure."""
        acks = set()
        outcome = Outcome()
        rest = lane[:]
        while rest and not self.stopping and not rest[0].job.cancelled.is_set() and (owns_gate or gate.is_open()):
            rest[0].job._on_progress = self._progress.report
            rest[0].job._sort_conflict = self._group.sort_conflict(rest[0].job)
            outcome = await self._runner.run(rest[0].job, rest[0].policy, self._group.max_attempts)
            rest[0].job._sort_conflict = None
            if rest[0].job._refused:
                break
            if not outcome.returned or rest[0].revoked:
                break
            acks.add(self._results.ack(rest.pop(0), outcome.value))
        for ack in acks:
            await ack
        if not rest:
            return
        await self._progress.wait_until_sent(rest[0].job)
        if rest[0].job._refused:
            await self._refuse(rest)
            return
        if outcome.failure is None:
            await self._results.release(rest)
            return
        # The later jobs go first. After the failure is stored, they could already be delivered again.
        await self._results.release(rest[1:])
        if rest[0].revoked and outcome.overrun is not None:
            rest[0].outlives_lane = True
            self._spawn(self._release_after(outcome.overrun, rest[0]), set())
        else:
            await self._results.fail(rest[0], outcome.failure)

    async def _release_after(self, handler_end: Awaitable[None], lease: Lease) -> None:
        """The release of a cancelled job starts the steps that clean up after it."""
        await handler_end
        await self.release([lease])

    async def _refuse(self, lane: Lane) -> None:
        """Releases the jobs, and ends the worker unless another client has set the group's order meanwhile."""
        with contextlib.suppress(redis.RedisError):  # the last settings stay in force
            await self._group.load_rules()
        await self._results.release(lane)
        if conflict := self._group.sort_conflict(lane[0].job):
            raise ValueError(conflict)
