"""Slow, lost and shared connections."""

import asyncio
import concurrent.futures
import math
import re
import socket
import threading
from unittest import mock

import redis
from fixtures import Case, certificate, db, hang_up, key, tls_port, until, url

import millrace

TLS = f"{tls_port}?ssl_ca_certs={certificate}&ssl_certfile={certificate}&ssl_keyfile={key}"
ENTRY_ID = re.compile(rb"\$\d+\r\n\d+-")


class ConnectionTest(Case):
    async def test_cluster_url_of_the_go_library_is_explained(self):
        for option in "addr=127.0.0.1:1", "master_name=mymaster":
            with self.assertRaisesRegex(ValueError, "for a cluster, pass sentinel"):
                self.open(url=f"{url}?{option}")

    async def test_certificate_of_another_host_is_rejected_unless_the_program_opts_out(self):
        other = f"rediss://localhost:{TLS}"
        with self.assertRaisesRegex(redis.RedisError, "TLS failed"):
            await self.open(url=other).add({"n": 1})
        with self.assertRaisesRegex(redis.RedisError, "TLS failed"):
            millrace.Queue(self.name, url=other).add({"n": 1})
        for option in "ssl_check_hostname=false", "ssl_cert_reqs=none":
            await self.open(url=f"{other}&{option}").add({"n": 1})
        self.assertEqual(db.xlen(self.name), 2)

    async def test_user_without_a_password_logs_in_unless_it_has_a_certificate(self) -> None:
        db.execute_command("ACL", "SETUSER", "open", "on", "nopass", "~open", "+@all")
        db.execute_command("ACL", "SETUSER", "test", "on", "~test", "+@all")  # the certificate's name
        db.execute_command("CONFIG", "SET", "tls-auth-clients", "optional", "tls-auth-clients-user", "CN")
        self.addCleanup(db.execute_command, "CONFIG", "SET", "tls-auth-clients", "yes", "tls-auth-clients-user", "off")
        for own, address in [
            ("open", url.replace("//", "//open@")),
            ("open", f"rediss://open@127.0.0.1:{tls_port}?ssl_ca_certs={certificate}"),
            ("test", f"rediss://test@127.0.0.1:{TLS}"),
            ("open", f"rediss://open:any@127.0.0.1:{TLS}"),
        ]:
            with self.subTest(address):
                millrace.Queue(own, url=address).add({"n": 1})
                with self.assertRaisesRegex(redis.RedisError, "permissions"):
                    await self.open(url=address).add({"n": 1})

    async def test_large_job_crosses_tls(self):
        secure = f"rediss://127.0.0.1:{TLS}"
        text = "0123456\r\n" * 700_000
        self.work(lambda job: job.fields["text"] == text, url=secure, history=600)
        self.assertEqual(await self.result(await self.open(url=secure).add({"text": text})), "true")

    async def test_timeout_measures_silence(self):
        """On a simulated clock, one byte of the reply arrives each second."""

        async def wait(*_):
            clock.monotonic.return_value += 1
            theirs.send(bytes(reply[:1]))
            del reply[:1]

        reply = bytearray(b"*5\r\n*1\r\n$4\r\na\r\nb\r\n$-1\r\n*0\r\n:-7\r\n$0\r\n\r\n")
        ours, theirs = socket.socketpair()
        with ours, theirs, mock.patch("millrace._connection.time") as clock:
            clock.monotonic.return_value = 0
            connection = millrace._connection.Connection(mock.Mock(_sock=ours), max_silence=6)
            connection._wait = wait
            self.assertEqual(await connection.exchange([["PING"]], math.inf), [[[b"a\r\nb"], None, [], -7, b""]])
            with self.assertRaises(redis.TimeoutError):
                await connection.exchange([["PING"]], math.inf)

    async def test_deadline_includes_the_wait_for_a_connection(self):
        """32 adds hold all connections."""
        resume = threading.Event()
        proxy = self.proxy(on_reply=lambda chunk: chunk if not ENTRY_ID.match(chunk) or resume.wait() else None)
        queue = self.open(url=f"{proxy.url}?socket_timeout=600")
        holders = asyncio.gather(*(queue.add({"n": n}, timeout=600) for n in range(32)))
        await until(lambda: db.xlen(self.name) == 32)
        with self.assertRaisesRegex(redis.ConnectionError, "free connection"):
            await queue.add({"n": "late"}, timeout=0.01)
        resume.set()
        await holders
        self.assertEqual(db.xlen(self.name), 32)

    async def test_add_is_not_repeated_once_its_id_is_displaced(self):
        def lose_first_id(chunk):
            if not lost.is_set() and ENTRY_ID.match(chunk):
                lost.set()
                return b""
            return chunk

        lost = threading.Event()
        db.xadd(self.name, {"n": 0})
        db.execute_command("XCFGSET", self.name, "IDMP-MAXSIZE", 1)
        proxy = self.proxy(on_reply=lose_first_id)
        queue = self.open(url=f"{proxy.url}?socket_timeout=600")
        first = asyncio.create_task(queue.add({"n": 1}))
        await until(lost.is_set)
        await queue.add({"n": 2})
        hang_up(*proxy.clients)
        with self.assertRaises(millrace.UnknownOutcomeError):
            await first
        self.assertEqual(db.xlen(self.name), 3)

    def test_async_queue_serves_several_event_loops(self):
        output = self.run_program("""
            queue = millrace.AsyncQueue(name, url=url)
            async def add():
                return len(set(await asyncio.gather(*(queue.add({"n": n}) for n in range(40)))))
            print(asyncio.run(add()), asyncio.run(add()))
        """)
        self.assertEqual(output, ["40", "40"])

    async def test_cancel_works_after_the_server_has_closed_an_idle_connection(self):
        proxy = self.proxy()
        plain, queue = millrace.Queue(self.name, url=proxy.url), self.open(url=proxy.url)
        for _ in range(2):
            self.assertEqual([plain.cancel("none"), await queue.cancel("none")], [False, False])
            hang_up(*proxy.clients)

    async def test_node_without_a_quorum_is_left(self):
        rejections = [b"-CLUSTERDOWN no quorum\r\n", b"-LOADING wait\r\n", b"-READONLY standby\r\n"]
        proxy = self.proxy(on_reply=lambda chunk: rejections.pop() if rejections and chunk[:1] == b":" else chunk)
        self.assertFalse(await self.open(url=proxy.url).cancel("none"))
        self.assertGreaterEqual(len(proxy.clients), 4)

    async def test_outcome_is_unknown_if_the_cluster_is_down_after_a_lost_reply(self) -> None:
        def fail(reply: bytes) -> bytes | None:
            return faults.pop(0) if re.fullmatch(rb"\$\d+\r\n\d+-\d+\r\n", reply) else reply

        faults = [None, b"-CLUSTERDOWN no quorum\r\n", b"-OOM full\r\n"]
        with self.assertRaises(millrace.UnknownOutcomeError):
            await self.open(url=self.proxy(on_reply=fail).url).add({"n": 1})
        self.assertEqual((faults, db.xlen(self.name)), ([], 1))

    async def test_cancelled_add_leaves_no_reply_for_the_next(self):
        for steps in range(10):
            adding = asyncio.create_task(self.queue.add({"n": "cancelled"}))
            for _ in range(steps):
                await asyncio.sleep(0)
            adding.cancel()
            await asyncio.wait([adding])
            id = await self.queue.add({"n": steps})
            self.assertEqual(db.xrange(self.name, id, id)[0][1], {b"n": b"%d" % steps})

    async def test_connecting_does_not_need_the_executor_of_the_loop(self):
        loop = asyncio.get_running_loop()
        loop.set_default_executor(concurrent.futures.ThreadPoolExecutor(1))
        free = threading.Event()
        self.addCleanup(free.set)
        loop.run_in_executor(None, free.wait)
        await self.open(url=url.replace("127.0.0.1", "localhost")).add({"n": 1})

    async def test_loop_without_add_reader_works(self):
        with mock.patch.object(asyncio.get_running_loop(), "add_reader", side_effect=NotImplementedError):
            await self.queue.add({"n": 1})
