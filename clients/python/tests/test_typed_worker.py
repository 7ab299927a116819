"""What the shared scenarios of typed workers in integration/workers cannot express."""

import asyncio
import time
from collections.abc import Iterator
from typing import Any

from fixtures import Case, db, until, url

import millrace
from millrace import Job, JobType, TypedWorker

HOUR = 3600

mail = JobType[Any, Any]("mail", max_attempts=3)
idle = mail.handle(lambda data, job: None)


class TypedCase(Case):
    def settings(self, name: str = "") -> str:
        return str(db.execute_command("XQ.INFO", name or self.name)).replace("b'", "").replace("',", "")

    async def run_one(self, data: object) -> object:
        return await mail.result_async(self.queue, await mail.add_async(self.queue, data), timeout=60)


class TypedWorkerTest(TypedCase):
    def test_invalid_arguments_are_rejected_at_once(self) -> None:
        for create, message in [
            (lambda: JobType("a b"), "the type must be"),
            (lambda: JobType("a", max_attempts=0), "max_attempts must be"),
            (lambda: JobType("a", backoff=(2, 1)), "backoff must be"),
            (lambda: TypedWorker("invalid", [], url=url), "the handlers must be"),
            (lambda: TypedWorker("invalid", [print], url=url), "the handlers must be"),
            (lambda: TypedWorker("invalid", [idle, idle], url=url), "two handlers"),
            (lambda: TypedWorker("invalid", [idle], url=url, fair=True, prioritized=True), "both prioritized and fair"),
            (lambda: TypedWorker("invalid", [idle], url=url, tenant_limit=1), "fair must be True along with"),
            (lambda: TypedWorker("invalid", [idle], url=url, fair=True, tenant_limit=0), "tenant_limit must be"),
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
        await self.work_typed(fail)
        await until(lambda: "held 2" in self.settings())
        failed, postponed = [await self.queue.job(id) for id in ids]
        self.assertTrue(began + 0.75 * HOUR <= failed.due <= time.time() + HOUR)
        self.assertGreaterEqual(postponed.due, began + 24 * HOUR)
        self.assertIn("DEADLETTER 1000000", self.settings())

    async def test_old_job_of_an_unknown_type_waits_for_five_minutes_without_types(self) -> None:
        began = time.time() - 0.001
        db.xadd(self.name, {"type": "newer", "data": "1"}, id="1-0")
        proxy = self.proxy(on_request=lambda request: request.replace(b"TYPES", b"NONE_"))
        await self.work_typed(idle, url=proxy.url)
        await until(lambda: "held 1" in self.settings())
        self.assertTrue(began + 300 <= (await self.queue.job("1-0")).due <= time.time() + 300)

    async def test_result_of_a_returned_awaitable_is_stored(self) -> None:
        await self.work_typed(mail.handle(lambda data, _: asyncio.sleep(0, data)))
        self.assertEqual(await self.run_one("sent"), "sent")

    async def test_job_whose_result_is_not_json_is_done(self) -> None:
        await self.work_typed(mail.handle(lambda data, _: {data}))
        with self.assertRaises(millrace.ResultDroppedError):
            await self.run_one(1)
        self.assertIn("of type mail is acknowledged without its result", self.log[-1])

    async def test_generator_does_not_finish_its_job(self) -> None:
        def generate(data: object, _: Job) -> Iterator[object]:
            yield data

        await self.work_typed(JobType[Any, Any]("mail", max_attempts=1).handle(generate))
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
            await self.work_typed(idle, name=name)
            self.assertNotIn("MAXLEN", self.settings(name))

    async def test_no_group_is_created_on_a_stream_that_is_compacted_by_another_field(self) -> None:
        db.execute_command("XQ.SET", self.name, "COMPACTBY", "sku")
        with self.assertRaisesRegex(ValueError, "is compacted by sku"):
            await asyncio.wait_for(TypedWorker(self.name, [idle], url=url).serve(), 60)
        self.assertEqual(db.xinfo_groups(self.name), [])

    async def test_jobs_without_keys_run_on_a_topic_without_a_key(self) -> None:
        db.execute_command("XQ.TOPIC", self.name, "SHARDS", 2)
        await self.work_typed(mail.handle(lambda n, _: n + 1), rate=(100, 1), per_shard=True)
        self.assertEqual(await self.run_one(1), 2)
        self.assertIn("RATE 100 1000", self.settings())


class DeliveryByTypeTest(TypedCase):
    async def test_jobs_of_other_types_keep_waiting(self) -> None:
        db.execute_command("XQ.TOPIC", "typed-topic", "SHARDS", 2, "KEY", "key")
        for name in "typed-stream", "typed-topic":
            with self.subTest(name):
                queue = self.open(name)
                other = await JobType[int, None]("report").add_async(queue, 1)
                began = time.time() - 0.001
                await self.work_typed(idle, name=name)

                id = await mail.add_async(queue, 1)
                await mail.result_async(queue, id, timeout=60)
                job = await queue.job(id)
                self.assertEqual(job.type, "mail")
                self.assertTrue(began <= job.started <= job.finished)
                self.assertEqual((await queue.job(other)).state, "waiting")
                self.assertIn("deliveries 1,", self.settings(name))

    async def test_worker_with_more_than_1024_types_reads_all_jobs(self) -> None:
        handlers = [JobType[int, None](f"type-{n}").handle(lambda *_: None) for n in range(1024)]
        await self.work_typed(*handlers, mail.handle(lambda *_: "sent"))
        self.assertEqual(await self.run_one(1), "sent")

    async def test_worker_asks_again_after_each_rejection_and_reports_none(self) -> None:
        rejections = [
            b"-ERR syntax error\r\n",
            b"-ERR XREADGROUP with TYPES requires Millrace 0.10.0 on all nodes\r\n",
            b"-ERR TYPES needs a work queue: set ACKWAIT\r\n",
        ]
        proxy = self.proxy(
            on_request=lambda request: request.replace(b"TYPES", b"NONE_") if rejections else request,
            on_reply=lambda reply: rejections.pop() if reply.startswith(b"-ERR syntax") else reply,
        )
        self.patch("_feature.MISSING_FOR", 0)
        await self.work_typed(idle, url=proxy.url)

        await until(lambda: not rejections)
        await self.run_one(1)
        self.assertEqual(self.log, [])


echo_tenant = mail.handle(lambda _, job: job.fields.get("tenant"))


class FairQueueTest(TypedCase):
    async def test_tenants_are_served_in_turn_and_the_limit_stays(self) -> None:
        served: list[str] = []
        for tenant in "aaab":
            await mail.add_async(self.queue, 1, tenant=tenant)
        record = mail.handle(lambda _, job: served.append(job.fields["tenant"]))
        await self.work_typed(record, fair=True, tenant_limit=2, concurrency=1)

        await until(lambda: len(served) == 4)
        self.assertEqual("".join(served), "abaa")
        await self.work_typed(idle, fair=True)
        self.assertIn("FAIRBY tenant KEYLIMIT 2", self.settings())

    async def test_group_is_converted_only_by_the_command_in_the_error(self) -> None:
        cases: list[tuple[dict[str, Any], dict[str, Any], str]] = [
            ({}, {"fair": True}, "has ORDERBY key, but this worker needs FAIRBY tenant"),
            ({"prioritized": True}, {"fair": True}, "has PRIORITYBY priority, but this worker needs FAIRBY tenant"),
            ({"fair": True, "tenant_limit": 2}, {}, "the queue is fair, so set the option fair"),
        ]
        for n, (first, second, message) in enumerate(cases):
            with self.subTest(message):
                name = f"{self.name}{n}"
                await (await self.work_typed(idle, name=name, **first)).close()

                with self.assertRaisesRegex(ValueError, message) as raised:
                    await asyncio.wait_for(TypedWorker(name, [idle], url=url, **second).serve(), 60)
                db.execute_command(*str(raised.exception).partition("with: ")[2].split())
                await self.work_typed(idle, name=name, **second)

    async def test_topic_needs_the_key_tenant(self) -> None:
        db.execute_command("XQ.TOPIC", "fair-by-key", "SHARDS", 2, "KEY", "key")
        with self.assertRaisesRegex(ValueError, "needs a topic with the KEY tenant"):
            await asyncio.wait_for(TypedWorker("fair-by-key", [idle], url=url, fair=True).serve(), 60)

        db.execute_command("XQ.TOPIC", self.name, "SHARDS", 2, "KEY", "tenant")
        await self.work_typed(echo_tenant, fair=True, tenant_limit=1)
        self.assertEqual(await self.result(await mail.add_async(self.queue, 1, tenant="a")), '"a"')

    async def test_steps_inherit_the_tenant_after_xq_info_has_failed_for_long(self) -> None:
        outage = [b"-CLUSTERDOWN no leader\r\n"] * 2
        proxy = self.proxy(on_reply=lambda reply: outage.pop() if outage and b"FAIRBY" in reply else reply)
        queue = self.open(url=proxy.url)
        self.patch("_preflight.INFO_TIMEOUT", 0.001)

        async def add_step(*_: object) -> None:
            flow = queue.workflow("w")
            flow.step(mail, 1)
            await flow.add()

        parent = JobType[int, None]("parent")
        await self.work_typed(echo_tenant, parent.handle(add_step), fair=True)
        await self.result(await parent.add_async(self.queue, 1, tenant="a"))
        self.assertEqual(await mail.result_async(self.queue, "w/mail/0", timeout=60), "a")

    async def test_steps_inherit_the_tenant_unless_their_queue_is_not_fair(self) -> None:
        async def add_steps(*_: object) -> None:
            own, other = self.queue.workflow("own"), ordered.workflow("other")
            own.step(mail, 1)
            own.step(mail, 1, tenant="b")
            other.step(mail, 1)
            await own.add()
            await other.add()

        parent = JobType[int, None]("parent")
        ordered = self.open("ordered-children")
        await self.work_typed(echo_tenant, name=ordered.name)
        await self.work_typed(echo_tenant, parent.handle(add_steps), fair=True)

        await self.result(await parent.add_async(self.queue, 1, tenant="a"))
        self.assertEqual(await self.result("own/mail/0"), '"a"')
        self.assertEqual(await self.result("own/mail/1"), '"b"')
        self.assertIsNone(await ordered.result("other/mail/0", timeout=60))
