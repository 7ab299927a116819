"""Runs apart from the other tests, because MILLRACE must be release 0.5.0."""

import redis
from fixtures import Case, db, until, url

import millrace


class OldServerTest(Case):
    async def test_new_features_name_the_release_that_they_need(self):
        id = await self.queue.add({"n": 1})
        for call in "job", "result", "abort":
            with self.assertRaisesRegex(redis.ResponseError, f"{call} needs Millrace 0.6"):
                await getattr(self.queue, call)(id)
        for option in "history", "history_bytes":
            with self.assertRaisesRegex(redis.ResponseError, f"{option} needs Millrace 0.6"):
                await millrace.Worker(self.name, print, url=url, **{option: 2000}).serve()

        async def handle(job):
            job.progress(1)
            await until(lambda: "progress needs Millrace 0.6" in str(logs.output))

        with self.assertLogs("millrace") as logs:
            self.work(handle, max_attempts=1)
            await until(lambda: logs.output and db.xpending(self.name, "workers")["pending"] == 0)
        self.assertEqual(await self.queue.counts(), millrace.Counts(done=1))

    async def test_other_features_work(self):
        await self.queue.add_many({"n": n} for n in (2, 1, 0))
        await self.queue.add({"n": 1}, id="hourly", every=3600)
        self.work(lambda job: 1 / int(job.fields["n"]), max_attempts=2, backoff=(0, 0), timeout=600)
        await self.dead_errors(1)
        self.assertEqual(await self.queue.counts(), millrace.Counts(scheduled=1, dead=1, done=2))
