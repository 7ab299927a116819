"""The commands of one consumer in a consumer group."""

import asyncio
import contextlib
import logging
import os
import random
import re
import socket
import uuid
from collections.abc import Container, Sequence

import redis

from ._address import Address
from ._checks import check_name
from ._encoding import decode
from ._errors import code, is_missing, is_transient, is_unsupported, name_key
from ._feature import Feature
from ._filter import describe_filter
from ._group_info import GroupInfo, parse_group_info
from ._job import Job
from ._link import Link
from ._resp import Command, checked, pairs
from ._settings import DEFAULT_CONSUMER_IDLE, Settings
from ._typed_group import TypedGroup

log = logging.getLogger("millrace")
_random = random.SystemRandom()  # forked workers would share any other generator's state

BLOCK_MS = 500  # also the time that a shutdown can take to begin
DEFAULT_ACK_WAIT_MS = 30_000
MAX_READ_BYTES = 1 << 20
PENDING_PAGE = 1000
MISSING_GROUP = "millrace-settings-check"  # the server checks permissions and settings before it reports NOGROUP

_UNREPORTED = (b"timed out: not acknowledged", b"abandoned:")  # the errors of attempts whose worker has reported none


def _rejects_types(error: BaseException) -> bool:
    return is_unsupported(error) or str(error).startswith("TYPES needs a work queue")


class Group:
    """Reads, results and heartbeats use separate connections, so none waits for another."""

    def __init__(self, stream: str, name: str, settings: Settings, address: Address, typed: TypedGroup | None) -> None:
        """typed supplies the settings that a worker of typed jobs does not name."""
        self._stream = check_name("the name of the queue", stream)
        self._name = check_name("group", name)
        self._settings = settings
        self._typed = typed
        self._consumer = f"{socket.gethostname()}-{os.getpid()}-{uuid.uuid4().hex[:8]}"
        self._reads = Link(address, size=1)
        self._results = Link(address, size=8)
        self._heartbeats = Link(address, size=1)
        self._rules = Link(address, size=1)  # XQ.INFO waits for every shard of a topic
        has_hash_tag = re.match(r"[^{]*\{[^}]+\}", stream)
        self._dead_letter = f"{stream}.dead" if has_hash_tag else f"{{{stream}}}.dead"
        self._is_creating = False  # also while an outage interrupts join
        self._has_joined = False
        self._rechecks_limit = False
        self._key_field = "key"  # on a topic, its KEY
        self._has_priorities = False
        self._has_other_filter = False  # another client has replaced the filter that this worker has named
        self._types = Feature(_rejects_types)
        self.ack_wait = 0.0
        self.max_attempts = 0
        self.has_history = False
        self.order_by: str | None = None
        self.sequential = False  # all jobs are in one order
        # XQ.NACK cannot name a delivery. So if the server may have taken a job back, its XQ.NACK must
        # not overlap a read, which could deliver the job again. Both hold this lock.
        self.turn = asyncio.Lock()

    async def join(self) -> None:
        """Creates the group if it is missing, and sets the named settings."""
        created = False
        try:
            info = await self._describe()
            if not info.exists:
                self._is_creating = True
                created = await self._create(info)
                info = await self._describe()
            options = self._changes(info)
            if not self._settings.retention and self._typed and self._typed.deletes_finished(info):
                # This comes first, so that a crash cannot skip it.
                await self._reads.call(["XQ.ALTER", self._stream, "MAXLEN", 0, "ACKED"])
            if options:
                await self._alter(self._name, options)
            created = False
            self._is_creating = False
            if self._settings.retention:
                await self._alter_stream(info)
            await self.load_rules()
        except redis.ResponseError as error:
            name_key(error, self._stream)
            if created and not is_transient(error):  # a conflict with COMPACTBY is not checked in advance
                left = f"group {self._name!r} of {self._stream!r} was created without its settings"
                error.args = (f"{error}; {left}: correct them, or delete the group",)
            raise
        if self._has_joined:
            log.error(
                "group %r of %r was deleted, and has been created again: "
                "finished jobs that are still in the stream run again",
                self._name,
                self._stream,
            )
        self._has_joined = self._rechecks_limit = True

    async def _describe(self) -> GroupInfo:
        """Unlike load_rules, this sees the other groups too."""
        try:
            reply = await self._rules.call(["XQ.INFO", self._stream])
        except redis.ResponseError as error:
            if not is_missing(error):
                raise
            reply = []
        return parse_group_info(reply, self._name)

    async def _create(self, info: GroupInfo) -> bool:
        """Creates the group if the server accepts its settings. Returns False if another client was first."""
        try:
            await self._alter(MISSING_GROUP, self._changes(info))
        except redis.ResponseError as error:
            if not is_missing(error):
                raise
        try:
            await self._reads.call(["XGROUP", "CREATE", self._stream, self._name, 0, "MKSTREAM"])
        except redis.ResponseError as error:
            if code(error) != "BUSYGROUP":
                raise
            return False
        return True

    async def _alter_stream(self, info: GroupInfo) -> None:
        options, skipped = self._settings.retention_for(info.stream_settings)
        if skipped:
            log.warning(
                "stream %r is compacted, so retention skips %s, which would delete the latest values of keys; "
                "remove that from the options, or set it with XQ.ALTER if you intend that",
                self._stream,
                ", ".join(skipped),
            )
        await self._reads.call(["XQ.ALTER", self._stream, *options])

    async def _alter(self, group: str, options: Command) -> None:
        try:
            await self._reads.call(["XQ.ALTER", self._stream, "GROUP", group, *options])
        except redis.ResponseError as error:
            if "PERSHARD" in str(error):
                error.args = (f"{error}; the worker's option for PERSHARD is per_shard",)
            if code(error) == "NOPERM" and "DEADLETTER" in options and str(error).endswith("key"):
                dead = options[options.index("DEADLETTER") + 2]
                error.args = (f"{error}: the worker also needs write access to the dead-letter queue {dead!r}",)
            raise

    def _changes(self, info: GroupInfo) -> Command:
        """Returns the options of XQ.ALTER. Raises ValueError if the worker must not join the group."""
        group = f"group {self._name!r} of {self._stream!r}"
        is_queue = b"ACKWAIT" in info.settings
        if not is_queue and info.used and "ack_wait" not in self._settings.named:
            raise ValueError(f"{group} is not a work queue: pass ack_wait")
        self._check_filter(info)

        defaults: dict[str, object] = {}
        if not is_queue:
            defaults["ack_wait"] = DEFAULT_ACK_WAIT_MS / 1000
            defaults["consumer_idle"] = DEFAULT_CONSUMER_IDLE if self._is_creating else None
        if self._typed:
            defaults |= self._typed.settings_for(info)
        return self._settings.options(defaults, self._dead_letter_of(info))

    def _check_filter(self, info: GroupInfo) -> None:
        """A new filter would make the group skip the jobs of its other workers, and retention would delete them."""
        own = self._settings.filter
        is_in_use = info.used or info.consumers > 0
        if not is_in_use or own is None or own.terms == info.filter or self._settings.replaces_filter:
            return
        raise ValueError(
            f"group {self._name!r} of {self._stream!r} is in use with {describe_filter(info.filter)}, but this worker "
            f"has {describe_filter(own.terms)}; give it a group of its own with the option group, or set "
            "replace_filter to change the filter for all workers, after which the group skips the jobs that do not "
            "match"
        )

    def _follow_filter(self, info: GroupInfo) -> None:
        own = self._settings.filter
        if own is None:
            return

        differs = own.terms != info.filter
        if differs and not self._has_other_filter:
            log.warning(
                "group %r of %r now has %s, but this worker has %s, and returns other jobs; "
                "give each filter a group of its own",
                self._name,
                self._stream,
                describe_filter(info.filter),
                describe_filter(own.terms),
            )
        self._has_other_filter = differs

    async def foreign_jobs(self, jobs: list[Job]) -> list[Job]:
        """Returns the jobs that the group has delivered only because it has another filter than the worker.

        A job that fails the worker's filter can also have been pending before the group got that filter. Only the
        group's current settings show which.
        """
        own = self._settings.filter
        unmatched = [] if own is None else [job for job in jobs if not own.matches(job)]
        if unmatched and not self._has_other_filter:
            with contextlib.suppress(redis.RedisError):
                await self.load_rules()
                if not self._has_other_filter:
                    return []
        return unmatched

    def _dead_letter_of(self, info: GroupInfo) -> str:
        return decode(info.settings[b"DEADLETTER"][1]) if b"DEADLETTER" in info.settings else self._dead_letter

    async def load_rules(self) -> None:
        """Reads the settings that concern a worker."""
        info = parse_group_info(await self._rules.call(["XQ.INFO", self._stream, self._name]), self._name)
        settings = info.settings
        self.ack_wait = info.number(b"ACKWAIT") / 1000
        self.order_by = decode(settings[b"ORDERBY"][0]) if b"ORDERBY" in settings else None
        self.sequential = b"EXCLUSIVE" in settings and self.order_by is None
        self._key_field = info.key_field or "key"
        self._has_priorities = settings.get(b"PRIORITYBY", [b""])[0] == b"priority"
        self.max_attempts = info.number(b"DEADLETTER")
        self.has_history = b"HISTORY" in settings
        self._follow_filter(info)
        if self._rechecks_limit:
            await self._raise_limit(info)
            self._rechecks_limit = False

    async def _raise_limit(self, info: GroupInfo) -> None:
        """A worker that has started at the same time may have stored a lower one. Later changes are the operator's."""
        if self._typed and (attempts := self._typed.raised_limit(info)):
            await self._alter(self._name, ["DEADLETTER", attempts, self._dead_letter_of(info)])
            self.max_attempts = attempts

    def sort_conflict(self, job: Job) -> str | None:
        """Describes why the group would ignore the key or priority of a typed job, if so.

        A group that keeps the order of keys accepts priorities too, or no group could run a backlog that has both.
        """
        if self.sequential or self.order_by in ("key", self._key_field):
            return None
        if job.fields.get("key"):
            name, option, value = "key", "order_by", self._key_field
        elif "priority" in job.fields and not self._has_priorities:
            name, option, value = "priority", "priority_by", "priority"
        else:
            return None
        group = f"group {self._name!r} of {self._stream!r}"
        return f'{group} would ignore the {name} of job {job.id}: set the option {option} to "{value}"'

    async def read(self, count: int) -> list[Job]:
        types = self._typed.read_option if self._typed else []
        if not types:
            return await self._receive(count, [])
        return await self._types.use(lambda: self._receive(count, types), lambda: self._receive(count, []))

    async def _receive(self, count: int, types: Command) -> list[Job]:
        # In a work queue, CLAIM only adds the delivery counts to the reply.
        # The longest-blocked reader gets a job. With a fixed timeout, that can always be a worker that must return it.
        block = BLOCK_MS - _random.randrange(BLOCK_MS // 2)
        options: Command = ["COUNT", count, "MAXSIZE", MAX_READ_BYTES, "BLOCK", block, "CLAIM", DEFAULT_ACK_WAIT_MS]
        reply = await self._reads.call(
            ["XREADGROUP", "GROUP", self._name, self._consumer, *options, *types, "STREAMS", self._stream, ">"]
        )
        return [
            Job(decode(id), pairs([decode(word) for word in words]), deliveries + 1)
            for id, words, _, deliveries in (reply[0][1] if reply else [])
        ]

    async def ack(self, ids: Sequence[str]) -> None:
        await self._results.call(["XACK", self._stream, self._name, *ids])

    async def ack_with_results(self, results: dict[str, bytes]) -> None:
        words: list[str | bytes] = []
        for pair in results.items():
            words += pair
        await self._results.call(["XQ.ACK", self._stream, self._name, *words])

    async def ack_as_dropped(self, ids: Sequence[str]) -> None:
        words = [word for id in ids for word in (id, "")]
        await self._results.call(["XQ.ACK", self._stream, self._name, *words, "DROPPED"])

    async def reported_errors(self, ids: Sequence[str]) -> list[bytes | None]:
        """Returns the error of each job's previous attempt, if its worker has reported one."""
        replies = await self._reads.call_all([["XQ.JOB", self._stream, self._name, id] for id in ids])
        errors = [pairs(checked(reply))[b"error"] for reply in replies]
        return [None if text is None or text.startswith(_UNREPORTED) else text for text in errors]

    async def set_progress(self, texts: dict[str, bytes]) -> None:
        touch: Command = ["XQ.TOUCH", self._stream, self._name, self._consumer, "IDS", 1]
        for reply in await self._results.call_all([[*touch, id, "PROGRESS", text] for id, text in texts.items()]):
            checked(reply)

    async def nack(self, mode: str, ids: Sequence[str], options: Command = ()) -> None:
        await self._results.call(
            ["XQ.NACK", self._stream, self._name, self._consumer, mode, "IDS", len(ids), *ids, *options]
        )

    async def touch(self, ids: Sequence[str]) -> list[bool]:
        """Renews the leases. Returns for each job whether this consumer still owns it."""
        reply = await self._heartbeats.call(
            ["XQ.TOUCH", self._stream, self._name, self._consumer, "IDS", len(ids), *ids]
        )
        return [result == 1 for result in reply]

    async def touch_arriving(self) -> None:
        """Renews the jobs of a reply that is still arriving, whose IDs only the server knows."""
        if self._reads.is_receiving() and (ids := await self._pending(self._heartbeats)):
            await self.touch(ids)

    async def release_except(self, held: Container[str]) -> None:
        """Releases the jobs that the consumer owns but does not hold, as after a lost reply."""
        if ids := [id for id in await self._pending(self._results) if id not in held]:
            await self.nack("SILENT", ids)

    async def leave(self) -> None:
        """Deletes the consumer, unless that would release a job whose handler is still running."""
        if not await self._pending(self._results):
            await self._results.call(["XGROUP", "DELCONSUMER", self._stream, self._name, self._consumer])

    def close(self) -> None:
        for link in self._reads, self._results, self._heartbeats, self._rules:
            link.close()

    async def _pending(self, link: Link) -> list[str]:
        ids: list[str] = []
        while True:
            start = "(" + ids[-1] if ids else "-"
            page = await link.call(["XPENDING", self._stream, self._name, start, "+", PENDING_PAGE, self._consumer])
            ids += (decode(entry[0]) for entry in page)
            if len(page) < PENDING_PAGE:
                return ids
