"""What the errors of the server and of redis-py mean for a retry."""

import re
from collections.abc import Awaitable, Iterator
from typing import TypeVar

import redis

T = TypeVar("T")


class SettingsError(redis.RedisError):
    """No retry can connect to a supported server with this URL, or these TLS or Sentinel settings."""


class NotSent(redis.ConnectionError):
    """No connection could be made, so the command has not run."""


# redis-py removes these codes from the text. Which classes exist depends on its version.
_CODES = {
    "NoPermissionError": "NOPERM",
    "AuthenticationError": "WRONGPASS",
    "BusyLoadingError": "LOADING",
    "ClusterDownError": "CLUSTERDOWN",
    "TryAgainError": "TRYAGAIN",
    "MovedError": "MOVED",
    "OutOfMemoryError": "OOM",
    "ReadOnlyError": "READONLY",
}

# The errors about a name or a workflow are excluded, because they quote the program's own text.
_UNSUPPORTED = re.compile(
    r"^syntax error|^unknown command"
    r"|^(?!the name |(CANCELLED |NOWORKFLOW no )?workflow ')"
    r".*(requires Millrace|is not available yet|becomes available)"
)

# OpenSSL's reasons for a rejected certificate or handshake. Others, such as an early EOF, are outages.
_TLS_REJECTION = re.compile(r"\[(SSL|X509).*(CERTIFICATE|UNKNOWN_CA|HANDSHAKE_FAILURE|_VERSION|KEY_VALUES|PEM lib)")


def tls_rejection(error: BaseException | None) -> BaseException | None:
    """Returns the error or the cause that has OpenSSL's reason. Which one does depends on redis-py's version."""
    while error is not None and not _TLS_REJECTION.search(str(error)):
        error = (error.__cause__ or error.__context__) if isinstance(error, redis.ConnectionError) else None
    return error


def code(error: BaseException) -> str:
    """Returns the code of an error reply, such as NOGROUP."""
    first = str(error).partition(" ")[0] if isinstance(error, redis.ResponseError) else ""
    return _CODES.get(type(error).__name__, first)


def with_code(error: BaseException) -> str:
    """Returns the text of an error reply, including a code that redis-py has removed."""
    return str(error) if str(error).startswith(code(error)) else f"{code(error)} {error}"


def name_key(error: BaseException, key: str) -> None:
    """Adds the key to a WRONGTYPE reply, which lacks it."""
    if code(error) == "WRONGTYPE" and str(error).endswith("kind of value"):
        error.args = (f"{error}: key {key!r} is not a stream; use another name",)


def is_transient(error: BaseException) -> bool:
    if isinstance(error, redis.ConnectionError | redis.TimeoutError):
        return code(error) != "WRONGPASS"
    return code(error) in {"UNCERTAIN", "CLUSTERDOWN", "TRYAGAIN", "READONLY"}


def interrupts_wait(error: BaseException) -> bool:
    """The wait can continue afterwards."""
    return is_transient(error) or code(error) == "UNBLOCKED"


def may_have_run(error: BaseException) -> bool:
    return is_transient(error) and not isinstance(error, NotSent) and code(error) in {"", "UNCERTAIN"}


def is_missing(error: BaseException) -> bool:
    """The stream or the group does not exist."""
    return code(error) == "NOGROUP" or str(error) == "no such key"


def is_unsupported(error: BaseException) -> bool:
    """The server, or the feature level of its cluster, lacks a command or an option."""
    return isinstance(error, redis.ResponseError) and _UNSUPPORTED.search(str(error)) is not None


def needs_upgrade(version: str, level: int) -> str:
    """Returns the advice for a feature that the server lacks."""
    advice = "upgrade the server, and run millrace cluster upgrade"
    return f"needs Millrace {version} or later, at feature level {level}: {advice}"


async def ignoring_rejection(call: Awaitable[T]) -> T | None:
    """Returns None after an error reply that a retry would get again, such as NOPERM."""
    try:
        return await call
    except redis.ResponseError as error:
        if is_transient(error):
            raise
        return None


def backoff() -> Iterator[float]:
    pause = 0.02
    while True:
        yield pause
        pause = min(pause * 2, 1.0)
