"""RESP2, without I/O."""

from collections.abc import Sequence
from typing import Any

import redis

Command = Sequence[str | bytes | int]

_BULK, _INTEGER, _ARRAY, _SIMPLE, _ERROR = b"$:*+-"
_library: Any = redis.connection
_parse_error = _library.DefaultParser(socket_read_size=1).parse_error


def pack(commands: Sequence[Command]) -> bytes:
    parts = []
    for command in commands:
        parts.append(b"*%d\r\n" % len(command))
        for word in command:
            if isinstance(word, str):
                word = word.encode(errors="surrogateescape")
            elif isinstance(word, int):
                word = b"%d" % word
            parts.append(b"$%d\r\n%b\r\n" % (len(word), word))
    return b"".join(parts)


def pairs(words: list[Any]) -> dict[Any, Any]:
    return dict(zip(words[::2], words[1::2], strict=True))


def checked(reply: Any) -> Any:
    """Raises an error reply, and returns any other."""
    if isinstance(reply, redis.RedisError):
        raise reply
    return reply


class Parser:
    """Collects replies. An error reply is an exception of redis-py, which is not raised."""

    def __init__(self) -> None:
        self.replies: list[Any] = []
        self._buffer = bytearray()
        self._arrays: list[tuple[list[Any], int]] = []  # the incomplete ones with their lengths, outermost first

    def feed(self, data: bytes) -> None:
        """Raises ValueError if the data is not RESP2."""
        buffer = self._buffer
        buffer += data
        start = 0
        while (end := buffer.find(b"\r\n", start)) >= 0:
            kind = buffer[start]
            line = buffer[start + 1 : end]
            end += 2
            if kind == _BULK and (length := int(line)) >= 0:
                if len(buffer) < end + length + 2:
                    break
                self._append(bytes(buffer[end : end + length]))
                end += length + 2
            elif kind == _ARRAY and (length := int(line)) > 0:
                self._arrays.append(([], length))
            else:
                self._append(_parse_line(kind, line))
            start = end
        del buffer[:start]

    def _append(self, value: object) -> None:
        while self._arrays:
            array, length = self._arrays[-1]
            array.append(value)
            if len(array) < length:
                return
            self._arrays.pop()
            value = array
        self.replies.append(value)


def _parse_line(kind: int, line: bytearray) -> object:
    if kind == _INTEGER:
        return int(line)
    if kind == _SIMPLE:
        return bytes(line)
    if kind == _ERROR:
        return _parse_error(line.decode(errors="replace"))
    if kind in (_BULK, _ARRAY):
        return [] if line == b"0" else None
    raise ValueError(f"unexpected {bytes([kind, *line[:40]])!r}")
