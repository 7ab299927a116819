"""Workers."""

import asyncio
import contextlib
import inspect
import itertools
import os
from collections.abc import Callable

from ._address import DEFAULT_URL, Address, Sentinel
from ._checks import Duration, check_count, check_timeout, milliseconds
from ._consumer import Consumer
from ._group import Group
from ._handler import Handler, Runner
from ._job import Job
from ._job_workflow import JobWorkflows
from ._policy import Policy
from ._results import Results
from ._settings import Filter, Retention, Settings
from ._signals import on_shutdown_signals
from ._telemetry import load_telemetry
from ._typed_group import TypedGroup


class BaseWorker:
    """Starts and stops a worker."""

    def __init__(
        self,
        name: str,
        group: str,
        policy_of: Callable[[Job], Policy],
        settings: Settings,
        *,
        url: str,
        sentinel: Sentinel | None,
        typed: TypedGroup | None = None,
        keeps_results: bool,
        concurrency: int,
        drain: Duration,
        on_ready: Callable[[], object] | None,
        telemetry: bool,
    ) -> None:
        address = Address(url, sentinel)
        check_count("concurrency", concurrency)
        drain_seconds = milliseconds("drain", drain) / 1000
        instruments = load_telemetry(telemetry, name, group)

        def new_consumer() -> Consumer:
            commands = Group(name, group, settings, address, typed)
            runner = Runner(name, group, policy_of, JobWorkflows(name, group, url, sentinel, telemetry), instruments)
            return Consumer(commands, runner, Results(commands, keeps_results), concurrency, drain_seconds, on_ready)

        self._new_consumer = new_consumer
        self._consumers = {os.getpid(): new_consumer()}

    def run(self) -> None:
        """Processes jobs until stop is called or, in the main thread, until SIGTERM or SIGINT. Then drains.

        A second signal cancels the handlers at once.
        """
        timeouts = itertools.chain([None], itertools.repeat(0))
        # asyncio.run would wait forever for a handler that ignores its cancellation.
        with (
            on_shutdown_signals(lambda: self.stop(next(timeouts))),
            contextlib.closing(asyncio.new_event_loop()) as loop,
        ):
            loop.run_until_complete(self.serve())

    async def serve(self) -> None:
        """Like run, in the caller's event loop and without signal handlers. Raises errors that no retry can fix."""
        await self._consumer().serve()

    def stop(self, timeout: Duration | None = None) -> None:
        """Begins to drain, and returns at once. Any thread, handler or signal handler can call it.

        Handlers are cancelled after timeout, by default drain. A later call can shorten that time.
        """
        self._consumer().stop(None if timeout is None else milliseconds("timeout", timeout) / 1000)

    async def close(self, timeout: Duration | None = None) -> None:
        """Like stop, for a worker that runs in this event loop. Waits until the worker has ended."""
        self.stop(timeout)
        await self._consumer().wait_closed()

    def _consumer(self) -> Consumer:
        """A forked child gets its own. It keeps its parent's, whose finalizers would act on shared descriptors."""
        pid = os.getpid()
        return self._consumers.get(pid) or self._consumers.setdefault(pid, self._new_consumer())


class Worker(BaseWorker):
    """Runs a handler for the jobs of a consumer group. Returning acknowledges a job; an exception retries it.

    Plain handlers run in threads. The arguments from ack_wait on are settings of the group: those
    that are None keep their values on the server. With history, what a handler returns is the job's result.

    filter applies to the whole group, so the worker fails if the group is in use with another, unless it has
    replace_filter.
    """

    def __init__(
        self,
        name: str,
        handler: Handler,
        *,
        url: str = DEFAULT_URL,
        sentinel: Sentinel | None = None,
        group: str = "workers",
        concurrency: int = 1,
        drain: Duration = 25,
        on_ready: Callable[[], object] | None = None,
        timeout: Duration | None = None,
        telemetry: bool = False,
        ack_wait: Duration | None = None,
        max_attempts: int | None = None,
        dead_letter: str | None = None,
        backoff: tuple[Duration, Duration] | None = None,
        order_by: str | None = None,
        batch: int | None = None,
        exclusive: bool | None = None,
        consumer_idle: Duration | None = None,
        history: Duration | None = None,
        history_bytes: int | None = None,
        priority_by: str | None = None,
        fair_by: str | None = None,
        key_limit: int | None = None,
        max_in_flight: int | None = None,
        rate: tuple[int, Duration] | None = None,
        key_rate: tuple[int, Duration] | None = None,
        expire: Duration | None = None,
        per_shard: bool | None = None,
        filter: Filter | None = None,
        replace_filter: bool = False,
        retention: Retention | None = None,
    ) -> None:
        if not callable(handler):
            raise TypeError(f"handler must be a function, not {handler!r}")
        settings = Settings(
            ack_wait=ack_wait,
            max_attempts=max_attempts,
            dead_letter=dead_letter,
            backoff=backoff,
            order_by=order_by,
            batch=batch,
            exclusive=exclusive,
            consumer_idle=consumer_idle,
            history=history,
            history_bytes=history_bytes,
            priority_by=priority_by,
            fair_by=fair_by,
            key_limit=key_limit,
            max_in_flight=max_in_flight,
            rate=rate,
            key_rate=key_rate,
            expire=expire,
            per_shard=per_shard,
            filter=filter,
            replace_filter=replace_filter,
            retention=retention,
        )
        policy = Policy(
            handler, inspect.iscoroutinefunction(handler), None if timeout is None else check_timeout(timeout)
        )
        super().__init__(
            name,
            group,
            lambda _: policy,
            settings,
            url=url,
            sentinel=sentinel,
            keeps_results=bool(history),
            concurrency=concurrency,
            drain=drain,
            on_ready=on_ready,
            telemetry=telemetry,
        )
