"""Workflows. The shared scenarios in integration/workers run them with the other languages."""

import redis
from fixtures import Case, db, until

import millrace
from millrace import Dependency, JobType

part = JobType[int, int]("part")
total = JobType[None, list[int]]("total")


def fan_in(queue, id=None):
    flow = queue.workflow(id)
    return flow, flow.step(total, None, after=[flow.step(part, n) for n in (1, 2)])


class WorkflowCase(Case):
    async def start_worker(self, on_part=lambda n, _: n):
        await self.work_typed(part.handle(on_part), total.handle(lambda _, job: part.results(job)))


class AddTest(WorkflowCase):
    async def test_steps_are_numbered_by_type_and_types_are_escaped(self):
        flow = self.queue.workflow("a/b")
        ids = [flow.step(type, 1).id for type in (part, JobType("x/%2F"), part)]
        self.assertEqual(ids, ["a/b/part/0", "a/b/x%2F%252F/0", "a/b/part/1"])
        self.assertNotEqual(self.queue.workflow().id, self.queue.workflow().id)

    async def test_invalid_steps_leave_no_trace(self):
        flow = self.queue.workflow("w")
        foreign = self.queue.workflow("w").step(part, 1)
        for options, message in [
            ({"after": [foreign]}, "a step of workflow 'w'"),
            ({"after": foreign}, "a list of steps"),
            ({"priority": 256}, "priority must be"),
        ]:
            with self.assertRaisesRegex(ValueError, message):
                flow.step(part, 1, **options)
        with self.assertRaisesRegex(ValueError, "must not end with"):
            self.queue.workflow("w/~0123456789abcdef")
        await flow.add()
        self.assertEqual(db.exists(self.name), 0)
        after = [flow.step(part, 1) for _ in range(10_001)]
        self.assertEqual(after[0].id, "w/part/0")
        with self.assertRaisesRegex(ValueError, "the limit is 10000"):
            flow.step(total, None, after=after)

    async def test_more_than_200_000_dependencies_in_all_are_rejected(self):
        flow = self.queue.workflow()
        after = [flow.step(part, 1) for _ in range(1000)]
        for _ in range(200):
            flow.step(total, None, after=[*after, after[0]])
        with self.assertRaisesRegex(ValueError, "200000 dependencies in all: add one step between the stages"):
            flow.step(total, None, after=after[:1])

    async def test_step_has_the_fields_of_a_typed_job(self):
        flow = self.queue.workflow()
        flow.step(part, 1, key="k")
        await flow.add()
        await until(lambda: db.xlen(self.name))
        self.assertEqual(db.xrange(self.name)[0][1], {b"type": b"part", b"data": b"1", b"key": b"k"})

    async def test_priority_that_the_group_would_ignore_is_rejected(self):
        await self.start_worker()
        flow = self.queue.workflow()
        flow.step(part, 1, priority=1)
        with self.assertRaisesRegex(ValueError, "PRIORITYBY priority"):
            await flow.add()

    async def test_steps_are_added_once_after_a_lost_reply(self):
        lost = []

        def lose_first(reply):
            if b"*3\r\n:1\r\n" in reply and not lost:
                return lost.append(reply)
            return reply

        await self.start_worker()
        queue = self.open(url=self.proxy(on_reply=lose_first).url)
        flow, last = fan_in(queue)
        await flow.add()
        self.assertEqual(len(lost), 1)
        self.assertEqual(await total.result_async(self.queue, last.id, timeout=60), [1, 2])
        self.assertEqual((await self.queue.counts()).done, 3)

    async def test_nothing_is_added_without_permission_for_transactions(self):
        for denied in "-multi", "-exec":
            with self.assertRaisesRegex(redis.ResponseError, r"needs \+multi and \+exec"):
                await fan_in(self.open(url=self.login(f"+@all {denied}")))[0].add()
        self.assertEqual(db.exists(self.name), 0)

    async def test_server_without_workflows_is_reported(self):
        proxy = self.proxy(on_request=lambda request: request.replace(b"AFTER", b"LATER"))
        with self.assertRaisesRegex(redis.ResponseError, "or later, at feature level 9"):
            await fan_in(self.open(url=proxy.url))[0].add()

    async def test_group_without_a_history_is_reported(self):
        db.xgroup_create(self.name, "workers", "0", mkstream=True)
        db.execute_command("XQ.SET", self.name, "GROUP", "workers", "ACKWAIT", 60000)
        with self.assertRaisesRegex(redis.ResponseError, "HISTORY"):
            await fan_in(self.queue)[0].add()


class DependenciesTest(Case):
    async def test_they_are_selected_by_type_and_ordered_by_number(self):
        fields = {"after:a/b/part/10": "10", "after:a/b/part/9": "", "failed:part/total/0": "dead", "after:part": "1"}
        job = millrace.Job("1-0", fields | {"after:w/a%2Fb/0": "1"}, 1)
        self.assertEqual(part.results(job), [None, 10])
        self.assertEqual(total.dependencies(job), [Dependency("part/total/0", "dead")])
        self.assertEqual(JobType("a/b").results(job), [1])

    async def test_missing_result_fails_the_job_permanently(self):
        for fields in {"failed:w/part/0": "dead"}, {"dropped:w/part/0": ""}, {"after:w/part/0": "text"}:
            with self.assertRaisesRegex(millrace.PermanentError, "w/part/0"):
                part.results(millrace.Job("1-0", fields, 1))


class WaitTest(WorkflowCase):
    async def test_wait_ends_when_the_step_is_blocked(self):
        def fail_second(n, _):
            if n == 2:
                raise millrace.PermanentError("boom")

        flow, last = fan_in(self.queue, "w")
        await flow.add()
        job = await self.queue.job(last.id)
        self.assertEqual((job.state, job.id, job.remaining, job.blocked_by), ("scheduled", None, 2, None))
        await self.start_worker(fail_second)
        with self.assertRaisesRegex(millrace.JobFailedError, "is blocked: its dependency 'w/part/1'") as caught:
            await self.result(last.id)
        self.assertEqual(caught.exception.job.blocked_by, "w/part/1")

    async def test_wait_blocks_by_name(self):
        self.assertEqual(await self.count_lookups(b"BLOCK"), 2)

    async def test_wait_polls_if_the_server_cannot_block_by_name(self):
        self.assertGreater(await self.count_lookups(b"OTHER"), 2)

    async def count_lookups(self, block):
        """Waits for a step, whose dependencies end once the wait has sent BLOCK, which this word replaces."""
        self.patch("_waits.BLOCK_MS", 60_000)
        lookups = []

        def replace(request):
            if b"XQ.JOB" in request:
                lookups.append(request)
            return request.replace(b"BLOCK", block) if b"NAME" in request else request

        async def after_block(n, _):
            await until(lambda: any(b"BLOCK" in lookup for lookup in lookups))
            return n

        await self.start_worker(after_block)
        flow, last = fan_in(self.queue)
        await flow.add()
        queue = self.open(url=self.proxy(on_request=replace).url)
        self.assertEqual(await total.result_async(queue, last.id, timeout=60), [1, 2])
        return len(lookups)
