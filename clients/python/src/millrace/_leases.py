"""The jobs that a worker holds, and their heartbeats."""

import asyncio
import logging
import time
from collections.abc import Callable
from dataclasses import dataclass

import redis

from ._errors import SettingsError, code
from ._group import Group
from ._handler import Runner
from ._job import Job
from ._policy import Policy

log = logging.getLogger("millrace")


@dataclass(eq=False)
class Lease:
    job: Job
    policy: Policy
    renewed: float
    lost: bool = False  # another delivery has replaced this one, so no result is reported
    revoked: bool = False  # the server has rejected a heartbeat: the job was aborted, or taken back
    outlives_lane: bool = False  # it is revoked, and its handler has ignored the timeout

    def __str__(self) -> str:
        return self.policy.describe(self.job)


class Leases:
    """Covers each job from its delivery until its result is stored."""

    def __init__(self, group: Group, runner: Runner, on_fatal: Callable[[BaseException], None]) -> None:
        self._group = group
        self._runner = runner
        self._on_fatal = on_fatal
        self.held: dict[str, Lease] = {}

    def hold(self, job: Job) -> Lease:
        if earlier := self.held.get(job.id):
            earlier.lost = True
            self._runner.cancel(earlier.job)
        lease = self.held[job.id] = Lease(job, self._runner.policy_of(job), time.monotonic())
        return lease

    def forget(self, lease: Lease) -> None:
        if self.held.get(lease.job.id) is lease:
            del self.held[lease.job.id]

    def cancel_all(self) -> None:
        for lease in self.held.values():
            self._runner.cancel(lease.job)

    async def maintain(self) -> None:
        """Runs until it is cancelled. The loops are separate, because each command can hang until its timeout."""
        await asyncio.gather(self._renew(), self._expire(), self._follow_rules())

    async def _tick(self) -> None:
        """Waits for a quarter of ACKWAIT, which can become known or change meanwhile."""
        began = time.monotonic()
        while True:
            interval = min(self._group.ack_wait / 4, 2.0) or 2.0
            left = began + interval - time.monotonic()
            if left <= 0:
                return
            await asyncio.sleep(min(max(left, 0.001), 0.05))

    async def _renew(self) -> None:
        while True:
            await self._tick()
            await self._send_heartbeat()

    async def _send_heartbeat(self) -> None:
        leases = [lease for lease in self.held.values() if not lease.lost and not lease.revoked]
        sent = time.monotonic()
        try:
            owned = await self._group.touch([lease.job.id for lease in leases]) if leases else []
            await self._group.touch_arriving()
        except redis.RedisError as error:
            log.warning("heartbeat failed: %s", error)
            if isinstance(error, SettingsError) or code(error) in {"NOPERM", "WRONGPASS"}:
                self._on_fatal(error)
            return
        for lease, is_owned in zip(leases, owned, strict=True):
            lease.renewed = sent
            if not is_owned:
                lease.revoked = True
                self._runner.cancel(lease.job)

    async def _expire(self) -> None:
        """Cancels the jobs that another worker may have received while this one was cut off."""
        while True:
            await self._tick()
            self._cancel_overdue()

    def _cancel_overdue(self) -> None:
        for lease in self.held.values():
            if 0 < self._group.ack_wait < time.monotonic() - lease.renewed and not lease.job.cancelled.is_set():
                log.warning("cancelling %s: no heartbeat has succeeded within ack_wait", lease)
                self._runner.cancel(lease.job)

    async def _follow_rules(self) -> None:
        while True:
            await self._tick()
            try:
                await self._group.load_rules()
            except redis.RedisError as error:
                log.debug("keeping the group's last known settings: %s", error)
