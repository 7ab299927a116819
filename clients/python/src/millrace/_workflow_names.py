"""The IDs of workflows and the names of their steps. Go and Node.js use the same."""

import hashlib
import re
from typing import NamedTuple

from ._checks import check_name


class Origin(NamedTuple):
    """Where a program's steps belong."""

    workflow: str
    prefix: str | None = None
    """Begins the name of each step. Default: the ID of the workflow."""


def check_workflow_id(id: str) -> str:
    """Rejects an ID whose steps would count as the additions of another workflow."""
    id = check_name("the ID of the workflow", id)
    if re.search(r"(?s)./~[0-9a-f]{16}\Z", id):
        raise ValueError(f"the ID of the workflow must not end with /~ and 16 hexadecimal digits: {id!r}")
    return id


def step_name(origin: Origin, type: str, number: int) -> str:
    prefix = origin.prefix or origin.workflow
    return "/".join([prefix, escape_type(type), str(number)])  # unlike format, this uses an enum's value


def escape_type(type: str) -> str:
    return type.replace("%", "%25").replace("/", "%2F")


def origin_of_additions(workflow: str, parent: bytes) -> Origin:
    """Returns the origin of the steps that the handler of a step adds. No other handler's steps have their names."""
    return Origin(workflow, f"{workflow}/~{hashlib.sha256(parent).hexdigest()[:16]}")


def qualified_id(stream: str, group: str, id: str) -> str:
    """Returns a workflow ID that stands for one job. Its entry ID alone can repeat in another stream."""
    return ":".join([*(name.replace("%", "%25").replace(":", "%3A") for name in (stream, group)), id])
