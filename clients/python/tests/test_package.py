"""Cases that the shared scenarios cannot express."""

import asyncio
import contextlib
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

import redis
from fixtures import certificate, db, key, port, tls_port, url, wait_for

import millrace
from millrace import _group, _leases


@contextlib.contextmanager
def proxy_that_drops_a_reply(before_drop=lambda: None):
    """Yields a URL. The reply to the first write is dropped, with its connection."""
    dropped = threading.Event()

    def relay(client):
        with client, socket.create_connection(("127.0.0.1", port)) as server:
            while request := client.recv(65536):
                server.sendall(request)
                reply = server.recv(65536)
                if any(word in request for word in (b"XADD", b"XQ.SCHEDULE", b"XQ.CANCEL")) and not dropped.is_set():
                    before_drop()
                    return dropped.set()
                client.sendall(reply)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=relay, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"redis://127.0.0.1:{listener.getsockname()[1]}"
    assert dropped.is_set()


class ImportTest(unittest.TestCase):
    def test_generated_client_shares_the_package_name(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            generated = Path(directory, "millrace", "v1")
            generated.mkdir(parents=True)
            (generated / "streams_pb2.py").touch()
            program = "from millrace.v1 import streams_pb2; from millrace import Queue"
            env = {**os.environ, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
            subprocess.run([sys.executable, "-c", program], cwd=directory, env=env, check=True)


class RejectionTest(unittest.TestCase):
    def test_rejected_settings_leave_no_group(self):
        db.execute_command("ACL", "SETUSER", "limited", "on", ">secret", "~rejected*", "+@all", "-xgroup|destroy")
        limited = f"redis://limited:secret@127.0.0.1:{port}"
        for name, options, message in [
            ("rejected1", {"batch": 2}, "^BATCH needs ORDERBY$"),
            ("rejected2", {"max_attempts": 2, "dead_letter": "dlq"}, "slot|tag"),
            ("rejected3", {"url": limited, "max_attempts": 2}, "permission"),
            ("rejected4", {"url": limited, "batch": 2}, "^BATCH needs ORDERBY$"),
        ]:
            db.xadd(name, {"n": 1})
            with self.assertRaisesRegex(redis.ResponseError, message):
                millrace.Worker(name, print, **{"url": url} | options).run()
            self.assertEqual(db.xinfo_groups(name), [], name)
        with self.assertRaisesRegex(ValueError, "ack_wait must be from 0.1 seconds"):
            millrace.Worker("rejected5", print, url=url, ack_wait=0.03)

    def test_abort_reports_that_it_cannot_look_for_a_redriven_job(self):
        db.execute_command("ACL", "SETUSER", "blind", "on", ">secret", "~*", "+@all", "-xq.job")
        db.xgroup_create("blind", "workers", mkstream=True)
        db.execute_command("XQ.SET", "blind", "GROUP", "workers", "ACKWAIT", 1000)
        with self.assertRaisesRegex(redis.ResponseError, "xq.job"):
            millrace.Queue("blind", url=f"redis://blind:secret@127.0.0.1:{port}").abort("1-1")

    def test_key_that_is_not_a_stream_is_named(self):
        db.set("string", "a")
        with self.assertRaisesRegex(redis.ResponseError, "^WRONGTYPE.*key 'string'"):
            millrace.Queue("string", url=url).add({"n": 1})
        with self.assertRaisesRegex(redis.ResponseError, "^WRONGTYPE.*key 'string'"):
            millrace.Worker("string", print, url=url).run()


class AddTest(unittest.TestCase):
    def test_retry_adds_once(self):
        with proxy_that_drops_a_reply() as lossy:
            id = millrace.Queue("once", url=lossy).add({"n": 1})
        self.assertEqual(db.xrange("once"), [(id.encode(), {b"n": b"1"})])

    def test_async_retry_schedules_once(self):
        async def add(lossy):
            queue = millrace.AsyncQueue("later", url=lossy)
            name = await queue.add({"n": 1}, delay=3600)
            await queue.close()
            return name

        with proxy_that_drops_a_reply() as lossy:
            name = asyncio.run(add(lossy))
        self.assertEqual([entry[0] for entry in db.execute_command("XQ.SCHEDULED", "later", "-", "+")], [name.encode()])

    def test_cancel_reports_whether_a_job_was_waiting(self):
        queue = millrace.Queue("cancel", url=url)
        first, second = (queue.add({"n": n}, delay=3600) for n in range(2))
        self.assertEqual([queue.cancel(first), queue.cancel(first)], [True, False])
        with proxy_that_drops_a_reply() as lossy, self.assertRaises(millrace.UnknownOutcomeError):
            millrace.Queue("cancel", url=lossy).cancel(second)
        self.assertEqual(db.execute_command("XQ.SCHEDULED", "cancel", "-", "+"), [])

    def test_retry_past_the_due_time_is_unknown(self):
        with (
            proxy_that_drops_a_reply(lambda: wait_for(lambda: db.xlen("due") == 1)) as lossy,
            self.assertRaises(millrace.UnknownOutcomeError),
        ):
            millrace.Queue("due", url=lossy).add({"n": 1}, delay=0.05)
        self.assertEqual(db.execute_command("XQ.SCHEDULED", "due", "-", "+"), [])
        self.assertEqual(db.xlen("due"), 1)

    def test_bad_arguments_add_nothing(self):
        queue = millrace.Queue("bad", url=url)
        for fields, options in [
            ({}, {}),
            (["n"], {}),
            ({"n": float("nan")}, {}),
            ({"n": 1}, {"id": ""}),
            ({"n": 1}, {"id": 7}),
            ({"n": 1}, {"delay": "1"}),
            ({"n": 1}, {"delay": "5"}),
            ({"n": 1}, {"delay": ""}),
            ({"n": 1}, {"cron": "", "id": "a"}),
            ({"n": 1}, {"cron": "@daily"}),
            ({"n": 1}, {"cron": "@daily", "id": "a", "delay": 1}),
            ({"n": 1}, {"time_zone": "UTC"}),
            ({"n": 1}, {"every": 60}),
            ({"n": 1}, {"every": 0.5, "id": "a"}),
            ({"n": 1}, {"timeout": 0}),
        ]:
            with self.subTest(fields=fields, options=options), self.assertRaises(ValueError):
                queue.add(fields, **options)
        self.assertEqual(db.exists("bad"), 0)


class LostReplyTest(unittest.TestCase):
    def test_retried_failure_does_not_fail_the_next_delivery(self):
        """The first XQ.NACK loses its reply. The reply with the next delivery is held back."""
        real_nack, real_read, in_flight, nacks = _group.Group.nack, _group.Group.read, [], []

        async def nack(group, *args):
            nacks.append(args)
            await real_nack(group, *args)
            if len(nacks) == 1:
                raise redis.ConnectionError("lost")

        async def read(group, count):
            jobs = await real_read(group, count)
            if jobs and jobs[0].attempt == 2:
                await asyncio.sleep(0.5)  # the retry is due meanwhile
            return jobs

        async def handle(job):
            group = _group.pairs(_group.pairs(db.execute_command("XQ.INFO", "renack"))[b"groups"][0])
            in_flight.append(group[b"in-flight"])
            if job.attempt == 1:
                raise millrace.RetryAfter(0)
            worker.stop()

        millrace.Queue("renack", url=url).add({"n": 1})
        worker = millrace.Worker("renack", handle, url=url, concurrency=2)
        with mock.patch.multiple(_group.Group, nack=nack, read=read), self.assertLogs("millrace"):
            worker.run()
        self.assertEqual(in_flight, [1, 1])


class ShutdownTest(unittest.TestCase):
    def test_second_signal_cancels_the_handlers_and_releases_their_jobs(self):
        async def handle(job):
            signal.raise_signal(signal.SIGTERM)
            await asyncio.sleep(0)
            was_cancelled.append(job.cancelled.is_set())
            signal.raise_signal(signal.SIGTERM)
            await asyncio.sleep(30)

        was_cancelled = []
        id = millrace.Queue("twice", url=url).add({"n": 1})
        millrace.Worker("twice", handle, url=url, drain=3600, max_attempts=1).run()
        self.assertEqual(was_cancelled, [False])
        self.assertEqual(db.xreadgroup("workers", "next", {"twice": ">"})[0][1][0][0], id.encode())


class WorkerTest(unittest.IsolatedAsyncioTestCase):
    def test_invalid_options_are_rejected_at_once(self):
        for option, value in [
            ("name", ""),
            ("group", ""),
            ("concurrency", True),
            ("ack_wait", "30s"),
            ("max_attempts", 0),
            ("dead_letter", ""),
            ("backoff", (1, -1)),
            ("order_by", ""),
            ("batch", 1.5),
            ("exclusive", "no"),
            ("timeout", 0),
            ("timeout", -1),
            ("history", True),
            ("rate", 5),
            ("per_shard", "no"),
            ("retention", {"max_len": 1}),
            ("telemetry", "yes"),
            ("sentinel", [("127.0.0.1", port)]),
        ]:
            with self.subTest(option), self.assertRaisesRegex(ValueError, f"{option}.* must be"):
                millrace.Worker(**{"name": "invalid", "handler": print, "url": url, option: value})
        with self.assertRaisesRegex(ValueError, "ssl_ca_certs must be a readable file"):
            millrace.Queue("invalid", url=f"rediss://127.0.0.1:{tls_port}?ssl_ca_certs={certificate}.missing")
        with self.assertRaisesRegex(ValueError, "host, port"):
            millrace.Sentinel(["127.0.0.1:1"])

    async def test_tls_rejection_is_not_retried(self):
        untrusted = f"rediss://127.0.0.1:{tls_port}"
        anonymous = f"{untrusted}?ssl_ca_certs={certificate}"
        for rejected in untrusted, anonymous, f"{untrusted}?ssl_ca_certs={key}":
            with self.subTest(rejected):
                with self.assertRaisesRegex(redis.RedisError, "TLS failed"):
                    await asyncio.wait_for(millrace.Worker("tls", print, url=rejected).serve(), 30)
                with self.assertRaisesRegex((redis.RedisError, millrace.UnknownOutcomeError), "TLS failed"):
                    millrace.Queue("tls", url=rejected).add({"n": 1})
        millrace.Queue("tls", url=f"{anonymous}&ssl_certfile={certificate}&ssl_keyfile={key}").add({"n": 1})
        self.assertEqual(db.xlen("tls"), 1)

    async def test_unknown_sentinel_name_ends_the_worker(self):
        async def answer(reader, writer):
            while request := await reader.read(65536):
                writer.write(b"*-1\r\n" if b"SENTINEL" in request else b"+OK\r\n" * request.count(b"SETINFO"))
            writer.close()

        async with await asyncio.start_server(answer, "127.0.0.1", 0) as server:
            sentinel = millrace.Sentinel([server.sockets[0].getsockname()], "typo")
            with self.assertRaisesRegex(redis.RedisError, "sentinel-name"):
                await asyncio.wait_for(millrace.Worker("jobs", print, url=url, sentinel=sentinel).serve(), 30)

    async def test_cancellation_is_never_lost_during_a_command(self):
        queue = millrace.AsyncQueue("cancelled", url=url)
        for connected in False, True:
            for steps in range(40):
                await (queue.add({"n": 1}) if connected else queue.close())
                adding = asyncio.create_task(queue.add({"n": 1}))
                for _ in range(steps):
                    await asyncio.sleep(0)
                was_running = adding.cancel()
                await asyncio.wait([adding])
                self.assertEqual(adding.cancelled(), was_running, f"{connected=} {steps=}")
        await queue.close()

    async def test_denied_heartbeat_ends_the_worker(self):
        db.execute_command("ACL", "SETUSER", "mute", "on", ">secret", "~*", "+@all", "-xq.touch")
        db.xadd("mute", {"n": 1})
        login = f"redis://mute:secret@127.0.0.1:{port}"
        worker = millrace.Worker("mute", lambda _: asyncio.Event().wait(), url=login, ack_wait=0.2, drain=0)
        with self.assertLogs("millrace"), self.assertRaises(redis.exceptions.NoPermissionError):
            await asyncio.wait_for(worker.serve(), 30)

    async def test_values_arrive_through_a_lambda_that_returns_a_coroutine(self):
        millrace.Queue("odd", url=url).add({"raw": b"\xff\x00", "nested": {"a": [True, None]}, "text": "é"})
        received = asyncio.Queue()
        worker = millrace.Worker("odd", lambda job: received.put(job.fields), url=url)
        serving = asyncio.create_task(worker.serve())
        fields = await received.get()
        await worker.close()
        await serving
        self.assertEqual(fields.pop("raw").encode(errors="surrogateescape"), b"\xff\x00")
        self.assertEqual(fields, {"nested": '{"a":[true,null]}', "text": "é"})
        self.assertEqual(db.xpending("odd", "workers")["pending"], 0)
        self.assertEqual(db.xinfo_consumers("odd", "workers"), [])

    async def test_exit_in_a_handler_fails_the_job_into_the_operators_dead_letter_queue(self):
        def handle(job):
            worker.stop()
            raise SystemExit("\udcff" + "long " * 1000)

        millrace.Queue("exit", url=url).add({"n": 1})
        db.xgroup_create("exit", "workers", "0")
        db.execute_command("XQ.SET", "exit", "GROUP", "workers", "ACKWAIT", 60000, "DEADLETTER", 9, "{exit}.operator")
        worker = millrace.Worker("exit", handle, url=url, max_attempts=1)
        with self.assertLogs("millrace"):
            await worker.serve()
        self.assertIn(b"SystemExit: ?long", db.xrange("{exit}.operator")[0][1][b"dead-error"])

    async def test_heartbeat_follows_an_ack_wait_that_is_learned_during_its_pause(self):
        async def sleep(seconds):
            clock.monotonic.return_value += seconds
            group.ack_wait = 0.4

        async def touch(ids):
            raise StopAsyncIteration

        group = mock.Mock(ack_wait=0.0, touch=touch)
        leases = _leases.Leases(group, mock.Mock(), mock.Mock())
        with mock.patch.object(_leases, "time") as clock, mock.patch.object(_leases, "asyncio", mock.Mock(sleep=sleep)):
            clock.monotonic.return_value = 0.0
            leases.hold(millrace.Job("1-0", {}, 1))
            with self.assertRaises(StopAsyncIteration):
                await leases._renew()
        self.assertLess(clock.monotonic.return_value, group.ack_wait)

    async def test_plain_group_in_use_is_not_converted(self):
        db.xadd("plain", {"n": 1})
        db.xgroup_create("plain", "workers", "0")
        db.xreadgroup("workers", "other", {"plain": ">"})
        with self.assertRaisesRegex(ValueError, "pass ack_wait"):
            await millrace.Worker("plain", print, url=url).serve()

    async def test_wrong_password_ends_the_worker(self):
        with self.assertRaises(redis.RedisError):
            await millrace.Worker("jobs", print, url=f"redis://nobody:wrong@127.0.0.1:{port}").serve()
