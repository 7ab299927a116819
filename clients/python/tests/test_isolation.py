"""Last attempts after a crash, with several workers in one process."""

import asyncio

from fixtures import Case, db, until

from millrace._gate import gate
from millrace._group import Group


def add_suspect(stream, n):
    """Adds a job whose first of two attempts has ended without a report."""
    db.xgroup_create(stream, "workers", "0", mkstream=True)
    settings = ["ACKWAIT", 600_000, "BACKOFF", 0, 0, "DEADLETTER", 2, f"{{{stream}}}.dead"]
    db.execute_command("XQ.SET", stream, "GROUP", "workers", *settings)
    db.xadd(stream, {"n": n})
    db.xreadgroup("workers", "crashed", {stream: ">"})
    db.xgroup_delconsumer(stream, "workers", "crashed")


class IsolationTest(Case):
    async def asyncSetUp(self):
        await super().asyncSetUp()
        self.other = f"{self.name}.other"
        self.running = {}
        self.neighbors = {}

    async def handle(self, job):
        n = job.fields["n"]
        self.neighbors[n] = set(self.running)
        self.running[n] = asyncio.Event()
        await self.running[n].wait()
        del self.running[n]

    async def started(self, n):
        await until(lambda: n in self.running)
        return self.running[n]

    async def test_suspect_waits_unheld_for_another_worker_and_then_pauses_it(self):
        self.patch("_isolation.PATIENCE", 600)
        db.xadd(self.other, {"n": "before"})
        self.work(self.handle, self.other, concurrency=2)
        before = await self.started("before")
        add_suspect(self.name, "suspect")
        self.work(self.handle)
        await until(lambda: gate.owner and not db.xpending_range(self.name, "workers", "-", "+", 1)[0]["consumer"])
        db.xadd(self.other, {"n": "after"})
        before.set()
        (await self.started("suspect")).set()
        await self.started("after")
        self.assertEqual(self.neighbors, {"before": set(), "suspect": set(), "after": set()})

    async def test_waits_end_but_two_suspects_never_run_together(self):
        self.patch("_isolation.PATIENCE", 0.05)
        db.xadd(f"{self.name}.long", {"n": "long"})
        self.work(self.handle, f"{self.name}.long")
        await self.started("long")
        add_suspect(self.name, "first")
        self.work(self.handle)
        first = await self.started("first")
        add_suspect(self.other, "second")
        db.xadd(self.other, {"n": "ordinary"})
        self.work(self.handle, self.other)
        (await self.started("ordinary")).set()
        first.set()
        await self.started("second")
        self.assertEqual(self.neighbors["second"], {"long"})

    async def test_suspect_that_keeps_losing_its_turn_is_held(self):
        """As in a fair queue, the read after each drain misses the suspect."""

        async def read(group, count):
            return await real_read(group, count) if count > 1 else await asyncio.sleep(0.01, [])

        real_read = Group.read
        self.patch("_group.Group.read", read)
        self.patch("_isolation.PATIENCE", 0.05)
        db.xadd(self.other, {"n": "long"})
        self.work(self.handle, self.other, concurrency=2)
        await self.started("long")
        add_suspect(self.name, "suspect")
        self.work(self.handle, concurrency=2)
        await self.started("suspect")
