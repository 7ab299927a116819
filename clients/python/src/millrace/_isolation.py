"""Keeps a job that crashes its process from using up the attempts of other jobs.

A suspect is a last attempt that may follow a crash. It runs alone in the process, and is released
rather than held while other jobs run. Handlers can run for hours, or wait for each other, so every
wait ends after PATIENCE. Two suspects never run together.
"""

import asyncio
import time
from collections import Counter

import redis

from ._errors import code
from ._gate import gate
from ._group import Group
from ._lanes import Lane, Lanes
from ._leases import Lease
from ._results import DENIED_PAUSE, Results

PATIENCE = 30.0
POLL_INTERVAL = 0.05  # the workers of a process share no event loop
MAX_RELEASES = 3
MAX_COUNTED = 1000
POSTPONE_MS = 1000


class Isolation:
    """Each begin_read that permits a read is followed by dispatch or give_way."""

    def __init__(self, group: Group, lanes: Lanes, results: Results) -> None:
        self._group = group
        self._lanes = lanes
        self._results = results
        self._is_reading = False
        self._drain_ends = 0.0
        self._may_ask_at = 0.0
        self._releases: Counter[str] = Counter()

    def is_idle(self) -> bool:
        return not self._is_reading and self._lanes.busy == 0

    async def begin_read(self, free: int) -> int:
        """Returns how many jobs the worker may read, or 0 after a short pause."""
        gate.members.add(self)
        if gate.owner is self:
            if self._is_drained():
                return 1
        else:
            self._is_reading = True
            if gate.is_open():
                return free
            self._is_reading = False
        await asyncio.sleep(POLL_INTERVAL)
        return 0

    async def dispatch(self, leases: list[Lease]) -> None:
        """Starts or releases the jobs of a read. If it starts a suspect, it waits until the result is stored."""
        suspects = await self._find_suspects(leases)
        lanes = self._lanes.split(leases)
        if not suspects:
            self._lanes.start(lanes)
            self.give_way()
        elif self._close_gate():
            self._is_reading = False
            heads = [lane[0] for lane in lanes if lane[0] in suspects]
            chosen = heads[0] if heads and (self._is_drained() or self._is_starving(heads[0])) else None
            await self._lanes.release([lease for lease in leases if lease is not chosen])
            if chosen is not None:
                await self._run_alone(chosen)
        else:
            await self._postpone(lanes, suspects)
            self.give_way()

    def give_way(self) -> None:
        self._is_reading = False
        gate.release(self)

    def close(self) -> None:
        self.give_way()
        gate.members.discard(self)

    def _close_gate(self) -> bool:
        if gate.owner is not self:
            self._drain_ends = time.monotonic() + PATIENCE
        return gate.close(self, 2 * PATIENCE)

    def _is_drained(self) -> bool:
        return gate.is_quiet() or time.monotonic() >= self._drain_ends

    def _is_starving(self, suspect: Lease) -> bool:
        """Counts a release. In a fair queue or a topic each costs the suspect its turn, so in the end it is held."""
        if len(self._releases) >= MAX_COUNTED:
            self._releases.clear()
        self._releases[suspect.job.id] += 1
        return self._releases[suspect.job.id] > MAX_RELEASES

    async def _run_alone(self, suspect: Lease) -> None:
        while not self._is_drained() and not self._lanes.stopping:  # noqa: ASYNC110
            await asyncio.sleep(POLL_INTERVAL)
        self._drain_ends = min(self._drain_ends, time.monotonic())
        gate.close(self, PATIENCE)
        await asyncio.wait(self._lanes.start([[suspect]], owns_gate=True))
        if time.monotonic() >= self._drain_ends + PATIENCE:  # a series of suspects must not starve other workers
            self.give_way()
            await asyncio.sleep(2 * POLL_INTERVAL)
        else:
            gate.close(self, PATIENCE)

    async def _postpone(self, lanes: list[Lane], suspects: set[Lease]) -> None:
        """Another worker has a suspect. Without a delay, ours would fill every read."""
        postponed = [lease for lane in lanes if not suspects.isdisjoint(lane) for lease in lane]
        await self._lanes.release(postponed, ["DELAY", POSTPONE_MS])
        self._lanes.start([lane for lane in lanes if suspects.isdisjoint(lane)])

    async def _find_suspects(self, leases: list[Lease]) -> set[Lease]:
        limit = self._group.max_attempts
        unexplained = [lease for lease in leases if not self._results.follows_own_failure(lease.job)]
        last = [lease for lease in unexplained if 2 <= lease.policy.last_attempt(limit) <= lease.job.attempt]
        if not last or time.monotonic() < self._may_ask_at:
            return set(last)
        try:
            errors = await self._group.reported_errors([lease.job.id for lease in last])
        except redis.RedisError as error:
            if code(error) == "NOPERM":
                self._may_ask_at = time.monotonic() + DENIED_PAUSE
            return set(last)
        return {lease for lease, text in zip(last, errors, strict=True) if text is None}
