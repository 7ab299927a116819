"""The errors by which a handler controls the retry of its job."""

from typing import Any

from ._checks import MAX_DELAY_MS, Duration, milliseconds


class PicklableError(Exception):
    """Crosses process boundaries, whatever arguments the constructor of a subclass has."""

    def __reduce__(self) -> tuple[Any, ...]:
        return _restore, (type(self), self.args), self.__dict__


def _restore(kind: type[Exception], args: tuple[object, ...]) -> Exception:
    return kind.__new__(kind, *args)


class PermanentError(PicklableError):
    """Fails a job without a retry. It becomes a dead letter, or is parked."""


class WorkflowCancelledError(PermanentError):
    """No step can be added, because the workflow was cancelled. A handler that raises it is not retried."""


class RetryAfter(PicklableError):
    """Fails an attempt, and retries the job after a delay instead of the group's backoff."""

    def __init__(self, delay: Duration, message: str = "the handler asked for a later retry") -> None:
        super().__init__(message)
        self.delay_ms = min(milliseconds("delay", delay), MAX_DELAY_MS)
