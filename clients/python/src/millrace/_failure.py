"""Turns the exception of a handler into text, so that its frames can be freed."""

import contextlib
import logging
import re
import sys
import traceback
from dataclasses import dataclass

from ._handler_errors import RetryAfter
from ._job import Job
from ._policy import AttemptsUsedUp, ForeignJob, Policy

MAX_TEXT_BYTES = 4096
MAX_SUMMARY_BYTES = 1000
MAX_CAUSES = 16
MAX_CAUSES_BYTES = 2000
MAX_FRAMES = 40

_MESSAGE = re.compile(r"[\w.<>]+(: |$)")
_PRIVATE_MODULE = re.compile(r"^millrace\._\w+\.")

log = logging.getLogger("millrace")


class HandlerTimeout(Exception):
    """Its cause is what the cancelled handler has raised."""


@dataclass(frozen=True)
class Failure:
    """The arguments of XQ.NACK."""

    mode: str
    delay_ms: int | None
    text: str
    keeps_error: bool
    """No handler has run, so the error of the previous attempt is a better text."""


def failure_of(error: BaseException, job: Job, policy: Policy, group_limit: int) -> Failure:
    mode, delay_ms = policy.nack(error, job.attempt, group_limit)
    text = str(error) if policy.max_attempts == 0 else describe(error)
    return Failure(mode, delay_ms, text, isinstance(error, AttemptsUsedUp))


def log_failure(job: Job, policy: Policy, error: BaseException) -> None:
    if isinstance(error, ForeignJob):
        log.warning("job %s is returned to the queue: %s", job.id, error)
    elif not isinstance(error, RetryAfter):
        with contextlib.suppress(Exception):  # from a hook of the error, such as __getattr__
            details = (type(error), error, error.__traceback__)
            log.warning("%s failed in attempt %d", policy.describe(job), job.attempt, exc_info=details)


def drop_frames(error: BaseException) -> None:
    """A handler that keeps its error in a variable forms a cycle, which would wait for the garbage collector."""
    for link in _chain(error):
        link.with_traceback(None)


def summarize(error: BaseException) -> str:
    if isinstance(error, HandlerTimeout):
        return str(error)
    try:
        text = "".join(traceback.format_exception_only(error)).strip()
    except Exception:
        return type(error).__name__
    if type(error).__name__.endswith("RemoteTraceback"):  # a process pool sends the causes as one text, with stacks
        text = "\n".join(line for line in text.splitlines() if _MESSAGE.match(line))
    return _head(_PRIVATE_MODULE.sub("", text), MAX_SUMMARY_BYTES)


def describe(error: BaseException) -> str:
    """Returns the message, the causes, and then the innermost frames of each that fit.

    The server keeps only the start of the errors of earlier attempts.
    """
    causes = _chain(error)[1:]
    del causes[MAX_CAUSES // 2 : -MAX_CAUSES // 2]
    text = summarize(error)
    for cause in causes:
        text += _head(f"\nCaused by: {summarize(cause)}", MAX_CAUSES_BYTES // len(causes))

    share = (MAX_TEXT_BYTES - len(text.encode())) // (len(causes) + 1)
    text += _stack(error, share)
    for number, cause in enumerate(causes, 1):
        heading = f"\nStack of cause {number}:"
        if frames := _stack(cause, share - len(heading)):
            text += heading + frames
    return text


def _chain(error: BaseException) -> list[BaseException]:
    found: dict[int, BaseException] = {}
    rest: list[BaseException | None] = [error]
    while rest:
        link = rest.pop()
        if link is None or id(link) in found:
            continue
        found[id(link)] = link
        rest.append(link.__cause__ if link.__suppress_context__ else link.__context__)
        if sys.version_info >= (3, 11) and isinstance(link, BaseExceptionGroup):  # noqa: F821
            rest += reversed(link.exceptions)
    return list(found.values())


def _head(text: str, size: int) -> str:
    return text[:size].encode(errors="replace")[:size].decode(errors="ignore")


def _stack(error: BaseException, size: int) -> str:
    text = b""
    for frame, line in reversed(list(traceback.walk_tb(error.__traceback__))[-MAX_FRAMES:]):
        place = f'\n  File "{frame.f_code.co_filename}", line {line}, in {frame.f_code.co_name}'
        longer = place.encode(errors="replace") + text
        if len(longer) > size:
            break
        text = longer
    return text.decode()
