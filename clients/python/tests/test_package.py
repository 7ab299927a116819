"""Cases that the shared scenarios cannot express. The variable MILLRACE names the server's binary."""

import asyncio
import contextlib
import os
import socket
import subprocess
import tempfile
import threading
import time
import unittest
from unittest import mock

import redis

import millrace
from millrace import _leases


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def setUpModule():
    global port, url, db
    port = free_port()
    url = f"redis://127.0.0.1:{port}"
    directory = tempfile.TemporaryDirectory()
    unittest.addModuleCleanup(directory.cleanup)
    addresses = ["--addr", f"127.0.0.1:{port}", "--http-addr", f"127.0.0.1:{free_port()}"]
    command = [os.environ["MILLRACE"], "serve", "--dir", directory.name, *addresses]
    server = subprocess.Popen(command, stderr=subprocess.DEVNULL)
    unittest.addModuleCleanup(server.wait)
    unittest.addModuleCleanup(server.kill)
    db = redis.Redis.from_url(url)
    wait_for(lambda: db.xlen("none") == 0)


def wait_for(condition):
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(redis.ConnectionError):
            if condition():
                return
        time.sleep(0.01)
    raise TimeoutError("the condition never held")


@contextlib.contextmanager
def proxy_that_drops_a_reply(before_drop=lambda: None):
    """Yields a URL. The reply to the first write is dropped, with its connection."""
    dropped = threading.Event()

    def relay(client):
        with client, socket.create_connection(("127.0.0.1", port)) as server:
            while request := client.recv(65536):
                server.sendall(request)
                reply = server.recv(65536)
                if (b"XADD" in request or b"XQ.SCHEDULE" in request) and not dropped.is_set():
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
        millrace.Queue("later", url=url).cancel(name)
        self.assertEqual(db.execute_command("XQ.SCHEDULED", "later", "-", "+"), [])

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
            ({"n": float("nan")}, {}),
            ({"n": 1}, {"id": ""}),
            ({"n": 1}, {"id": 7}),
            ({"n": 1}, {"delay": -1}),
            ({"n": 1}, {"delay": "5"}),
            ({"n": 1}, {"cron": "@daily"}),
            ({"n": 1}, {"cron": "@daily", "id": "a", "delay": 1}),
            ({"n": 1}, {"time_zone": "UTC"}),
        ]:
            with self.subTest(fields=fields, options=options), self.assertRaises(ValueError):
                queue.add(fields, **options)
        self.assertEqual(db.exists("bad"), 0)


class WorkerTest(unittest.IsolatedAsyncioTestCase):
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
        leases = _leases.Leases(group, mock.Mock())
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
