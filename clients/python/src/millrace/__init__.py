"""Queues and workers for the Millrace stream server."""

from ._connection import Sentinel
from ._job import Job, PermanentError, RetryAfter
from ._queue import AsyncQueue, Queue, UnknownOutcomeError
from ._worker import Worker

__all__ = ["AsyncQueue", "Job", "PermanentError", "Queue", "RetryAfter", "Sentinel", "UnknownOutcomeError", "Worker"]
