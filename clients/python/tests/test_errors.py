"""The package's reaction to each code in the reference page."""

import re
import unittest
from pathlib import Path

import redis

from millrace._errors import is_transient, is_unsupported, may_have_run
from millrace._results import is_outage

PAGE = Path(__file__).resolve().parents[3] / "docs/reference/errors.md"
ROW = re.compile(r"^\| `(.+)`.* \| (\w+) \| (\w+) \| (\w+) \| Millrace \|$", re.MULTILINE)

# redis-py reports it as a lost connection, so the package has to assume that the command has run.
MAX_CLIENTS = "ERR max number of clients"
# Only commands that add entries get the first, and only the API sends the second.
NOT_SENT_TO_WORKERS = {"FULL", "RATE"}


class ErrorCodes(unittest.TestCase):
    def test_codes_are_handled_as_the_table_says(self):
        rows = ROW.findall(PAGE.read_text(encoding="utf-8"))
        self.assertGreater(len(rows), 10)
        parser = redis.connection.DefaultParser(socket_read_size=1)
        for code, may_run, retry, reconnect in rows:
            with self.subTest(code):
                error = parser.parse_error("MOVED 1 host:1" if code == "MOVED" else f"{code} reached")
                self.assertEqual(may_have_run(error), may_run == "yes" or code == MAX_CLIENTS)
                self.assertEqual(is_transient(error), reconnect == "yes")
                self.assertEqual(is_outage(error), retry in {"soon", "later"} and code not in NOT_SENT_TO_WORKERS)

    def test_replies_of_older_servers_are_recognized(self):
        for text, want in {
            "syntax error": True,
            "XQ.SCHEDULE DEDUP requires Millrace 0.9.0 on all nodes, but n1:1 runs 0.8.0": True,
            "XQ.SCHEDULE DEDUP is not available yet: the cluster has just been upgraded, try again shortly": True,
            "XQ.SCHEDULE DEDUP becomes available within an hour; to enable it now, run millrace cluster upgrade": True,
            "no such key": False,
        }.items():
            self.assertEqual(is_unsupported(redis.ResponseError(text)), want, text)
