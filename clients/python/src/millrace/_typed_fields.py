"""The fields of a new typed job."""

import re

from ._checks import check, check_name
from ._json import encode_json

MAX_PRIORITY = 255
TYPE = re.compile(r"[^\s\x00-\x1f\x7f-\x9f]+")


def check_type(type: str) -> str:
    is_type = isinstance(type, str) and TYPE.fullmatch(type) is not None
    check(is_type, "the type", "a non-empty string without whitespace or control characters", type)
    return type


def encode_job(
    type: str, data: object, key: str | None, unique: str | None, priority: int | None, tenant: str | None
) -> dict[str, str]:
    fields = {"type": check_type(type), "data": encode_json("the data", data)}
    if key is not None:
        fields["key"] = check_name("key", key)
    if unique is not None:
        fields["unique"] = " ".join([type, check_name("unique", unique)])  # unlike format, this uses an enum's value
    if priority is not None:
        if key is not None:
            raise ValueError("a job cannot have both key and priority: a queue is either ordered or prioritized")
        is_integer = isinstance(priority, int) and not isinstance(priority, bool)
        check(
            is_integer and 0 <= priority <= MAX_PRIORITY, "priority", f"an integer from 0 to {MAX_PRIORITY}", priority
        )
        fields["priority"] = str(int(priority))
    if tenant is not None:
        if key is not None or priority is not None:
            other = "priority" if key is None else "key"
            raise ValueError(f"a job cannot have both tenant and {other}: a fair queue has no other order")
        fields["tenant"] = check_name("tenant", tenant)
    return fields
