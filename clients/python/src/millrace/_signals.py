"""Handlers for SIGTERM and SIGINT that a forked child does not inherit."""

import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator
from typing import Any

_SIGNALS = (signal.SIGTERM, signal.SIGINT)

_replaced: dict[int, Any] = {}
_forking = threading.local()


@contextlib.contextmanager
def on_shutdown_signals(callback: Callable[[], None]) -> Iterator[None]:
    """Has no effect outside the main thread."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    for number in _SIGNALS:
        _replaced[number] = signal.signal(number, lambda *_: callback()) or signal.SIG_DFL
    try:
        yield
    finally:
        _restore_handlers()


def _restore_handlers() -> None:
    while _replaced:
        signal.signal(*_replaced.popitem())


def _block() -> None:
    """Otherwise a child would lose a signal that arrives before its handlers are restored."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS) if _replaced else None


def _unblock() -> None:
    if (mask := vars(_forking).pop("mask", None)) is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _reset_child() -> None:
    _restore_handlers()
    _unblock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_block, after_in_parent=_unblock, after_in_child=_reset_child)
