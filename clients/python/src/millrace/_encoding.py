"""The encoding of fields, results and progress."""

import json
from collections.abc import Mapping

from ._checks import check

_JSON = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False)
_BINARY = (bytes, bytearray, memoryview)


def encode(value: object) -> bytes:
    """Keeps text and bytes as they are, and converts other values to JSON."""
    if isinstance(value, _BINARY):
        return bytes(value)
    if not isinstance(value, str):
        value = _JSON.encode(value)
    return value.encode(errors="surrogateescape")


def encode_fields(fields: Mapping[str, object]) -> list[bytes]:
    check(isinstance(fields, Mapping) and len(fields) > 0, "a job", "a mapping with at least one field", fields)
    words: list[bytes] = []
    for name, value in fields.items():
        try:
            words += encode(name), encode(value)
        except (TypeError, ValueError, RecursionError) as error:
            kind = TypeError if isinstance(error, TypeError) else ValueError
            raise kind(f"cannot store the field {name!r}: {error}") from error
    return words


def decode(value: bytes) -> str:
    return value.decode(errors="surrogateescape")
