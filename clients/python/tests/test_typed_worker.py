"""What the shared scenarios of typed workers in integration/workers cannot express."""

import asyncio
import time
from collections.abc import Iterator
from typing import Any

from fixtures import Case, db, until, url

import millrace
from millrace import Job, JobType, TypedHandler, TypedWorker

HOUR = 3600

mail = JobType[Any, Any]("mail", max_attempts=3)
idle = mail.handle(lambda data, job: None)


class TypedWorkerTest(Case):
    async def start(self, *handlers: TypedHandler, name: str = "", **options: Any) -> TypedWorker:
        ready = asyncio.Event()
        worker = TypedWorker(name or self.name, handlers, url=url, on_ready=ready.set, **options)
        self.serve(worker)
        await asyncio.wait_for(ready.wait(), 60)
        return worker

    def settings(self, name: str = "") -> str:
        return str(db.execute_command("XQ.INFO", name or self.name)).replace("b'", "").replace("',", "")

    async def run_one(self, data: object) -> object:
        return await mail.result_async(self.queue, await mail.add_async(self.queue, data), timeout=60)

    def test_invalid_arguments_are_rejected_at_once(self) -> None:
        for create, message in [
            (lambda: JobType("a b"), "the type must be"),
            (lambda: JobType("a", max_attempts=0), "max_attempts must be"),
            (lambda: JobType("a", backoff=(2, 1)), "backoff must be"),
            (lambda: TypedWorker("invalid", [], url=url), "the handlers must be"),
            (lambda: TypedWorker("invalid", [print], url=url), "the handlers must be"),
            (lambda: TypedWorker("invalid", [idle, idle], url=url), "two handlers"),
            (lambda: millrace.Worker("invalid", print, url=url, filter="a=b"), "filter must be"),
            (lambda: millrace.Worker("invalid", print, url=url, filter={"a": []}), "at least one pattern"),
        ]:
            with self.subTest(message), self.assertRaisesRegex(ValueError, message):
                create()

    async def test_retry_waits_for_the_backoff_of_its_type_or_as_the_handler_asks(self) -> None:
        slow = JobType[int, None]("slow", backoff=(HOUR, HOUR), max_attempts=None)

        @slow.handle
        def fail(delay: int, _: Job) -> None:
            raise millrace.RetryAfter(delay) if delay else RuntimeError("boom")

        began = time.time() - 0.001  # the server's times are whole milliseconds
        ids = [await slow.add_async(self.queue, delay) for delay in (0, 24 * HOUR)]
        await self.start(fail)
        await until(lambda: "held 2" in self.settings())
        failed, postponed = [await self.queue.job(id) for id in ids]
        self.assertTrue(began + 0.75 * HOUR <= failed.due <= time.time() + HOUR)
        self.assertGreaterEqual(postponed.due, began + 24 * HOUR)
        self.assertIn("DEADLETTER 1000000", self.settings())

    async def test_old_job_of_an_unknown_type_waits_for_five_minutes(self) -> None:
        began = time.time() - 0.001
        db.xadd(self.name, {"type": "newer", "data": "1"}, id="1-0")
        await self.start(idle)
        await until(lambda: "held 1" in self.settings())
        self.assertTrue(began + 300 <= (await self.queue.job("1-0")).due <= time.time() + 300)

    async def test_result_of_a_returned_awaitable_is_stored(self) -> None:
        await self.start(mail.handle(lambda data, _: asyncio.sleep(0, data)))
        self.assertEqual(await self.run_one("sent"), "sent")

    async def test_job_whose_result_is_not_json_is_done(self) -> None:
        await self.start(mail.handle(lambda data, _: {data}))
        with self.assertRaises(millrace.ResultDroppedError):
            await self.run_one(1)
        self.assertIn("of type mail is acknowledged without its result", self.log[-1])

    async def test_generator_does_not_finish_its_job(self) -> None:
        def generate(data: object, _: Job) -> Iterator[object]:
            yield data

        await self.start(JobType[Any, Any]("mail", max_attempts=1).handle(generate))
        with self.assertRaisesRegex(millrace.JobFailedError, "generator"):
            await self.run_one(1)

    async def test_attempts_are_restored_after_a_worker_that_started_with_it_has_lowered_them(self) -> None:
        def lower() -> None:
            db.execute_command("XQ.ALTER", self.name, "GROUP", "workers", "DEADLETTER", 1, f"{{{self.name}}}.dead")
            lowered.set()

        lowered = asyncio.Event()
        self.serve(TypedWorker(self.name, [idle], url=url, on_ready=lower))
        await asyncio.wait_for(lowered.wait(), 60)
        await until(lambda: "DEADLETTER 3" in self.settings())

    async def test_stream_with_another_group_or_a_limit_keeps_its_entries(self) -> None:
        db.xgroup_create("shared-typed", "audit", 0, mkstream=True)
        db.execute_command("XQ.SET", "limited-typed", "MAXAGE", 1000 * HOUR)
        for name in "shared-typed", "limited-typed":
            await self.start(idle, name=name)
            self.assertNotIn("MAXLEN", self.settings(name))

    async def test_no_group_is_created_on_a_stream_that_is_compacted_by_another_field(self) -> None:
        db.execute_command("XQ.SET", self.name, "COMPACTBY", "sku")
        with self.assertRaisesRegex(ValueError, "is compacted by sku"):
            await asyncio.wait_for(TypedWorker(self.name, [idle], url=url).serve(), 60)
        self.assertEqual(db.xinfo_groups(self.name), [])

    async def test_jobs_without_keys_run_on_a_topic_without_a_key(self) -> None:
        db.execute_command("XQ.TOPIC", self.name, "SHARDS", 2)
        await self.start(mail.handle(lambda n, _: n + 1), rate=(100, 1), per_shard=True)
        self.assertEqual(await self.run_one(1), 2)
        self.assertIn("RATE 100 1000", self.settings())
