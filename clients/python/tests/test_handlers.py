"""Errors, timeouts and the lifetime of what a handler creates."""

import asyncio
import contextvars
import gc
import threading
import weakref

from fixtures import Case, until, url

import millrace


def as_async(handler):
    async def handle(job):
        return handler(job)

    return handle


class LifetimeTest(Case):
    async def test_context_variable_ends_with_its_job(self):
        def handle(job):
            seen.append(tenant.get(None))
            tenant.set(job.id)

        tenant, seen = contextvars.ContextVar("tenant"), []
        for _ in range(3):
            await self.queue.add({"key": "same"})
        for n, handler in enumerate([handle, as_async(handle), lambda job: as_async(handle)(job)]):
            self.work(handler, group=str(n), order_by="key", batch=3, concurrency=3)
        await until(lambda: len(seen) == 9)
        self.assertEqual(seen, [None] * 9)

    async def test_failed_job_is_freed_without_the_garbage_collector(self):
        def handle(job):
            held = set()
            references.extend([weakref.ref(held), weakref.ref(job)])
            error = ValueError(held)
            raise RuntimeError("boom") from error

        references = []
        gc.disable()
        self.addCleanup(gc.enable)
        await self.queue.add({"n": 1})
        for n, handler in enumerate([handle, as_async(handle)]):
            self.work(handler, group=str(n), max_attempts=1)
        await self.dead_errors(2)
        await until(lambda: all(reference() is None for reference in references))


class ErrorTest(Case):
    async def test_long_error_keeps_its_stack_and_causes(self):
        def recurse():
            recurse()

        def handle(job):
            try:
                recurse()
            except RecursionError as error:
                raise ValueError("é" * 9000) from error

        await self.queue.add({"n": 1})
        self.work(handle, max_attempts=1)
        (text,) = await self.dead_errors(1)
        self.assertRegex(text, r"^ValueError: é+\nCaused by: RecursionError.*\n  File ")
        self.assertRegex(text, r"(?s) in handle\nStack of cause 1:\n.* in recurse$")
        self.assertIn("RecursionError", "".join(self.log))

    async def test_odd_errors_fail_only_their_jobs(self):
        class Unprintable(Exception):
            def __str__(self):
                raise TypeError

        class Lookup(Exception):
            def __getattr__(self, name):
                raise KeyError(name)

        class Empty(Exception):
            def __len__(self):
                return 0

        class Throttled(millrace.RetryAfter):
            def __init__(self):
                pass

        def handle(job):
            raise errors[int(job.fields["n"])]

        circular = ValueError()
        circular.__cause__ = circular
        errors = [Unprintable(), Lookup(), Empty(), Throttled(), circular, StopIteration(), GeneratorExit()]
        errors += [asyncio.CancelledError(), KeyboardInterrupt()]
        for n in range(len(errors)):
            await self.queue.add({"n": n})
        self.work(handle, max_attempts=1)
        for error, text in zip(errors, await self.dead_errors(len(errors)), strict=True):
            self.assertIn(type(error).__name__, text)

    async def test_error_of_another_process_keeps_its_causes(self):
        self.run_program("""
            import concurrent.futures
            def a(depth):
                return b(depth - 1) if depth else {}["root cause"]
            def b(depth):
                return a(depth)
            def compute():
                try:
                    a(30)
                except KeyError as error:
                    raise millrace.PermanentError("boom") from error
            def handle(job):
                worker.stop(600)
                with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
                    pool.submit(compute).result()
            millrace.Queue(name, url=url).add({"n": 1})
            worker = millrace.Worker(name, handle, url=url, max_attempts=5)
            worker.run()
        """)
        self.assertIn("KeyError: 'root cause'", (await self.dead_errors(1))[0])


class TimeoutTest(Case):
    async def test_timeout_passes_through_except_exception(self):
        async def handle(job):
            try:
                await asyncio.Event().wait()
            except Exception:
                return

        self.patch("_handler.GRACE", 600)
        await self.queue.add({"n": 1})
        self.work(handle, timeout=0.01, max_attempts=1)
        self.assertRegex((await self.dead_errors(1))[0], r"(?s)^timed out after 0.01 s.* in handle")

    async def test_handler_that_returns_after_its_timeout_is_acknowledged(self):
        self.patch("_handler.GRACE", 600)
        self.work(lambda job: job.cancelled.wait(), timeout=0.01, history=600)
        self.assertEqual(await self.result(await self.queue.add({"n": 1})), "true")

    async def test_stuck_handler_keeps_its_slot_until_it_ends(self):
        self.patch("_handler.GRACE", 0.01)
        slots = threading.Semaphore(0)
        first, second = [await self.queue.add({"n": n}) for n in range(2)]
        self.work(lambda job: slots.acquire(), timeout=0.01, max_attempts=1, history=600)
        self.assertEqual(await self.dead_errors(1), ["timed out after 0.01 s"])
        self.assertEqual((await self.queue.job(second)).state, "waiting")
        slots.release()
        await self.dead_errors(2)
        slots.release()
        self.assertEqual((await self.queue.job(first)).state, "dead")

    async def test_worker_ends_when_all_slots_are_stuck(self):
        self.patch("_handler.GRACE", 0.01)
        self.patch("_consumer.MAX_STUCK", 0.01)
        free = threading.Event()
        self.addCleanup(free.set)
        await self.queue.add_many([{"n": 1}] * 2)
        worker = millrace.Worker(self.name, lambda job: free.wait(), url=url, timeout=0.01, concurrency=2)
        with self.assertRaisesRegex(RuntimeError, "ignore their timeout"):
            await asyncio.wait_for(worker.serve(), 60)
