"""A worker releases a cancelled job when its handler has ended, and not earlier."""

import asyncio
import threading
from typing import Any

from fixtures import Case, db, until

from millrace import Job

HOUR = 3600


class CancellationTest(Case):
    def pending(self) -> int:
        return int(db.xpending(self.name, "workers")["pending"])

    async def cancel_stubborn(self, **options: Any) -> threading.Event:
        """Runs a job whose handler continues until the returned event is set, and cancels it."""
        end = threading.Event()
        jobs: list[Job] = []

        def handle(job: Job) -> None:
            if "stubborn" in job.fields:
                jobs.append(job)
                end.wait()

        id = await self.queue.add({"stubborn": True})
        self.work(handle, ack_wait=HOUR, history=HOUR, concurrency=2, **options)
        self.addCleanup(end.set)
        await until(lambda: jobs)
        await self.queue.abort(id)
        await asyncio.to_thread(jobs[0].cancelled.wait, 60)
        return end

    async def check_release_after(self, end: threading.Event) -> None:
        for n in range(2):  # a release never overlaps a read, so an early one would precede the second job
            await self.result(await self.queue.add({"n": n}))
        self.assertEqual(self.pending(), 1)

        end.set()
        await until(lambda: self.pending() == 0)

    async def test_job_is_released_when_its_handler_ends(self) -> None:
        await self.check_release_after(await self.cancel_stubborn())

    async def test_job_is_held_while_its_handler_also_ignores_its_timeout(self) -> None:
        end = await self.cancel_stubborn(timeout=1)
        await until(lambda: "ignores its timeout" in "".join(self.log))
        await self.check_release_after(end)
