"""The workflows that handlers add."""

import asyncio
import hashlib
import os
from typing import Any
from unittest import mock

import redis
from fixtures import Case, db

import millrace
from millrace import AsyncWorkflow, Job, JobType

HOUR = 3600

split = JobType[Any, Any]("split", backoff=(0.001, 0.001))
part = JobType[Any, Any]("part")
echo = part.handle(lambda data, _: data)


def add_twice(_: object, job: Job) -> str:
    """Adds one step in each of two calls, fails the first attempt, and returns the ID of the workflow."""
    flow = job.workflow()
    first = flow.step(part, 1)
    flow.add()

    assert job.workflow() is flow
    flow.step(part, 2, after=[first])
    flow.add()

    assert job.attempt > 1
    return flow.id


async def add_twice_async(_: object, job: Job) -> str:
    """Like add_twice, but adds the second step from a thread."""
    flow, same = await asyncio.gather(job.workflow(), job.workflow())
    assert flow is same
    first = flow.step(part, 1)
    await flow.add()

    await asyncio.to_thread(lambda: job.workflow().step(part, 2, after=[first]))
    await flow.add()

    assert job.attempt > 1
    return flow.id


async def names_of(flow: AsyncWorkflow) -> list[str]:
    return [step.name async for step in flow.steps()]


class JobWorkflowTest(Case):
    async def hold_job(self, **options: Any) -> Job:
        """Returns a delivered job, whose handler runs until the test ends."""
        delivered: asyncio.Future[Job] = asyncio.Future()

        async def hold(job: Job) -> None:
            delivered.set_result(job)
            await asyncio.sleep(HOUR)

        await self.queue.add({"n": 1})
        self.work(hold, history=HOUR, **options)
        return await asyncio.wait_for(delivered, 60)

    async def test_step_continues_its_workflow_and_a_retry_adds_nothing_twice(self) -> None:
        for handler in add_twice, add_twice_async:
            with self.subTest(handler.__name__):
                queue = self.open(handler.__name__)
                flow = queue.workflow("dóc")
                parents = [flow.step(split, None).id for _ in range(2)]
                await flow.add()
                await self.work_typed(split.handle(handler), echo, name=queue.name)

                self.assertEqual((await flow.wait(60)).state, "done")
                hashes = [hashlib.sha256(parent.encode()).hexdigest()[:16] for parent in parents]
                additions = sorted(f"dóc/~{hash}/part/{n}" for hash in hashes for n in range(2))
                self.assertEqual(await names_of(flow), parents + additions)
                job = await queue.job(parents[0])
                self.assertEqual((job.name, job.workflow, job.result), ("dóc/split/0", "dóc", '"dóc"'))

    async def test_other_job_begins_a_workflow_with_a_qualified_id(self) -> None:
        queue = self.open("a:b%")
        await self.work_typed(split.handle(add_twice), echo, name=queue.name)
        id = await split.add_async(queue, None)

        flow = queue.workflow(await split.result_async(queue, id, timeout=60))
        self.assertEqual(flow.id, f"a%3Ab%25:workers:{id}")
        self.assertEqual(await names_of(flow), [f"{flow.id}/part/0", f"{flow.id}/part/1"])

    async def test_steps_go_to_the_group_of_the_job(self) -> None:
        flow = await (await self.hold_job(group="crew")).workflow()
        flow.step(part, 1)
        await flow.add()
        self.assertEqual((await flow.status()).group, "crew")

    async def test_steps_inherit_the_tenant(self) -> None:
        await self.work_typed(split.handle(add_twice), part.handle(lambda _, job: job.fields["tenant"]), fair=True)
        id = await split.result_async(self.queue, await split.add_async(self.queue, None, tenant="a"), timeout=60)
        self.assertEqual(await part.result_async(self.queue, f"{id}/part/1", timeout=60), "a")

    async def test_cancelled_workflow_fails_the_job_at_once(self) -> None:
        flow = self.queue.workflow("w")
        flow.step(part, 1)
        await flow.add()
        await flow.cancel()
        await self.work_typed(split.handle(lambda *_: flow.add()))

        with self.assertRaisesRegex(millrace.JobFailedError, "is dead: WorkflowCancelledError") as caught:
            await self.result(await split.add_async(self.queue, None))
        self.assertEqual(caught.exception.job.attempts, 1)

    async def test_lookup_retries_an_outage_never_guesses_and_is_repeated_after_an_error(self) -> None:
        replies = [
            b"-LOADING wait\r\n",
            b"*2\r\n$5\r\nstate\r\n$7\r\nrunning\r\n",
            b"*4\r\n$5\r\nstate\r\n$7\r\nunknown\r\n$4\r\nname\r\n$-1\r\n",
            b"-NOGROUP gone\r\n",
        ]
        proxy = self.proxy(on_reply=lambda reply: replies.pop(0) if replies and b"revision" in reply else reply)
        job = await self.hold_job(url=proxy.url)

        with self.assertRaisesRegex(millrace.PermanentError, r"needs Millrace 0\.10"):
            await job.workflow()
        with self.assertRaisesRegex(RuntimeError, "no longer knows the job"):
            await job.workflow()
        with self.assertRaisesRegex(RuntimeError, "no longer knows the job"):
            await asyncio.to_thread(lambda: job.workflow().id)
        self.assertEqual((await job.workflow()).id, f"{self.name}:workers:{job.id}")

    async def test_lookup_names_the_permission_that_it_lacks(self) -> None:
        job = await self.hold_job(url=self.login("+@all -xq.job"))
        with self.assertRaisesRegex(redis.ResponseError, r"needs \+xq\.job"):
            await asyncio.to_thread(job.workflow)

    def test_job_without_a_worker_has_no_workflow(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "no worker has delivered it"):
            Job("1-0", {}, 1).workflow()


class JobIdTest(Case):
    """The ID of the running job, as that of a workflow."""

    async def test_steps_of_two_queues_are_kept_apart(self) -> None:
        async def fan_out(data: object, job: Job) -> str:
            flow = self.queue.workflow(job.id)
            step = flow.step(part, data)
            await flow.add()
            return step.id

        await self.work_typed(echo)
        for name in "left", "right":
            db.xadd(name, {"type": "split", "data": f'"{name}"'}, id="1-1")
            await self.work_typed(split.handle(fan_out), name=name)
            step = await split.result_async(self.open(name), "1-1", timeout=60)
            self.assertEqual(await part.result_async(self.queue, step, timeout=60), name)
            self.assertEqual(step, f"{name}:workers:1-1/part/0")

    async def test_id_is_qualified_only_outside_its_queue_and_group(self) -> None:
        other_group = self.open(group="crew")

        def ids(_: object, job: Job) -> list[str]:
            return [self.queue.workflow(job.id).id, other_group.workflow(job.id).id, other_group.workflow("9-9").id]

        await self.work_typed(split.handle(ids))
        id = await split.add_async(self.queue, None)
        self.assertEqual(await split.result_async(self.queue, id, timeout=60), [id, f"{self.name}:workers:{id}", "9-9"])
        self.assertEqual(other_group.workflow(id).id, id)

    def test_id_is_qualified_in_a_program_under_millrace_consume(self) -> None:
        with mock.patch.dict(os.environ, JOB_STREAM="jobs", JOB_GROUP="crew", JOB_ID="1-1"):
            self.assertEqual(self.queue.workflow("1-1").id, "jobs:crew:1-1")
