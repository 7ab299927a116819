"""What a handler receives."""

import threading
from collections.abc import Callable
from dataclasses import dataclass, field

from ._checks import check
from ._encoding import encode
from ._workflow import JobWorkflow

MAX_PROGRESS_BYTES = 1024


@dataclass(eq=False)
class Job:
    """One delivery of a stream entry."""

    id: str
    fields: dict[str, str]
    """For the bytes of a binary value, use value.encode(errors="surrogateescape")."""
    attempt: int
    """1 for the first delivery."""
    cancelled: threading.Event = field(default_factory=threading.Event, repr=False)
    """Set when the handler should stop: the job was lost or aborted, or its timeout or the drain has expired."""
    _on_progress: Callable[["Job", bytes], None] | None = field(default=None, init=False, repr=False)
    _sort_conflict: str | None = field(default=None, init=False, repr=False)  # see Group.sort_conflict
    _refused: bool = field(default=False, init=False, repr=False)  # parse_typed_job has raised that conflict
    _workflow_of: Callable[["Job"], JobWorkflow] | None = field(default=None, init=False, repr=False)
    _workflow: JobWorkflow | None = field(default=None, init=False, repr=False)

    def progress(self, value: object) -> None:
        """Reports progress of at most 1 KiB, encoded like a field. Returns at once; only the latest value is sent."""
        text = encode(value)
        check(len(text) <= MAX_PROGRESS_BYTES, "progress", f"at most {MAX_PROGRESS_BYTES} bytes", len(text))
        if self._on_progress is not None:
            self._on_progress(self, text)

    def workflow(self) -> JobWorkflow:
        """Returns the workflow that this job continues: the one of which it is a step, or else one of its own.

        An async handler awaits the result. The steps go to the job's queue, and a retry that builds the same steps adds
        none twice. Every call in one attempt returns the same value. It needs feature level 10.
        """
        if self._workflow_of is None:
            raise RuntimeError(f"job {self.id} has no workflow, because no worker has delivered it")
        if self._workflow is None:
            workflow = self._workflow_of(self)
            self._workflow = self._workflow or workflow  # another thread may have been first
        return self._workflow
