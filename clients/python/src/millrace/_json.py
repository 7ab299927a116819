"""The JSON of typed jobs, in the forms that Go and Node.js read."""

import base64
import json
from datetime import datetime
from typing import Any, NoReturn


def encode_json(what: str, value: object) -> str:
    """Raises TypeError or ValueError, whose text begins with what."""
    try:
        text = _ENCODER.encode(value)
        text.encode()  # rejects surrogates, which are not valid UTF-8
    except (TypeError, ValueError, RecursionError) as error:
        kind = TypeError if isinstance(error, TypeError) else ValueError
        raise kind(f"{what} must be a JSON value: {error}") from error
    return text


def decode_json(what: str, text: str) -> Any:
    try:
        return _DECODER.decode(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"{what} is not JSON: {error}") from error


def _as_string(value: object) -> str:
    if isinstance(value, bytes | bytearray | memoryview):
        return base64.b64encode(bytes(value)).decode()
    if not isinstance(value, datetime):
        raise TypeError(f"JSON has no form for the type {type(value).__name__}")
    offset = value.utcoffset()
    if offset is None or offset.total_seconds() % 60:
        raise ValueError(f"{value!r} needs a time zone whose offset is whole minutes")
    return value.isoformat()


def _reject_constant(name: str) -> NoReturn:
    raise ValueError(f"JSON has no {name}")


_ENCODER = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_as_string)
_DECODER = json.JSONDecoder(parse_constant=_reject_constant)
