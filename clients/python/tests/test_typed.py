"""Typed jobs. The shared scenarios in integration/workers run them with the other languages."""

import asyncio
from collections.abc import Mapping
from datetime import datetime, timezone
from typing import Any

from fixtures import Case, db, url

import millrace
from millrace import add_typed_job, add_typed_job_async, encode_result, parse_typed_job, typed_result_async
from millrace._resp import pairs

GROUP = "XGROUP CREATE $ workers 0 MKSTREAM"
CONSUMER = "XGROUP CREATECONSUMER $ workers w1"
RULES = "XQ.SET $ GROUP workers ACKWAIT 60000 "


def set_up(name: str, *commands: str) -> None:
    for command in commands:
        db.execute_command(*command.replace("$", name).split())


def stored(name: str) -> list[dict[str, str]]:
    return [{name.decode(): value.decode() for name, value in fields.items()} for _, fields in db.xrange(name)]


def settings(name: str) -> str:
    return b" ".join(pairs(db.execute_command("XQ.INFO", name))[b"settings"]).decode()


class FormatTest(Case):
    async def test_only_the_given_fields_are_stored(self) -> None:
        await add_typed_job_async(self.queue, "mail", "text", id="a")
        await add_typed_job_async(self.queue, "mail", None, key="k", unique="u v")
        await add_typed_job_async(self.queue, "mail", {"n": [2**64]}, priority=0)
        await add_typed_job_async(self.queue, "mail", 1, tenant="a")
        want = [
            {"type": "mail", "data": '"text"'},
            {"type": "mail", "data": "null", "key": "k", "unique": "mail u v"},
            {"type": "mail", "data": '{"n":[18446744073709551616]}', "priority": "0"},
            {"type": "mail", "data": "1", "tenant": "a"},
        ]
        self.assertEqual(stored(self.name), want)

    async def test_invalid_arguments_change_nothing(self) -> None:
        for type in ["", "a b", "a\n", "a\u00a0", "a\u0085", "a\x7f", 1]:
            with self.assertRaisesRegex(ValueError, "the type must be"):
                await add_typed_job_async(self.queue, type, 1)
        for data in [datetime(2030, 1, 2), float("nan"), {"set": {1}}, "\udc80"]:
            with self.assertRaisesRegex((TypeError, ValueError), "the data must be a JSON value"):
                await add_typed_job_async(self.queue, "mail", data, unique="u")
        for options, message in [
            ({"key": ""}, "key must be"),
            ({"unique": ""}, "unique must be"),
            ({"priority": 256}, "priority must be"),
            ({"priority": -1}, "priority must be"),
            ({"priority": True}, "priority must be"),
            ({"key": "k", "priority": 0}, "both key and priority"),
            ({"tenant": ""}, "tenant must be"),
            ({"tenant": "a", "key": "k"}, "both tenant and key"),
            ({"tenant": "a", "priority": 0}, "both tenant and priority"),
            ({"unique": "u", "delay": 1}, "unique cannot have a delay"),
        ]:
            with self.assertRaisesRegex(ValueError, message):
                await add_typed_job_async(self.queue, "mail", 1, **options)
        with self.assertRaisesRegex(TypeError, "use add_typed_job_async"):
            add_typed_job(self.queue, "mail", 1)
        self.assertEqual(db.exists(self.name), 0)

    async def test_bytes_are_base64_and_times_rfc_3339(self) -> None:
        data = [b"\0\xfb\xff", {"at": datetime(2030, 1, 2, tzinfo=timezone.utc)}, bytearray(b"a")]
        await add_typed_job_async(self.queue, "mail", data)
        self.assertEqual(stored(self.name)[0]["data"], '["APv/",{"at":"2030-01-02T00:00:00+00:00"},"YQ=="]')

    def test_job_is_parsed(self) -> None:
        job = millrace.Job("1-0", {"type": "mail", "data": '"text"', "key": "k", "priority": "0", "tenant": "a"}, 1)
        self.assertEqual(parse_typed_job(job), millrace.TypedJob("mail", "text", "k", 0, "a"))

    def test_other_formats_fail_permanently(self) -> None:
        for fields in [
            {"data": "1"},
            {"type": "a b", "data": "1"},
            {"type": "mail"},
            {"type": "mail", "data": "text"},
            {"type": "mail", "data": "NaN"},
            {"type": "mail", "data": "1", "priority": "256"},
        ]:
            with self.subTest(fields), self.assertRaises(millrace.PermanentError):
                parse_typed_job(millrace.Job("1-0", fields, 1))


class AddTest(Case):
    async def test_options_that_the_queue_cannot_honor_are_rejected(self) -> None:
        cases = [
            ([GROUP, RULES + "PRIORITYBY priority"], {"key": "k"}, "needs ORDERBY key, but has PRIORITYBY priority"),
            ([GROUP, RULES + "ORDERBY customer"], {"key": "k"}, "but has ORDERBY customer"),
            ([GROUP, CONSUMER], {"key": "k"}, "but has no order"),
            (["XQ.TOPIC $ SHARDS 2"], {"key": "k"}, "has no KEY"),
            (["XQ.TOPIC $ SHARDS 2 KEY type"], {"key": "k"}, "has the KEY type"),
            ([GROUP, RULES + "ORDERBY key"], {"priority": 1}, "needs PRIORITYBY priority"),
            ([GROUP, RULES + "FAIRBY priority"], {"priority": 1}, "but has FAIRBY priority"),
            ([GROUP, RULES + "FAIRBY tenant"], {"key": "k"}, "needs ORDERBY key, but has FAIRBY tenant"),
            ([GROUP, RULES + "ORDERBY key"], {"tenant": "a"}, "needs FAIRBY tenant, but has ORDERBY key"),
            ([GROUP, CONSUMER], {"tenant": "a"}, "but has no order"),
            (["XQ.TOPIC $ SHARDS 2 KEY key"], {"tenant": "a"}, "use a topic with the KEY tenant"),
            (["XQ.TOPIC $ SHARDS 2 KEY unique"], {"unique": "u"}, "sharded topic"),
            (["XQ.SET $ MAXLEN 5 ACKED UNIQUEBY doc"], {"unique": "u"}, "has UNIQUEBY doc"),
            (["XQ.SET $ COMPACTBY unique"], {"unique": "u"}, "has COMPACTBY unique"),
            ([GROUP, RULES + "FILTER type mail FILTER unique *"], {"unique": "u"}, "filters on the field type"),
        ]
        for n, (commands, options, message) in enumerate(cases):
            with self.subTest(message):
                name = f"{self.name}{n}"
                set_up(name, *commands)
                before = settings(name)
                with self.assertRaisesRegex(ValueError, message):
                    await add_typed_job_async(self.open(name), "mail", 1, **options)
                self.assertEqual(stored(name), [])
                self.assertEqual(settings(name), before)

    async def test_key_is_accepted_before_a_worker_has_set_up_the_group(self) -> None:
        set_up(self.name, GROUP)
        await add_typed_job_async(self.queue, "mail", 1, key="k")
        self.assertEqual(db.xlen(self.name), 1)

    async def test_key_of_a_topic_is_filled_if_it_can_be_read(self) -> None:
        set_up(self.name, "XQ.TOPIC $ SHARDS 2 KEY customer", GROUP, RULES + "ORDERBY customer")
        for rights in ["+@all", "-@all +xadd +xq.layout", "-@all +xadd"]:
            await add_typed_job_async(self.open(url=self.login(rights)), "mail", 1, key=rights)
        filled = {fields["key"]: fields.get("customer") == fields["key"] for fields in stored(self.name)}
        self.assertEqual(filled, {"+@all": True, "-@all +xadd +xq.layout": True, "-@all +xadd": False})

    async def test_stream_that_is_created_meanwhile_keeps_its_settings_and_jobs(self) -> None:
        for jobs in range(2):
            name = f"{self.name}{jobs}"

            def create(request: bytes, name: str = name, jobs: int = jobs) -> bytes:
                if b"MAXLEN" in request:
                    set_up(name, GROUP, "XQ.SET $ MAXLEN 7 ACKED", *["XADD $ * type mail data 1"] * jobs)
                return request

            await add_typed_job_async(self.open(name, url=self.proxy(on_request=create).url), "mail", 1, unique="u")
            self.assertEqual(settings(name), "MAXLEN 7 ACKED UNIQUEBY unique")
            self.assertEqual(db.xlen(name), jobs + 1)

    async def test_index_is_set_again_after_the_stream_is_deleted(self) -> None:
        self.patch("_preflight.CACHED_FOR", 0)
        await add_typed_job_async(self.queue, "mail", 1, unique="u")
        db.delete(self.name)
        await add_typed_job_async(self.queue, "mail", 1, unique="u")
        self.assertEqual(settings(self.name), "UNIQUEBY unique")

    async def test_recurring_job_can_be_unique(self) -> None:
        name = await add_typed_job_async(self.queue, "mail", 1, unique="u", id="hourly", every=3600, delay=3600)
        self.assertEqual(name, "hourly")
        self.assertEqual(settings(self.name), "UNIQUEBY unique")

    async def test_delayed_job_runs_once_if_it_is_added_again_after_it_is_done(self) -> None:
        queue = millrace.Queue(self.name, url=url)
        self.addCleanup(queue.close)
        self.work(lambda job: encode_result("charged"), history=600)
        await self.result(await add_typed_job_async(self.queue, "charge", 0))
        await self.result(await add_typed_job_async(self.queue, "charge", 1, id="order-7", delay=0.001))
        await add_typed_job_async(self.queue, "charge", 1, id="order-7", delay=3600)
        add_typed_job(queue, "charge", 1, id="order-7", delay=3600)
        self.assertEqual(queue.counts().scheduled, 0)
        queue.add({"type": "charge", "data": 1}, id="order-7", delay=3600)
        self.assertEqual(queue.counts().scheduled, 0)
        db.execute_command("XCFGSET", self.name, "IDMP-DURATION", 99)  # ends the window
        add_typed_job(queue, "charge", 1, id="order-7", delay=3600)
        self.assertEqual(queue.counts().scheduled, 0)
        queue.add({"type": "charge", "data": 1}, id="order-7", delay=3600)  # add does not consult the history
        self.assertEqual(queue.counts().scheduled, 1)

    async def test_delayed_job_with_an_id_is_added_on_a_server_without_dedup(self) -> None:
        proxy = self.proxy(on_request=lambda request: request.replace(b"DEDUP", b"NONE_"))
        for delay in (3600, 3600, 0, -1):
            await add_typed_job_async(self.open(url=proxy.url), "mail", 1, id="a", delay=delay)
        counts = await self.queue.counts()
        self.assertEqual((counts.scheduled, counts.waiting), (1, 1))

    async def test_methods_of_a_subclass_are_called(self) -> None:
        class Tagged(millrace.Queue):
            def add(self, fields: Mapping[str, object], **options: Any) -> str:
                return super().add({**fields, "tenant": "a"}, **options)

        queue = Tagged(self.name, url=url)
        self.addCleanup(queue.close)
        id = add_typed_job(queue, "mail", 1, unique="u")
        self.work(lambda job: encode_result(job.fields["tenant"]), history=600)
        self.assertEqual(await asyncio.to_thread(millrace.typed_result, queue, id, timeout=60), "a")


class UnorderedGroupTest(Case):
    async def test_job_with_a_key_stays_although_the_handler_catches_the_error(self) -> None:
        def handle(job: millrace.Job) -> None:
            with self.assertRaises(ValueError):
                parse_typed_job(job)

        id = await add_typed_job_async(self.queue, "mail", 1, key="a")
        with self.assertRaisesRegex(ValueError, 'would ignore the key of job .*: set the option order_by to "key"'):
            await asyncio.wait_for(millrace.Worker(self.name, handle, url=url).serve(), 60)
        self.assertEqual((await self.queue.job(id)).state, "waiting")

    async def test_plain_worker_runs_a_job_with_a_key(self) -> None:
        id = await add_typed_job_async(self.queue, "mail", 1, key="a")
        self.work(lambda _: "sent", history=600)
        self.assertEqual(await self.result(id), "sent")

    async def test_exclusive_worker_runs_a_job_with_a_key(self) -> None:
        id = await add_typed_job_async(self.queue, "mail", "sent", key="a")
        self.work(lambda job: parse_typed_job(job).data, history=600, exclusive=True)
        self.assertEqual(await self.result(id), "sent")


class ResultTest(Case):
    async def test_none_differs_from_results_that_are_dropped_or_invalid(self) -> None:
        async def result_of(type: str) -> Any:
            return await typed_result_async(self.queue, await add_typed_job_async(self.queue, type, None), timeout=60)

        handlers = {
            "none": lambda: encode_result(None),
            "empty": lambda: encode_result(""),
            "large": lambda: encode_result("x" * 70_000),
            "opaque": lambda: encode_result({1}),
            "plain": lambda: "text",
        }
        self.work(lambda job: handlers[parse_typed_job(job).type](), history=600)
        self.assertIsNone(await result_of("none"))
        self.assertEqual(await result_of("empty"), "")
        with self.assertRaises(millrace.ResultDroppedError):
            await result_of("large")
        with self.assertRaises(millrace.ResultDroppedError):
            await result_of("opaque")
        self.assertIn("the result must be a JSON value", self.log[-1])
        with self.assertRaisesRegex(ValueError, "is not JSON"):
            await result_of("plain")

    async def test_dropped_result_of_a_redriven_job_is_noticed(self) -> None:
        def handle(job: millrace.Job) -> object:
            if job.id == id:
                raise RuntimeError("boom")
            return encode_result({1})

        id = await add_typed_job_async(self.queue, "mail", 1)
        self.work(handle, history=600, max_attempts=1)
        with self.assertRaises(millrace.JobFailedError):
            await typed_result_async(self.queue, id, timeout=60)
        db.xdel(self.name, id)
        db.execute_command("XQ.REDRIVE", f"{{{self.name}}}.dead", self.name, "workers", "-", "+")
        with self.assertRaises(millrace.ResultDroppedError):
            await typed_result_async(self.queue, id, timeout=60)
