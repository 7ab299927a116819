"""What a handler receives."""

import threading
from collections.abc import Callable
from dataclasses import dataclass, field

from ._checks import check
from ._encoding import encode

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

    def progress(self, value: object) -> None:
        """Reports progress of at most 1 KiB, encoded like a field. Returns at once; only the latest value is sent."""
        text = encode(value)
        check(len(text) <= MAX_PROGRESS_BYTES, "progress", f"at most {MAX_PROGRESS_BYTES} bytes", len(text))
        if self._on_progress is not None:
            self._on_progress(self, text)
