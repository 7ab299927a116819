"""The settings that a worker of typed jobs gives its group. They are those of the Go package messaging/jobs."""

from typing import Literal

from ._encoding import decode
from ._group_info import GroupInfo
from ._resp import Command
from ._settings import DEFAULT_CONSUMER_IDLE

TYPED_GROUP = "workers"
DEFAULT_HISTORY = 86_400
MAX_DELIVERIES = 1_000_000  # the highest limit of DEADLETTER
MAX_TYPES = 1024  # the most that a read can name

_STREAM_LIMITS = {b"MAXLEN", b"MAXAGE", b"MAXBYTES", b"REFUSE", b"REFUSEBYTES", b"COMPACTBY"}

Order = Literal["key", "priority", "tenant"]
"""The option of typed jobs by which a queue sorts them."""


class TypedGroup:
    def __init__(self, stream: str, types: list[str], attempts: float, order: Order) -> None:
        """attempts is the most of any type."""
        self.read_option: Command = [] if len(types) > MAX_TYPES else ["TYPES", len(types), *types]
        """The option of XREADGROUP that asks for the worker's types."""
        self._stream = stream
        self._attempts = int(min(attempts, MAX_DELIVERIES))
        self._order = order

    def settings_for(self, info: GroupInfo) -> dict[str, object]:
        """Returns the options to send. Raises ValueError if the group sorts its jobs in another way."""

        def lacks(name: bytes) -> bool:
            return not info.used and name not in info.settings

        return self._sort_settings(info) | {
            "max_attempts": self._attempts if lacks(b"DEADLETTER") else self.raised_limit(info),
            "history": DEFAULT_HISTORY if lacks(b"HISTORY") else None,
            "consumer_idle": DEFAULT_CONSUMER_IDLE if lacks(b"CONSUMERIDLE") else None,
        }

    def raised_limit(self, info: GroupInfo) -> int | None:
        """Returns the worker's attempts if the group allows fewer."""
        return self._attempts if 0 < info.number(b"DEADLETTER") < self._attempts else None

    def deletes_finished(self, info: GroupInfo) -> bool:
        """The stream should delete finished jobs if nobody has configured the queue, or needs its entries."""
        is_new = not info.settings and not info.used
        return is_new and info.owns_stream and _STREAM_LIMITS.isdisjoint(info.stream_settings)

    def _sort_settings(self, info: GroupInfo) -> dict[str, object]:
        needs, settings = self._needed_sort(info)
        compact_by = info.stream_settings.get(b"COMPACTBY")
        if compact_by and needs and needs != f"ORDERBY {decode(compact_by[0])}":
            raise ValueError(
                f"{self._stream!r} is compacted by {decode(compact_by[0])}, and its queues are ordered by that field, "
                f"but this worker needs {needs}; use another stream"
            )

        if info.sort == needs:
            return {}
        if info.sort:
            raise self._other_sort(info, needs)
        return settings

    def _needed_sort(self, info: GroupInfo) -> tuple[str, dict[str, object]]:
        """Returns the sort as XQ.INFO reports it, and as options."""
        if self._order == "key":
            return info.key_field and f"ORDERBY {info.key_field}", {"order_by": info.key_field}
        if self._order == "priority":
            return "PRIORITYBY priority", {"priority_by": "priority"}
        if info.is_topic and info.key_field != "tenant":
            layout = info.describe_topic_key()
            raise ValueError(
                f"the topic {self._stream!r} {layout}, but a fair worker needs a topic with the KEY tenant"
            )
        return "FAIRBY tenant", {"fair_by": "tenant"}

    def _other_sort(self, info: GroupInfo, needs: str) -> ValueError:
        has = info.sort
        dependents = [name for name in ("BATCH", "KEYLIMIT", "KEYRATE") if name.encode() in info.settings]
        command = ["XQ.ALTER", self._stream, "GROUP", TYPED_GROUP, *needs.split(), "UNSET", has.split()[0], *dependents]
        if has == "FAIRBY tenant":
            advice = "the queue is fair, so set the option fair"
        elif has.startswith("FAIRBY"):
            advice = "the queue is fair, so use a plain Worker for that field"
        else:
            advice = "give all workers the same options prioritized and fair"
        return ValueError(
            f"the group of {self._stream!r} has {has}, but this worker needs {needs or 'no order'}; {advice}, "
            f"or replace the order, also for the waiting jobs, with: {' '.join(command)}"
        )
