"""Runs plain handlers in threads, and async handlers on the event loop."""

import asyncio
import contextlib
import inspect
import queue
import threading
from collections.abc import Callable

from ._job import Job

Handler = Callable[[Job], object]
"""A plain or async function. Its result is ignored."""

_Outcome = tuple[object, BaseException | None]


class Runner:
    """Uses daemon threads: those of concurrent.futures would keep a process with a stuck handler from exiting."""

    def __init__(self, handler: Handler) -> None:
        self._handler = handler
        self._is_async = inspect.iscoroutinefunction(handler)
        self._calls: queue.SimpleQueue[tuple[Job, asyncio.Future[_Outcome]] | None] = queue.SimpleQueue()
        self._threads = 0
        self._busy = 0
        self._tasks: dict[Job, asyncio.Task[object] | None] = {}

    async def run(self, job: Job) -> BaseException | None:
        """Returns the handler's exception, once the handler has ended."""
        try:
            result = self._handler(job) if self._is_async else await self._in_thread(job)
            if inspect.isgenerator(result) or inspect.isasyncgen(result):
                raise TypeError("the handler is a generator, so its body has not run")
            if inspect.isawaitable(result):  # also from a plain function, such as a lambda
                self._tasks[job] = asyncio.current_task()
                await result
        except GeneratorExit:
            raise
        except BaseException as error:  # including SystemExit, which must not end the other jobs
            return error
        finally:
            self._tasks.pop(job, None)
        return None

    def cancel(self, job: Job) -> None:
        if not job.cancelled.is_set():
            job.cancelled.set()
            if task := self._tasks.get(job):
                task.cancel()

    def close(self) -> None:
        for _ in range(self._threads):
            self._calls.put(None)

    async def _in_thread(self, job: Job) -> object:
        self._busy += 1
        if self._busy > self._threads:
            threading.Thread(target=self._serve, name="millrace-handler", daemon=True).start()
            self._threads += 1
        done: asyncio.Future[_Outcome] = asyncio.get_running_loop().create_future()
        self._calls.put((job, done))
        result, error = await asyncio.shield(done)
        self._busy -= 1
        if error is not None:
            raise error
        return result

    def _serve(self) -> None:
        while call := self._calls.get():
            job, done = call
            try:
                outcome: _Outcome = (self._handler(job), None)
            except BaseException as error:
                outcome = (None, error)
            with contextlib.suppress(RuntimeError):  # the loop has been closed
                done.get_loop().call_soon_threadsafe(done.set_result, outcome)
