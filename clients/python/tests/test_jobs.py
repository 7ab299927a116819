"""Results, progress, cancellation, settings and bulk adds."""

import asyncio
import re

import redis
from fixtures import Case, db, until, url

import millrace
from millrace._resp import pairs
from millrace._waits import WAIT_CONNECTIONS


class ResultTest(Case):
    async def test_unfit_results_are_dropped_and_the_others_kept(self):
        async def handle(job):
            return values[int(job.fields["n"])]

        values = [object(), "x" * 70_000, "x" * 20_000, None, "", 0, {"a": "é"}]
        ids = [await self.queue.add({"n": n}) for n in range(len(values))]
        self.work(handle, history=600, history_bytes=10_000, concurrency=10)
        for id in ids[:3]:
            with self.assertRaises(millrace.ResultDroppedError):
                await self.result(id)
        self.assertEqual([await self.result(id) for id in ids[3:]], [None, "", "0", '{"a":"é"}'])
        self.assertEqual(sum("without its result" in line for line in self.log), 3)
        self.assertEqual(await self.queue.counts(), millrace.Counts(done=7))

    async def test_wait_without_a_history_fails_while_its_job_is_unfinished(self) -> None:
        running = await self.queue.add({"n": 1})
        self.work(lambda job: job.cancelled.wait())
        plain = millrace.Queue(self.name, url=url)
        self.addCleanup(plain.close)
        await until(lambda: plain.job(running).state == "running")
        for id in running, plain.add({"n": 2}), plain.add({"n": 3}, delay=3600):
            with self.assertRaises(millrace.NoHistoryError):
                await self.result(id)
            with self.assertRaises(millrace.NoHistoryError):
                plain.result(id, timeout=60)

    async def test_wait_lets_the_first_worker_set_the_history(self) -> None:
        db.xgroup_create(self.name, "workers", 0, mkstream=True)
        db.execute_command("XQ.SET", self.name, "GROUP", "workers", "ACKWAIT", 600_000)
        requests = bytearray()
        self.queue = self.open(url=self.proxy(on_request=lambda chunk: requests.extend(chunk) or chunk).url)
        waiting = asyncio.create_task(self.result(await self.queue.add({"n": 1})))
        await until(lambda: b"BLOCK" in requests or waiting.done())
        self.work(lambda job: "sent", history=600)
        self.assertEqual(await waiting, "sent")

    async def test_status_can_have_fields_that_the_package_does_not_know(self) -> None:
        def extend(reply: bytes) -> bytes:
            attempts = b"$7\r\nearlier\r\n*1\r\n*3\r\n:1700000000000\r\n$1\r\nw\r\n$4\r\nboom\r\n"
            if b"revision" not in reply:
                return reply
            count, _, rest = reply.partition(b"\r\n")
            return b"*%d\r\n%b%b" % (int(count[1:]) + 2, rest, attempts)

        id = await self.queue.add({"n": 1})
        self.assertEqual((await self.open(url=self.proxy(on_reply=extend).url).job(id)).state, "waiting")

    async def test_denied_result_does_not_repeat_the_job(self):
        self.work(lambda job: "text", url=self.login("+@all -xq.ack"), history=600)
        id = await self.queue.add({"n": 1})
        self.assertIsNone(await self.result(id))
        self.assertEqual((await self.queue.job(id)).attempts, 1)

    async def test_many_waits_block_neither_add_nor_each_other(self):
        async def handle(job):
            if job.fields["n"] != "last":
                await finish.wait()
            return job.fields["n"]

        finish = asyncio.Event()
        proxy = self.proxy()
        self.queue = self.open(url=f"{proxy.url}?socket_timeout=600")
        waits = asyncio.gather(*[self.result(await self.queue.add({"n": n})) for n in range(50)])
        self.work(handle, history=600, concurrency=51)
        self.assertEqual(await self.result(await self.queue.add({"n": "last"})), "last")
        finish.set()
        self.assertEqual(await waits, [str(n) for n in range(50)])
        self.assertLessEqual(len(proxy.clients), WAIT_CONNECTIONS + 1)

    async def test_close_ends_the_waits(self):
        db.xgroup_create(self.name, "workers", 0, mkstream=True)
        db.execute_command("XQ.SET", self.name, "GROUP", "workers", "ACKWAIT", 600_000)
        ids = [await self.queue.add({"n": 1}), await self.queue.add({"n": 2}, delay=3600)]
        blocking = millrace.Queue(self.name, url=url)
        in_thread = [asyncio.to_thread(blocking.result, id) for id in ids]
        waits = asyncio.gather(*map(self.queue.result, ids), *in_thread, return_exceptions=True)
        while not waits.done():  # a wait that begins after close continues
            await self.queue.close()
            blocking.close()
            await asyncio.sleep(0.05)
        self.assertEqual([type(end) for end in await waits], [RuntimeError] * 4)

    async def test_name_that_looks_like_an_id_finds_its_job(self):
        ready = asyncio.Event()
        self.work(lambda job: "sent", history=600, on_ready=ready.set)
        await ready.wait()
        self.assertEqual(await self.result(await self.queue.add({"n": 1}, id="2027-01", delay=0.05)), "sent")
        name = await self.queue.add({"n": 1}, id="2027-02", every=3600)
        job = await self.queue.job(name)
        await self.queue.add({"n": 2}, id=name, every=3600)
        self.assertEqual((job.state, job.due), ("scheduled", (await self.queue.job(name)).due))
        with self.assertRaises(TimeoutError):
            millrace.Queue(self.name, url=url).result(name, timeout=0.05)
        self.assertEqual([await self.queue.abort(name), await self.queue.abort(name)], [True, False])
        with self.assertRaisesRegex(millrace.JobFailedError, "history"):
            await self.result(name)

    async def test_result_follows_a_redrive_with_a_new_id(self):
        id = await self.queue.add({"n": 1})
        self.work(lambda job: 1 // (job.id != id), history=600, max_attempts=1)
        with self.assertRaisesRegex(millrace.JobFailedError, "is dead: ZeroDivisionError"):
            await self.result(id)
        db.xdel(self.name, id)
        db.execute_command("XQ.REDRIVE", f"{{{self.name}}}.dead", self.name, "workers", "-", "+")
        self.assertEqual(await self.result(id), "1")

    async def test_aborted_job_frees_its_key_before_ack_wait(self):
        def handle(job):
            if job.id == first:
                for n in range(1000):
                    job.progress(n)
                job.cancelled.wait()

        first, second = [await self.queue.add({"key": "same"}) for _ in range(2)]
        self.assertEqual(await self.queue.counts(), millrace.Counts(waiting=2))
        self.work(handle, history=600, order_by="key", ack_wait=3600)
        plain = millrace.Queue(self.name, url=url)
        await until(lambda: plain.job(first).progress == "999")
        self.assertTrue(plain.abort(first))
        await self.result(second)
        self.assertEqual(plain.job(first).state, "cancelled")

    async def test_progress_of_an_earlier_attempt_is_dropped(self):
        async def handle(job):
            attempts.append(job)
            if job.attempt == 1:
                raise millrace.RetryAfter(0)
            job.progress("new")
            attempts[0].progress("old")
            await asyncio.Event().wait()

        attempts = []
        id = await self.queue.add({"n": 1})
        self.work(handle)
        plain = millrace.Queue(self.name, url=url)
        await until(lambda: plain.job(id).progress == "new")
        with self.assertRaisesRegex(ValueError, "1024 bytes"):
            attempts[1].progress("é" * 513)


class SettingsTest(Case):
    async def settings_after(self, **options):
        worker = millrace.Worker(self.name, print, url=url, on_ready=lambda: worker.stop(), **options)
        await worker.serve()
        info = pairs(db.execute_command("XQ.INFO", self.name))
        return [b" ".join(part[b"settings"]).decode() for part in (info, pairs(info[b"groups"][0]))]

    async def test_options_reach_a_topic(self):
        db.execute_command("XQ.TOPIC", self.name, "SHARDS", 2, "KEY", "tenant")
        options = {"fair_by": "tenant", "key_limit": 2, "max_in_flight": 3, "rate": (4, 1), "key_rate": (5, 2)}
        options |= {"expire": 6, "max_attempts": 7, "exclusive": False}
        with self.assertRaisesRegex(redis.ResponseError, "per_shard"):
            await self.settings_after(**options)
        stream, group = await self.settings_after(
            **options, per_shard=True, retention=millrace.Retention(max_len=0, refuse=8, unique_by="tenant")
        )
        self.assertIn("MAXLEN 0 ACKED REFUSE 8 UNIQUEBY tenant", stream)
        self.assertIn("MAXINFLIGHT 3 CONSUMERIDLE 3600000", group)
        self.assertIn("FAIRBY tenant KEYLIMIT 2 RATE 4 1000 KEYRATE 5 2000 EXPIRE 6000", group)

    async def test_unique_by_alone_keeps_the_retention(self):
        db.execute_command("XQ.SET", self.name, "MAXLEN", 1000)
        stream, _ = await self.settings_after(retention=millrace.Retention(unique_by="doc"))
        self.assertEqual(stream, "MAXLEN 1000 UNIQUEBY doc")

    async def test_retention_deletes_no_keys_of_a_compacted_topic(self):
        db.execute_command("XQ.TOPIC", self.name, "SHARDS", 2, "KEY", "sku")
        for stored, retention, want, skipped in [
            ("", {"max_age": 1, "max_len": 0, "max_bytes": 1}, "ACKED", "max_len, max_age, max_bytes"),
            ("MAXLEN 5 MAXAGE 7000", {"max_len": 4, "max_age": 8}, "MAXLEN 5 MAXAGE 8000 ACKED", "max_len"),
            ("MAXLEN 5", {"max_len": 5}, "MAXLEN 5 ACKED", None),
        ]:
            self.log.clear()
            db.execute_command("XQ.SET", self.name, "COMPACTBY", "sku", *stored.split(), "PERSHARD")
            stream, _ = await self.settings_after(retention=millrace.Retention(**retention), per_shard=True)
            self.assertEqual(stream.split(" COMPACTBY")[0], want)
            warned = [line.split("skips ")[1].split(", which")[0] for line in self.log]
            self.assertEqual(warned, [skipped] if skipped else [])

    async def test_existing_group_gets_no_consumer_idle(self):
        db.xgroup_create(self.name, "workers", mkstream=True)
        stream, group = await self.settings_after(retention=millrace.Retention(max_age=60, acked=False))
        self.assertEqual(stream, "MAXAGE 60000")
        self.assertNotIn("CONSUMERIDLE", group)


class AddManyTest(Case):
    def numbers(self):
        return [int(fields[b"n"]) for _, fields in db.xrange(self.name)]

    async def test_lost_replies_cause_no_duplicates_in_a_small_window(self):
        def lose_some(chunk):
            has_ids = re.search(rb"-\d+\r\n\$\d+\r\n\d+-", chunk)
            return None if has_ids and losses and losses.pop() else chunk

        losses = [True, False] * 3
        db.xadd(self.name, {"n": -1})
        db.execute_command("XCFGSET", self.name, "IDMP-MAXSIZE", 20)
        queue = millrace.Queue(self.name, url=self.proxy(on_reply=lose_some).url)
        self.assertEqual(queue.add_many({"n": n} for n in range(200)), 200)
        self.assertEqual((self.numbers(), losses), (list(range(-1, 200)), []))

    async def test_source_is_read_lazily_with_only_the_right_to_add(self):
        def jobs():
            yield from ({"n": n} for n in range(1500))
            self.assertGreaterEqual(db.xlen(self.name), 500)

        queue = self.open(url=self.login("+xadd"))
        for _ in range(2):
            self.assertEqual(await queue.add_many(jobs(), id=lambda job: str(job["n"])), 1500)
        self.assertEqual(self.numbers(), list(range(1500)))

    async def test_job_does_not_wait_for_a_slow_source(self):
        async def jobs():
            yield {"n": 0}
            await until(self.numbers)
            yield {"n": 1}
            yield {"n": 2, "tags": [{1}]}

        with self.assertRaisesRegex(millrace.AddManyError, "after 2 jobs.*field 'tags'"):
            await self.queue.add_many(jobs())
        self.assertEqual(self.numbers(), [0, 1])

    async def test_error_counts_the_jobs_before_the_rejected_one(self):
        db.xadd(self.name, {"n": -1})
        db.execute_command("XQ.SET", self.name, "REFUSE", 6)
        with self.assertRaisesRegex(millrace.AddManyError, "FULL") as caught:
            await self.queue.add_many({"n": n} for n in range(10))
        self.assertEqual(caught.exception.added, 5)
