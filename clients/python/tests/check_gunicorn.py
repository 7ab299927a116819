"""Runs apart from the other tests, because it needs gunicorn."""

import concurrent.futures
import contextlib
import http.client
import os
import socket
import subprocess
import sys
import unittest
from pathlib import Path

from fixtures import db, url, wait_for

import millrace


class GunicornTest(unittest.TestCase):
    def get(self, path):
        with contextlib.closing(http.client.HTTPConnection(*self.address, timeout=120)) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    def start(self):
        env = os.environ | {"QUEUE_URL": url, "PYTHONPATH": os.pathsep.join(map(os.path.abspath, sys.path))}
        options = "--preload --workers 3 --threads 4 --no-control-socket --config python:preloaded preloaded:app"
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.address = listener.getsockname()
            command = [sys.executable, "-Bm", "gunicorn", "--bind", f"fd://{listener.fileno()}", *options.split()]
            return subprocess.Popen(command, cwd=Path(__file__).parent, env=env, pass_fds=[listener.fileno()])

    def test_preloaded_queues_and_worker_serve_every_process(self):
        paths = [f"/{n}" for n in range(60)]
        with self.start() as gunicorn, concurrent.futures.ThreadPoolExecutor(12) as threads:
            try:
                self.assertEqual(list(threads.map(self.get, paths)), paths)
                wait_for(lambda: len(db.xinfo_consumers("jobs", "workers")) == 3)
            finally:
                gunicorn.terminate()
        self.assertEqual(millrace.Queue("jobs", url=url).counts(), millrace.Counts(done=2 + 2 * len(paths)))
        self.assertEqual(db.xinfo_consumers("jobs", "workers"), [])
