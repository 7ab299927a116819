"""Turns the replies that list names and values into dataclasses."""

import dataclasses
from collections.abc import Callable
from typing import Any, TypeVar

from ._encoding import decode
from ._resp import pairs

Record = TypeVar("Record")


def parse_record(kind: type[Record], reply: list[Any], **converters: Callable[[Any], object]) -> Record:
    """A field is None if the reply lacks it. Bytes become text, unless the field has a converter."""
    found = {decode(name).replace("-", "_"): value for name, value in pairs(reply).items()}
    names = [field.name for field in dataclasses.fields(kind)]  # type: ignore[arg-type]
    return kind(**{name: converters.get(name, _text)(found.get(name)) for name in names})


def seconds(milliseconds: int | None) -> float | None:
    return None if milliseconds is None else milliseconds / 1000


def _text(value: object) -> object:
    return decode(value) if isinstance(value, bytes) else value
