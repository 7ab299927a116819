"""The job that the current code runs for. Its successor may have the same ID."""

import os
from contextvars import ContextVar

from ._status import is_entry_id

running: ContextVar[str | None] = ContextVar("running", default=None)
"""Holds the entry ID during a call of a handler."""


def running_job(stream: str) -> str | None:
    """Returns the entry ID of the handler's job, or of the job that millrace consume has started this program for."""
    id = running.get()
    if id is None and os.environ.get("JOB_STREAM") == stream:
        id = os.environ.get("JOB_ID")
    return id if id is not None and is_entry_id(id) else None
