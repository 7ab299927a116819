"""The settings that a worker of typed jobs gives its group. They are those of the Go package messaging/jobs."""

from ._group_info import GroupInfo
from ._job import decode
from ._settings import DEFAULT_CONSUMER_IDLE, SORTS

DEFAULT_HISTORY = 86_400
MAX_DELIVERIES = 1_000_000  # the highest limit of DEADLETTER

_STREAM_LIMITS = {b"MAXLEN", b"MAXAGE", b"MAXBYTES", b"REFUSE", b"REFUSEBYTES", b"COMPACTBY"}


class TypedGroup:
    def __init__(self, stream: str, attempts: float, prioritized: bool) -> None:
        """attempts is the most of any type."""
        self._stream = stream
        self._attempts = int(min(attempts, MAX_DELIVERIES))
        self._prioritized = prioritized

    def settings_for(self, info: GroupInfo) -> dict[str, object]:
        """Returns the options to send. Raises ValueError if the group sorts its jobs in another way."""

        def lacks(name: bytes) -> bool:
            return not info.used and name not in info.settings

        return self._order(info) | {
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

    def _order(self, info: GroupInfo) -> dict[str, object]:
        needs = "PRIORITYBY priority" if self._prioritized else info.key_field and f"ORDERBY {info.key_field}"
        compact_by = info.stream_settings.get(b"COMPACTBY")
        if compact_by and needs and needs != f"ORDERBY {decode(compact_by[0])}":
            raise ValueError(
                f"{self._stream!r} is compacted by {decode(compact_by[0])}, and its queues are ordered by that field, "
                f"but this worker needs {needs}; use another stream"
            )
        has = next((decode(b" ".join([name, *info.settings[name]])) for name in SORTS if name in info.settings), "")
        if has == needs:
            return {}
        if has:
            raise ValueError(
                f"the group of {self._stream!r} has {has}, but this worker needs {needs or 'no order'}; "
                "give all workers the same option prioritized, or unset the order"
            )
        return {"priority_by": "priority"} if self._prioritized else {"order_by": info.key_field}
