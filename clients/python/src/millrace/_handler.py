"""Runs plain handlers in threads, and async handlers on the event loop, each call in a context of its own."""

import asyncio
import contextlib
import contextvars
import inspect
import logging
import queue
import threading
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from ._connection import resolve
from ._failure import Failure, HandlerTimeout, drop_frames, failure_of, log_failure
from ._job import Job
from ._job_workflow import JobWorkflows
from ._policy import Policy
from ._running import RunningJob, current, running
from ._telemetry import Operation, Telemetry

GRACE = 5.0  # for cancelled handlers to end, and for their results to be stored

Handler = Callable[[Job], object]
"""A plain or async function. Its return value is ignored unless the worker has the option history."""

log = logging.getLogger("millrace")


@dataclass(slots=True)
class Outcome:
    """A handler that has neither returned nor failed has obeyed a cancellation."""

    returned: bool = False
    value: object = None
    failure: Failure | None = None
    overrun: asyncio.Future[None] | None = None
    """Set if the handler still runs after its timeout has ended the attempt. It is done when the handler ends."""


@dataclass(slots=True, eq=False)
class _Call:
    job: Job
    running: RunningJob
    policy: Policy
    group_limit: int
    outcome: asyncio.Future[Outcome]
    operation: Operation | None
    context: contextvars.Context
    value: object = None
    error: BaseException | None = None
    task: asyncio.Task[None] | None = None  # set once it can be cancelled
    timer: asyncio.TimerHandle | None = None
    timed_out: bool = False
    overrun: asyncio.Future[None] | None = None  # see Outcome


class Runner:
    """Uses daemon threads: those of concurrent.futures would keep a process with a stuck handler from exiting."""

    def __init__(
        self,
        stream: str,
        group: str,
        policy_of: Callable[[Job], Policy],
        workflows: JobWorkflows,
        telemetry: Telemetry | None,
    ) -> None:
        self._stream = stream
        self._group = group
        self.policy_of = policy_of
        self.workflows = workflows
        self._telemetry = telemetry
        self._queue: queue.SimpleQueue[_Call | None] = queue.SimpleQueue()
        self._returned: deque[_Call] = deque()  # the calls that have left their threads
        self._will_collect = False
        self._threads = 0
        self._busy_threads = 0
        self._calls: dict[Job, _Call] = {}
        self.tasks: set[asyncio.Task[None]] = set()
        self.stuck = 0  # handlers that still run after their timeout and the grace period
        self.slot_freed = asyncio.Event()

    def run(self, job: Job, policy: Policy, group_limit: int) -> asyncio.Future[Outcome]:
        """group_limit is that of DEADLETTER, or 0."""
        loop = asyncio.get_running_loop()
        operation = self._telemetry.process(job, policy.type) if self._telemetry else None
        running_job = RunningJob(self._stream, self._group, job.id, job.fields.get("tenant") or None)
        call = _Call(job, running_job, policy, group_limit, loop.create_future(), operation, contextvars.copy_context())
        job._workflow_of = self.workflows.of
        self._calls[job] = call
        running.add(running_job)

        if policy.timeout is not None:
            call.timer = loop.call_later(policy.timeout, self._time_out, call)
        if policy.is_async:
            self._start_task(call)
        else:
            self._start_in_thread(call)
        return call.outcome

    def is_active(self, job: Job) -> bool:
        return job in self._calls and not job.cancelled.is_set()

    def cancel(self, job: Job) -> None:
        if not job.cancelled.is_set():
            job.cancelled.set()
            if (call := self._calls.get(job)) and call.task:
                call.task.cancel()

    def close(self) -> None:
        for call in self._calls.values():
            running.discard(call.running)
            if call.timer:
                call.timer.cancel()
        for _ in range(self._threads):
            self._queue.put(None)

    def _start_task(self, call: _Call) -> None:
        self.tasks.add(asyncio.create_task(self._run_task(call)))

    async def _run_task(self, call: _Call) -> None:
        call.task = asyncio.current_task()
        assert call.task is not None
        if call.job.cancelled.is_set():
            call.task.cancel()
        current.set(call.running)
        if call.operation:
            call.operation.activate()
        try:
            value = call.policy.handler(call.job) if call.policy.is_async else call.value
            call.value = await value if inspect.isawaitable(value) else value
        except BaseException as error:  # including SystemExit, which must not end the other jobs
            if call.outcome.cancelled():  # the worker has ended
                raise
            call.error = error
        self.tasks.discard(call.task)
        self._end(call)

    def _start_in_thread(self, call: _Call) -> None:
        self._busy_threads += 1
        if self._busy_threads > self._threads:
            threading.Thread(target=self._serve, name="millrace-handler", daemon=True).start()
            self._threads += 1
        self._queue.put(call)

    def _serve(self) -> None:
        while call := self._queue.get():
            contextvars.Context().run(self._run_plain, call)
            self._returned.append(call)
            if not self._will_collect:  # waking the loop costs a system call, so calls share it
                self._will_collect = True
                with contextlib.suppress(RuntimeError):  # the loop has been closed
                    call.outcome.get_loop().call_soon_threadsafe(self._collect)
            del call  # an idle thread must not keep its last job

    def _run_plain(self, call: _Call) -> None:
        current.set(call.running)
        if call.operation:
            call.operation.activate()
        try:
            call.value = call.policy.handler(call.job)
            if inspect.isgenerator(call.value) or inspect.isasyncgen(call.value):
                raise TypeError("the handler is a generator, so its body has not run")
        except BaseException as error:
            call.error = error

    def _collect(self) -> None:
        self._will_collect = False  # first, so that a call that the loop below misses wakes it again
        loop = asyncio.get_running_loop()
        while self._returned:
            call = self._returned.popleft()
            loop.call_soon(self._leave_thread, call, context=call.context)

    def _leave_thread(self, call: _Call) -> None:
        self._busy_threads -= 1
        if call.value is not None and inspect.isawaitable(call.value):  # as from a lambda
            self._start_task(call)
        else:
            self._end(call)

    def _time_out(self, call: _Call) -> None:
        call.timed_out = not call.job.cancelled.is_set()
        call.timer = call.outcome.get_loop().call_later(GRACE, self._abandon, call)
        self.cancel(call.job)

    def _abandon(self, call: _Call) -> None:
        log.error(
            "the handler of %s ignores its timeout, and keeps its slot until it ends", call.policy.describe(call.job)
        )
        call.timed_out = True
        call.overrun = call.outcome.get_loop().create_future()
        self.stuck += 1
        self._conclude(call, self._timeout_error(call, None))

    def _timeout_error(self, call: _Call, cause: BaseException | None) -> HandlerTimeout:
        error = HandlerTimeout(f"timed out after {call.policy.timeout:g} s")
        error.__cause__ = cause
        return error

    def _end(self, call: _Call) -> None:
        del self._calls[call.job]
        running.discard(call.running)
        if call.timer:
            call.timer.cancel()
        if call.overrun is not None:
            resolve(call.overrun)
            self.stuck -= 1
            self.slot_freed.set()
        elif call.timed_out and call.error is not None:
            self._conclude(call, self._timeout_error(call, call.error))
        else:
            self._conclude(call, call.error)
        if call.error is not None:
            drop_frames(call.error)

    def _conclude(self, call: _Call, error: BaseException | None) -> None:
        if error is None:
            outcome = Outcome(returned=True, value=call.value)
        elif call.job.cancelled.is_set() and not call.timed_out:
            outcome = Outcome()
        else:
            log_failure(call.job, call.policy, error)
            outcome = Outcome(failure=failure_of(error, call.job, call.policy, call.group_limit), overrun=call.overrun)
        resolve(call.outcome, outcome)
        if call.operation:
            is_counted = outcome.failure is not None and outcome.failure.mode != "SILENT"
            call.operation.end_attempt(error, is_counted)
