"""The input and output that the Python programs of the failover trials share."""

import os
import sys

SENTINELS = [(host, int(port)) for host, port in (addr.split(":") for addr in os.environ["SENTINELS"].split(","))]


def serve(write):
    """Calls write for each key on standard input, and prints the outcome."""
    for line in sys.stdin:
        try:
            write(line.strip())
            print("OK", flush=True)
        except Exception as error:
            print(repr(error), flush=True)


def finish(key):
    """Reports a finished job. It bypasses sys.stdout, which Celery redirects to its log."""
    os.write(1, f"DONE {key}\n".encode())
