"""The jobs that this process runs. The successor of a job may have the same ID."""

import os
from contextvars import ContextVar
from dataclasses import dataclass

from ._status import is_entry_id


@dataclass(slots=True, eq=False)
class RunningJob:
    stream: str
    group: str
    id: str
    tenant: str | None


current: ContextVar[RunningJob | None] = ContextVar("current", default=None)
"""Holds the job during a call of its handler."""

running: set[RunningJob] = set()
"""The jobs of all handlers. Threads share it without a lock, so iterate over a copy."""

if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=running.clear)


def current_job() -> RunningJob | None:
    """Returns the handler's job, or the job that millrace consume has started this program for."""
    if job := current.get():
        return job
    stream, group, id = (os.environ.get(name, "") for name in ("JOB_STREAM", "JOB_GROUP", "JOB_ID"))
    return RunningJob(stream, group, id, None) if stream and is_entry_id(id) else None


def current_job_id(stream: str) -> str | None:
    """Returns the entry ID of the current job if it belongs to this stream. Another stream can have the same ID."""
    job = current_job()
    return job.id if job and job.stream == stream else None


def other_running_jobs(stream: str) -> list[RunningJob]:
    """Returns the jobs of a queue that the other handlers of this process run."""
    own = current.get()
    return [job for job in running.copy() if job.stream == stream and job is not own]
