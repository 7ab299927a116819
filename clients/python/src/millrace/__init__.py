"""Queues and workers for the Millrace stream server."""

import pkgutil

from ._address import Sentinel
from ._bulk import AddManyError
from ._dependencies import Dependency
from ._handler_errors import PermanentError, RetryAfter, WorkflowCancelledError
from ._history import NoHistoryError
from ._job import Job
from ._job_type import JobType, TypedHandler
from ._queue import AsyncQueue, Queue
from ._sender import UnknownOutcomeError
from ._settings import Retention
from ._status import Counts, JobFailedError, JobStatus, JobUnknownError, ResultDroppedError
from ._typed import (
    TypedJob,
    add_typed_job,
    add_typed_job_async,
    encode_result,
    parse_typed_job,
    typed_result,
    typed_result_async,
)
from ._typed_worker import TypedWorker
from ._worker import Worker
from ._workflow import AsyncWorkflow, JobWorkflow, Workflow
from ._workflow_draft import Step
from ._workflow_status import StepCounts, StepStatus, UnknownWorkflowError, WorkflowStatus

__all__ = [
    "AddManyError",
    "AsyncQueue",
    "AsyncWorkflow",
    "Counts",
    "Dependency",
    "Job",
    "JobFailedError",
    "JobStatus",
    "JobType",
    "JobUnknownError",
    "JobWorkflow",
    "NoHistoryError",
    "PermanentError",
    "Queue",
    "ResultDroppedError",
    "Retention",
    "RetryAfter",
    "Sentinel",
    "Step",
    "StepCounts",
    "StepStatus",
    "TypedHandler",
    "TypedJob",
    "TypedWorker",
    "UnknownOutcomeError",
    "UnknownWorkflowError",
    "Worker",
    "Workflow",
    "WorkflowCancelledError",
    "WorkflowStatus",
    "add_typed_job",
    "add_typed_job_async",
    "encode_result",
    "parse_typed_job",
    "typed_result",
    "typed_result_async",
]

# The gRPC client that users generate is millrace.v1, in another directory on sys.path.
__path__ = pkgutil.extend_path(__path__, __name__)
