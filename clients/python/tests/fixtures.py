"""One server for all tests, a proxy, and a base class. The variable MILLRACE names the server's binary."""

import asyncio
import atexit
import contextlib
import logging
import os
import re
import socket
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
import unittest
from pathlib import Path
from unittest import mock

import redis

import millrace


def wait_for(condition):
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(redis.ConnectionError):
            if condition():
                return
        time.sleep(0.01)
    raise TimeoutError("the condition never held")


async def until(condition):
    await asyncio.to_thread(wait_for, condition)


def start_server():
    """Returns the ports without and with TLS. The server picks them, or another program could take one first."""
    request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*request.split(), "-out", certificate, "-keyout", key], check=True, capture_output=True)
    tls = ["--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file", certificate]
    addresses = ["--addr", "127.0.0.1:0", "--http-addr", "", "--tls-addr", "127.0.0.1:0"]
    command = [os.environ["MILLRACE"], "serve", "--dir", f"{directory.name}/data", *addresses, *tls]
    log = Path(directory.name, "log")
    with log.open("wb") as output:
        server = subprocess.Popen(command, stderr=output)
    atexit.register(server.wait)
    atexit.register(server.kill)

    def port_of(message):
        found = re.search(rf'"msg":"{message}","addr":"[0-9.]+:(\d+)"', log.read_text())
        return found and int(found[1])

    wait_for(lambda: port_of("ready"))
    return port_of("ready"), port_of("also accepting TLS connections")


directory = tempfile.TemporaryDirectory()
atexit.register(directory.cleanup)
certificate, key = f"{directory.name}/cert.pem", f"{directory.name}/key.pem"
port, tls_port = start_server()
url = f"redis://127.0.0.1:{port}"
db = redis.Redis.from_url(url)


class Proxy:
    """Passes each chunk through on_request or on_reply. They return what to send, or None to disconnect."""

    def __init__(self, on_request=bytes, on_reply=bytes):
        self._filters = on_request, on_reply
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"redis://127.0.0.1:{self._listener.getsockname()[1]}"
        self.clients = []
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        hang_up(self._listener, *self.clients)
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                self.clients.append(self._listener.accept()[0])
                threading.Thread(target=self._serve, args=(self.clients[-1],), daemon=True).start()

    def _serve(self, client):
        with client, socket.create_connection(("127.0.0.1", port)) as server:
            replies = threading.Thread(target=self._relay, args=(server, client, self._filters[1]), daemon=True)
            replies.start()
            self._relay(client, server, self._filters[0])
            replies.join()

    def _relay(self, source, target, change):
        with contextlib.suppress(OSError):
            while (chunk := source.recv(65536)) and (chunk := change(chunk)) is not None:
                target.sendall(chunk)
        hang_up(source, target)


def hang_up(*sockets):
    for open_socket in sockets:
        with contextlib.suppress(OSError):
            open_socket.shutdown(socket.SHUT_RDWR)


class Case(unittest.IsolatedAsyncioTestCase):
    """Each test has a queue of its own. The package's log is collected in self.log."""

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.name = self.id()
        self.queue = self.open()
        self.patch("_group.BLOCK_MS", 50)  # for a quick shutdown
        self.log = []
        handler = logging.Handler()
        handler.emit = lambda record: self.log.append(handler.format(record))
        logging.getLogger("millrace").addHandler(handler)
        self.addCleanup(logging.getLogger("millrace").removeHandler, handler)

    def open(self, name=None, **options):
        queue = millrace.AsyncQueue(name or self.name, **{"url": url} | options)
        self.addAsyncCleanup(queue.close)
        return queue

    def work(self, handler, name=None, **options):
        return self.serve(millrace.Worker(name or self.name, handler, **{"url": url} | options))

    async def work_typed(self, *handlers, name=None, **options):
        """Starts a worker of typed jobs, and waits until its group is set up."""
        ready = asyncio.Event()
        worker = millrace.TypedWorker(name or self.name, handlers, on_ready=ready.set, **{"url": url} | options)
        self.serve(worker)
        await asyncio.wait_for(ready.wait(), 60)
        return worker

    def serve(self, worker):
        self.addAsyncCleanup(asyncio.wait_for, asyncio.create_task(worker.serve()), 60)
        self.addCleanup(worker.stop, 0)
        return worker

    def proxy(self, **filters):
        proxy = Proxy(**filters)
        self.addCleanup(proxy.close)
        return proxy

    def patch(self, target, value):
        patcher = mock.patch(f"millrace.{target}", value)
        patcher.start()
        self.addCleanup(patcher.stop)

    def login(self, rules):
        db.execute_command("ACL", "SETUSER", self.name, "on", ">secret", "~*", *rules.split())
        return f"redis://{self.name}:secret@127.0.0.1:{port}"

    async def result(self, id):
        return await self.queue.result(id, timeout=60)

    async def dead_errors(self, count):
        dead = f"{{{self.name}}}.dead"
        await until(lambda: db.xlen(dead) == count)
        return [fields[b"dead-error"].decode() for _, fields in db.xrange(dead)]

    def run_program(self, source):
        """Returns the words that a program prints. It has the variables name and url."""
        prelude = f"import asyncio, multiprocessing, os, signal, time, millrace\nname, url = {self.name!r}, {url!r}\n"
        ended = subprocess.run(
            [sys.executable, "-Buc", prelude + textwrap.dedent(source)], capture_output=True, text=True, timeout=120
        )
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return ended.stdout.split()
