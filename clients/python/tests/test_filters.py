"""Workers that name a filter."""

import asyncio
from typing import Any

from fixtures import Case, db, until, url

import millrace
from millrace._filter import OwnFilter

MAILS = {"kind": "mail"}
REPORTS = {"kind": "report"}


def info(name: str) -> str:
    return str(db.execute_command("XQ.INFO", name)).replace("b'", "").replace("',", "").replace("'", "")


class FilterTest(Case):
    async def start(self, name: str = "", **options: Any) -> millrace.Worker:
        """Starts a worker whose result is the attempt, and waits until its group has a consumer."""
        ready = asyncio.Event()
        worker: millrace.Worker = self.work(lambda job: job.attempt, name, history=600, on_ready=ready.set, **options)
        await asyncio.wait_for(ready.wait(), 60)
        await until(lambda: "consumers 0" not in info(name or self.name))
        return worker

    async def test_filter_of_a_group_in_use_changes_only_with_replace_filter(self) -> None:
        cases: list[tuple[dict[str, str] | None, dict[str, str], str]] = [
            (MAILS, REPORTS, "with FILTER kind mail, but this worker has FILTER kind report; give it a group of its"),
            (None, REPORTS, "in use with no filter"),
            (MAILS, {}, "this worker has no filter"),
        ]
        for n, (first, second, message) in enumerate(cases):
            with self.subTest(message):
                name = f"{self.name}{n}"
                await self.start(name, filter=first)

                with self.assertRaisesRegex(ValueError, message):
                    await asyncio.wait_for(millrace.Worker(name, print, url=url, filter=second).serve(), 60)
                self.assertEqual("FILTER kind mail" in info(name), first is not None)

                await self.start(name, filter=second, replace_filter=True)
                self.assertNotIn("FILTER kind mail", info(name))
                self.assertEqual("FILTER kind report" in info(name), bool(second))

    async def test_filter_is_the_same_with_its_terms_in_another_order(self) -> None:
        await self.start(filter={"kind": ["a", "b"], "region": "eu"})
        await self.start(filter={"region": ["eu"], "kind": ["b", "a"]})
        await self.start()

    def test_replace_filter_needs_a_filter(self) -> None:
        with self.assertRaisesRegex(ValueError, "filter must be set along with replace_filter"):
            millrace.Worker(self.name, print, url=url, replace_filter=True)

    async def test_other_jobs_are_returned_after_another_client_has_replaced_the_filter(self) -> None:
        worker = await self.start(filter=MAILS)
        db.execute_command("XQ.ALTER", self.name, "GROUP", "workers", "FILTER", "kind", "*")
        report = await self.queue.add(REPORTS)
        await self.result(await self.queue.add(MAILS))
        await worker.close()

        self.assertNotEqual((await self.queue.job(report)).state, "done")
        self.assertIn("now has FILTER kind *", "".join(self.log))
        await self.start()
        self.assertEqual(await self.result(report), "1")

    async def test_job_that_was_pending_before_the_filter_runs(self) -> None:
        id = await self.queue.add(REPORTS)
        db.xgroup_create(self.name, "workers", 0)
        db.execute_command("XQ.SET", self.name, "GROUP", "workers", "ACKWAIT", 60000)
        db.xreadgroup("workers", "earlier", {self.name: ">"})
        db.execute_command("XQ.NACK", self.name, "workers", "earlier", "SILENT", "IDS", 1, id)

        await self.start(filter=MAILS, replace_filter=True)
        self.assertEqual(await self.result(id), "1")

    def test_patterns_match_the_values_that_the_server_matches(self) -> None:
        values = ["", "a", "a.", "a.b", "a.b.c", "a..c", "ab", "a*", "*", ">", "a.*", "a\\.b", "a.b\n", "a+"]
        for value in values:
            db.xadd(self.name, {"kind": value})

        for pattern in ["a", "*", ">", "a.*", "a.>", "a.*.c", "a*", r"\*", r"\>", r"a\.*", r"a\\.*", "a+", "a."]:
            _, entries = db.execute_command("XQ.RANGE", self.name, "-", "+", "FILTER", "kind", pattern)
            own = OwnFilter({"kind": pattern})
            matched = [value for value in values if own.matches(millrace.Job("1-0", {"kind": value}, 1))]
            self.assertEqual(matched, [fields[1].decode() for _, fields in entries], pattern)
