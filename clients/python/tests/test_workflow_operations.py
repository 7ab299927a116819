"""The calls that treat a workflow as a whole."""

import asyncio
from collections.abc import Callable
from typing import Any, NoReturn

import redis
from fixtures import Case, db, until, url

import millrace
from millrace import AsyncQueue, AsyncWorkflow, Job, JobType, PermanentError, StepCounts, Workflow

part = JobType[int, Any]("part")
total = JobType[None, None]("total")
idle_total = total.handle(lambda *_: None)
succeeding = part.handle(lambda *_: None), idle_total


def fail(*_: object) -> NoReturn:
    raise PermanentError("boom")


async def add_fan_in(queue: AsyncQueue, parts: int = 2) -> AsyncWorkflow:
    """Adds the workflow "w": parts, and a step that waits for them."""
    flow = queue.workflow("w")
    flow.step(total, None, after=[flow.step(part, n) for n in range(parts)])
    await flow.add()
    return flow


def every_call(flow: Workflow) -> list[Callable[[], object]]:
    return [flow.status, lambda: next(flow.steps()), flow.wait, flow.retry, flow.cancel, flow.forget]


class OperationsCase(Case):
    def blocking(self, id: str = "w", url: str = url) -> Workflow:
        queue = millrace.Queue(self.name, url=url)
        self.addCleanup(queue.close)
        return queue.workflow(id)

    def replacing_reply(self, word: bytes, replies: list[bytes | None]) -> str:
        """Returns the URL of a proxy that replaces the next replies to requests with this word. None loses one."""
        marked: list[bool] = []

        def on_request(request: bytes) -> bytes:
            if word in request and len(marked) < len(replies):
                marked.append(True)
            return request

        def on_reply(reply: bytes) -> bytes | None:
            return replies.pop(0) if marked and marked.pop() else reply

        return str(self.proxy(on_request=on_request, on_reply=on_reply).url)


class OperationsTest(OperationsCase):
    async def test_status_and_steps_are_reported(self) -> None:
        flow = await add_fan_in(self.queue)
        await self.work_typed(part.handle(lambda n, _: fail() if n else n))

        status = await flow.wait(60)
        self.assertEqual((status.id, status.group, status.state, status.steps), ("w", "workers", "blocked", 3))
        self.assertEqual((status.finished, status.cancelled), (None, None))
        self.assertEqual(status.dead_letter_queue, f"{{{self.name}}}.dead")
        self.assertEqual(status.counts, StepCounts(0, blocked=1, parked=0, dead=1, done=1, cancelled=0, unknown=0))
        self.assertEqual(self.blocking().status(), status)

        done, dead, blocked = [step async for step in flow.steps()]
        self.assertEqual((done.name, done.type, done.state, done.attempts), ("w/part/0", "part", "done", 1))
        times = [status.created, done.added, done.released, done.started, done.finished]
        self.assertEqual(times, sorted(times))
        self.assertRegex(dead.error, "^PermanentError: boom")
        self.assertIsNotNone(dead.dead_id)
        self.assertEqual((blocked.state, blocked.id, blocked.always), ("blocked", None, False))
        self.assertEqual((blocked.blocked_by, blocked.after), (dead.name, [done.name, dead.name]))

    async def test_steps_of_all_pages_are_listed(self) -> None:
        self.patch("_workflow_operations.PAGE", 2)
        flow = await add_fan_in(self.queue, 4)
        want = ["w/part/0", "w/part/1", "w/part/2", "w/part/3", "w/total/0"]
        self.assertEqual([step.name async for step in flow.steps()], want)
        self.assertEqual([step.name for step in self.blocking().steps()], want)

    async def test_dead_steps_are_retried(self) -> None:
        await self.check_retry("dead", max_attempts=5)

    async def test_parked_steps_are_retried(self) -> None:
        await self.check_retry("parked")

    async def check_retry(self, state: str, **options: Any) -> None:
        def handle(_: Job) -> None:
            if is_broken:
                fail()

        is_broken = True
        self.patch("_workflow_operations.PAGE", 2)
        flow = await add_fan_in(self.queue, 3)
        self.work(handle, history=600, **options)
        self.assertEqual(getattr((await flow.wait(60)).counts, state), 3)

        is_broken = False
        self.assertEqual(await flow.retry(), 3)
        self.assertEqual((await flow.wait(60)).state, "done")
        self.assertEqual(self.blocking().retry(), 0)

    async def test_step_whose_dead_letter_is_gone_is_not_counted(self) -> None:
        await self.work_typed(part.handle(fail))
        flow = await add_fan_in(self.queue)
        await flow.wait(60)
        db.delete(f"{{{self.name}}}.dead")
        self.assertEqual(await flow.retry(), 0)

    async def test_adds_are_rejected_after_the_cancellation_until_the_workflow_is_forgotten(self) -> None:
        flow = await add_fan_in(self.queue)
        with self.assertRaisesRegex(redis.ResponseError, "has not ended"):
            await flow.forget()
        self.assertIs(await flow.cancel(), True)
        await self.work_typed(*succeeding)
        self.assertEqual((await flow.wait(60)).state, "cancelled")
        self.assertIs(self.blocking().cancel(), False)
        with self.assertRaisesRegex(millrace.WorkflowCancelledError, r"was cancelled.* forget"):
            await flow.add()

        await flow.forget()
        await flow.add()
        self.assertEqual((await flow.wait(60)).state, "done")

    async def test_add_that_cancelled_steps_make_futile_is_reported_unless_info_is_denied(self) -> None:
        await self.work_typed(idle_total)
        flow = await add_fan_in(self.queue, 1)
        await flow.add()
        await self.queue.abort("w/part/0")
        self.assertEqual((await flow.wait(60)).state, "incomplete")

        with self.assertRaises(millrace.WorkflowCancelledError):
            await flow.add()
        await add_fan_in(self.open(url=self.login("+@all -xq.workflow")), 1)

    async def test_add_is_repeated_while_an_earlier_workflow_is_removed(self) -> None:
        def delay_first(reply: bytes) -> bytes:
            if b"*2\r\n:1\r\n:1\r\n" not in reply or delayed:
                return reply
            delayed.append(db.delete(self.name))
            return reply.replace(b":1\r\n", b"-TRYAGAIN later\r\n")

        delayed: list[object] = []
        flow = await add_fan_in(self.open(url=self.proxy(on_reply=delay_first).url), 1)
        self.assertEqual(delayed, [1])
        self.assertEqual((await flow.status()).steps, 2)

    async def test_cancel_and_forget_succeed_despite_lost_replies(self) -> None:
        await self.work_typed(idle_total)
        flow = await add_fan_in(self.queue)

        self.assertIs(self.blocking(url=self.replacing_reply(b"CANCEL", [None])).cancel(), True)
        await flow.wait(60)
        self.blocking(url=self.replacing_reply(b"FORGET", [None])).forget()
        with self.assertRaises(millrace.UnknownWorkflowError):
            await flow.status()

    def test_unknown_workflow_fails_every_call(self) -> None:
        for call in every_call(self.blocking("requires Millrace")):
            self.assertRaises(millrace.UnknownWorkflowError, call)

    def test_older_server_fails_every_call_permanently(self) -> None:
        replies: list[bytes | None] = [
            b"-ERR unknown command 'XQ.WORKFLOW'\r\n",
            b"-ERR XQ.WORKFLOW requires Millrace 0.10.0 on all nodes\r\n",
        ]
        for call in every_call(self.blocking(url=self.replacing_reply(b"XQ.WORKFLOW", replies * 3))):
            self.assertRaisesRegex(PermanentError, r"needs Millrace 0\.10", call)


class WaitTest(OperationsCase):
    async def test_wait_ends_at_its_timeout_or_the_close_of_the_queue(self) -> None:
        self.patch("_waits.BLOCK_MS", 50)
        flow = await add_fan_in(self.queue)
        with self.assertRaisesRegex(TimeoutError, "waiting for workflow 'w'"):
            self.blocking().wait(0.01)

        waiting = asyncio.create_task(flow.wait(60))
        await asyncio.sleep(0)  # lets it begin
        await self.queue.close()
        with self.assertRaisesRegex(RuntimeError, "was closed"):
            await waiting

    async def test_wait_continues_through_an_outage(self) -> None:
        await add_fan_in(self.queue)
        replies = [None, b"-CLUSTERDOWN no leader\r\n"]
        waiting = asyncio.create_task(self.open(url=self.replacing_reply(b"WORKFLOW", replies)).workflow("w").wait(60))

        await until(lambda: not replies)
        await self.work_typed(*succeeding)
        self.assertEqual((await waiting).state, "done")

    async def test_waits_beyond_those_that_can_block_poll(self) -> None:
        flow = await add_fan_in(self.queue)
        waits = asyncio.gather(*(flow.wait(60) for _ in range(20)))
        await self.work_typed(*succeeding)
        self.assertEqual({status.state for status in await waits}, {"done"})

    async def test_wait_for_an_unknown_job_has_an_error_of_its_own(self) -> None:
        await self.work_typed(*succeeding)
        with self.assertRaisesRegex(millrace.JobUnknownError, "or was forgotten, and may have succeeded") as caught:
            await self.result("1-1")
        self.assertIsInstance(caught.exception, millrace.JobFailedError)
