"""What workers and typed adds read from XQ.INFO."""

from dataclasses import dataclass
from typing import Any

from ._encoding import decode
from ._resp import pairs
from ._settings import parse_settings

Stored = dict[bytes, list[bytes]]

_SORTS = (b"ORDERBY", b"PRIORITYBY", b"FAIRBY")  # a group can have one of them


@dataclass(frozen=True)
class GroupInfo:
    """A group and its stream. Those that do not exist have no settings."""

    exists: bool
    settings: Stored
    filter: frozenset[tuple[str, str]]
    """The field and the pattern of each FILTER."""
    used: bool
    """The group has delivered a job."""
    consumers: int
    owns_stream: bool
    """The stream has no entry that the group will not deliver, and the reply has no other group."""
    stream_settings: Stored
    is_topic: bool
    key_field: str
    """The field that can order keys: on a topic its KEY, which can be empty, and otherwise key."""

    def number(self, name: bytes) -> int:
        """Returns the first value of a setting of the group, or 0."""
        return int(self.settings.get(name, [0])[0])

    @property
    def sort(self) -> str:
        """The setting that sorts the jobs, such as ORDERBY key. It is empty if there is none."""
        return next((decode(b" ".join([name, *self.settings[name]])) for name in _SORTS if name in self.settings), "")

    def describe_topic_key(self) -> str:
        """Completes a sentence about a topic."""
        return f"has the KEY {self.key_field}" if self.key_field else "has no KEY"


def parse_group_info(reply: list[Any], name: str) -> GroupInfo:
    """An empty reply stands for a missing stream."""
    stream = pairs(reply)
    groups = [pairs(group) for group in stream.get(b"groups", [])]
    group = next((group for group in groups if decode(group[b"name"]) == name), {})
    settings = parse_settings(group.get(b"settings", []))
    is_topic = bool(stream.get(b"shards"))
    return GroupInfo(
        exists=bool(group),
        settings=dict(settings),
        filter=frozenset((decode(words[0]), decode(words[1])) for name, words in settings if name == b"FILTER"),
        used=bool(group.get(b"deliveries") or group.get(b"pending")),
        consumers=group.get(b"consumers", 0),
        owns_stream=len(groups) == 1 and group.get(b"lag") == stream[b"length"],
        stream_settings=dict(parse_settings(stream.get(b"settings", []))),
        is_topic=is_topic,
        key_field=decode(stream[b"key"]) if is_topic else "key",
    )
