"""Runs the package for the scenarios in integration/workers, whose doc.go describes the protocol."""

import asyncio
import contextlib
import json
import os
import signal
import sys
import time

import millrace


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode(errors="replace"))


def begin(job):
    """Runs the behaviors that end at once. Returns whether the job waits for its file."""
    say("START", job.id, job.attempt, job.fields.get("n", ""))
    do = job.fields.get("do")
    if do == "fail" or (do == "fail-once" and job.attempt == 1):
        raise RuntimeError("boom")
    if do == "permanent":
        raise millrace.PermanentError("boom")
    if do == "retry-after" and job.attempt == 1:
        raise millrace.RetryAfter(int(job.fields["ms"]) / 1000)
    if do == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    return do in ("wait", "stubborn")


def is_waiting(job):
    return not os.path.exists(job.fields["file"])


def plain(job):
    waits = begin(job)
    while waits and is_waiting(job):
        if job.cancelled.is_set() and job.fields["do"] == "wait":
            say("CANCELLED", job.id)
            raise RuntimeError("cancelled")
        time.sleep(0.01)
    say("END", job.id)


async def asynchronous(job):
    waits = begin(job)
    while waits and is_waiting(job):
        try:
            await asyncio.sleep(0.01)
        except asyncio.CancelledError:
            if job.fields["do"] == "wait":
                say("CANCELLED", job.id)
                raise
    say("END", job.id)


def connection(options):
    found = {"url": options["url"]} if options.get("url") else {}
    if sentinel := options.get("sentinel"):
        addresses = [(host, int(port)) for host, port in (address.rsplit(":", 1) for address in sentinel["addresses"])]
        found["sentinel"] = millrace.Sentinel(addresses, sentinel["name"], sentinel.get("password") or None)
    return found


def seconds(ms):
    return None if ms is None else ms / 1000


def work(options):
    backoff = options.get("backoffMs")
    millrace.Worker(
        options["stream"],
        asynchronous if options.get("handler") == "async" else plain,
        **connection(options),
        group=options.get("group", "workers"),
        concurrency=options.get("concurrency", 1),
        drain=seconds(options.get("drainMs", 25000)),
        on_ready=lambda: say("READY"),
        ack_wait=seconds(options.get("ackWaitMs")),
        max_attempts=options.get("maxAttempts"),
        backoff=backoff and (seconds(backoff[0]), seconds(backoff[1])),
        order_by=options.get("orderBy"),
        batch=options.get("batch"),
        exclusive=options.get("exclusive"),
    ).run()
    say("CLOSED")


def add(options):
    with contextlib.closing(millrace.Queue(options["stream"], **connection(options))) as queue:
        for line in sys.stdin:
            job = json.loads(line)
            try:
                result = queue.add(
                    job["fields"],
                    id=job.get("id"),
                    delay=seconds(job.get("delayMs")),
                    cron=job.get("cron"),
                    time_zone=job.get("timeZone"),
                )
                say("OK", result)
            except millrace.UnknownOutcomeError:
                say("UNKNOWN")
            except Exception as error:
                say("ERROR", error)


{"work": work, "add": add}[sys.argv[1]](json.loads(sys.argv[2]))
