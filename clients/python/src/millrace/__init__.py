"""Queues and workers for the Millrace stream server."""

import pkgutil

from ._connection import Sentinel
from ._job import Job, PermanentError, RetryAfter
from ._queue import AsyncQueue, Queue, UnknownOutcomeError
from ._worker import Worker

__all__ = ["AsyncQueue", "Job", "PermanentError", "Queue", "RetryAfter", "Sentinel", "UnknownOutcomeError", "Worker"]

# The gRPC client that users generate is millrace.v1, in another directory on sys.path.
__path__ = pkgutil.extend_path(__path__, __name__)
