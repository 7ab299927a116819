"""Runs export jobs: sums a dataset by region, and writes the totals as a CSV report."""

import csv
import logging
import os
from collections import defaultdict
from datetime import timedelta
from pathlib import Path
from tempfile import TemporaryDirectory

from millrace import Job, PermanentError, Retention, TypedWorker

from config import DATASETS, REPORTS, ROW_SECONDS, URL
from job_types import Export, export


def run_export(data: Export, job: Job) -> str:
    logging.info("job %s: attempt %d", job.id, job.attempt)
    rows = read_rows(data, job.attempt)
    totals: dict[str, int] = defaultdict(int)
    for number, row in enumerate(rows, start=1):
        job.progress({"attempt": job.attempt, "row": number, "rows": len(rows)})
        totals[row["region"]] += parse_amount(row)
        if job.cancelled.wait(ROW_SECONDS):  # the wait simulates slow work
            logging.info("job %s: stopped", job.id)
            raise RuntimeError("export stopped")
    name = f"{job.id}.csv"
    write_report(name, totals)
    return name


def read_rows(data: Export, attempt: int) -> list[dict[str, str]]:
    if data["outage"] and attempt == 1:
        raise ConnectionError("simulated database outage")
    path = DATASETS.get(data["dataset"])
    if path is None:
        raise PermanentError("unknown dataset")
    with path.open(newline="", encoding="utf-8") as file:
        return list(csv.DictReader(file, restval=""))


def parse_amount(row: dict[str, str]) -> int:
    try:
        return int(row["amount"])
    except ValueError:
        raise PermanentError(f"order {row['order']}: invalid amount {row['amount']!r}") from None


def write_report(name: str, totals: dict[str, int]) -> None:
    with TemporaryDirectory(dir=REPORTS) as directory:
        draft = Path(directory, name)
        with draft.open("w", newline="", encoding="utf-8") as file:
            writer = csv.writer(file)
            writer.writerow(["region", "total"])
            writer.writerows(sorted(totals.items()))
        draft.replace(REPORTS / name)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    REPORTS.mkdir(exist_ok=True)
    worker = TypedWorker(
        "exports",
        [export.handle(run_export)],
        url=URL,
        concurrency=4,
        ack_wait=10,
        history=timedelta(days=7),
        retention=Retention(max_age=timedelta(days=7)),
        on_ready=lambda: logging.info("worker ready, process ID %d", os.getpid()),
    )
    worker.run()
