"""The IDs of jobs: across types, and for successors."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from fixtures import Case, db, url

import millrace
from millrace import AsyncQueue, Job, JobType, TypedWorker

HOUR = 3600
SCHEDULES: list[dict[str, Any]] = [{"delay": HOUR}, {"every": HOUR}, {"cron": "@yearly"}]

charge = JobType[int, Any]("charge")
mail = JobType[int, Any]("mail")


class TypedIdTest(Case):
    async def test_id_deduplicates_only_its_own_type(self) -> None:
        handlers = [charge.handle(lambda *_: "charged"), mail.handle(lambda *_: "sent")]
        self.serve(TypedWorker(self.name, handlers, url=url))
        charged = await charge.add_async(self.queue, 1, id="order-7")
        sent = await mail.add_async(self.queue, 1, id="order-7")

        self.assertEqual(await mail.result_async(self.queue, sent, timeout=60), "sent")
        self.assertEqual(await mail.add_async(self.queue, 1, id="order-7"), sent)
        self.assertEqual(await charge.result_async(self.queue, charged, timeout=60), "charged")

        queue = millrace.Queue(self.name, url=url)
        self.addCleanup(queue.close)
        with self.assertRaisesRegex(millrace.PermanentError, "has the type 'charge', not 'mail'"):
            mail.result(queue, charged, timeout=60)
        with self.assertRaises(millrace.PermanentError):
            await mail.result_async(self.queue, charged, timeout=60)

    async def test_id_cannot_take_the_schedule_of_another_type(self) -> None:
        for options in SCHEDULES:
            with self.subTest(options):
                id = f"{[*options]} requires Millrace"  # which must not read as the error of an older server
                await charge.add_async(self.queue, 1, id=id, **options)

                with self.assertRaisesRegex(Exception, "belongs to a job of type 'charge'"):
                    await mail.add_async(self.queue, 1, id=id, **options)
                self.assertEqual(await charge.add_async(self.queue, 1, id=id, **options), id)

    async def test_id_works_on_a_server_without_sametype(self) -> None:
        proxy = self.proxy(on_request=lambda request: request.replace(b"SAMETYPE", b"UNKNOWN_"))
        for n, options in enumerate(SCHEDULES):
            await charge.add_async(self.open(url=proxy.url), 1, id=f"job-{n}", **options)
        self.assertEqual((await self.queue.counts()).scheduled, len(SCHEDULES))

    async def test_id_passes_to_a_successor_of_another_type(self) -> None:
        async def add_mail(*_: object) -> None:
            await mail.add_async(self.queue, 1, id="a", delay=0)

        async def send(*_: object) -> None:
            sent.set()

        sent = asyncio.Event()
        self.serve(TypedWorker(self.name, [charge.handle(add_mail), mail.handle(send)], url=url))
        await charge.add_async(self.queue, 1, id="a", delay=0)
        await asyncio.wait_for(sent.wait(), 60)


def add_plain(queue: AsyncQueue, delay: float) -> Awaitable[str]:
    return queue.add({"n": 1}, id="round", delay=delay)


def add_typed(queue: AsyncQueue, delay: float) -> Awaitable[str]:
    return charge.add_async(queue, 1, id="round", delay=delay)


class RunningJobTest(Case):
    async def run_round(self, add: Callable[[AsyncQueue, float], Awaitable[str]]) -> None:
        """Runs a delayed job with the ID "round" until the test ends. A job with the field adds repeats the add."""

        async def handle(job: Job) -> None:
            if "adds" in job.fields:
                await add(self.queue, HOUR)
            else:
                started.set()
                await asyncio.sleep(HOUR)

        started = asyncio.Event()
        self.work(handle, concurrency=2, history=600)
        await add(self.queue, 0)
        await asyncio.wait_for(started.wait(), 60)

    async def scheduled(self) -> int:
        return (await self.queue.counts()).scheduled

    async def test_add_in_another_thread_is_its_successor(self) -> None:
        await self.run_round(add_plain)
        queue = millrace.Queue(self.name, url=url)
        self.addCleanup(queue.close)
        await asyncio.to_thread(queue.add, {"n": 1}, id="round", delay=HOUR)
        self.assertEqual(await self.scheduled(), 1)

    async def test_add_by_another_job_is_its_successor(self) -> None:
        await self.run_round(add_plain)
        await self.result(await self.queue.add({"adds": True}))
        self.assertEqual(await self.scheduled(), 1)

    async def test_typed_add_outside_its_context_is_a_duplicate(self) -> None:
        await self.run_round(add_typed)
        await add_typed(self.queue, HOUR)
        self.assertEqual(await self.scheduled(), 0)

    async def test_typed_add_by_a_job_of_another_queue_with_the_same_entry_id_is_a_duplicate(self) -> None:
        await self.run_round(add_typed)
        other = self.open(f"{self.name}.other")
        id = db.xadd(other.name, {"n": 1}, id=(await self.queue.job("round")).id).decode()

        self.work(lambda _: add_typed(self.queue, HOUR), other.name, history=600)
        await other.result(id, timeout=60)
        self.assertEqual(await self.scheduled(), 0)

    async def test_add_without_permission_for_xq_job_is_a_duplicate(self) -> None:
        await self.run_round(add_plain)
        await add_plain(self.open(url=self.login("+xq.schedule")), HOUR)
        self.assertEqual(await self.scheduled(), 0)
