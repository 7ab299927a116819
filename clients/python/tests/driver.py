"""Runs the package for the scenarios in integration/workers, whose doc.go describes the protocol."""

import asyncio
import concurrent.futures
import contextvars
import json
import os
import signal
import sys
import time
from datetime import datetime, timedelta, timezone
from typing import Any

# redis-py imports OpenTelemetry if it is installed, which takes a quarter of a driver's start.
if not json.loads(sys.argv[2]).get("telemetry"):
    sys.modules["opentelemetry"] = None

import millrace

# The queues to which the handlers of a worker add jobs.
own_queue: millrace.Queue
parts_queue: millrace.Queue


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode(errors="replace"))


class Unprintable(BaseException):
    def __str__(self) -> str:
        raise self

    def __bool__(self) -> bool:
        return False


def add_successor(job: millrace.Job) -> None:
    own_queue.add({**job.fields, "n": "successor", "do": "ok"}, id=job.fields["n"], delay=0.001)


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
    if do == "cause":
        raise RuntimeError("boom") from OSError("root cause")
    if do == "odd-error":
        raise SystemExit if job.attempt == 1 else Unprintable
    if do == "successor":
        add_successor(job)
    if do == "detached-successor":
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(contextvars.Context().run, add_successor, job).result()
    if do == "progress":
        job.progress("half")
    return do in ("wait", "stubborn", "progress")


def pause(job):
    return int(job.fields.get("ms", 0)) / 1000 if job.fields.get("do") in ("sleep", "crash") else 0


def end(job):
    do = job.fields.get("do")
    if do == "crash":
        os.kill(os.getpid(), signal.SIGKILL)
    say("END", job.id)
    return job.fields["text"] * int(job.fields.get("times", 1)) if do == "result" else None


def is_waiting(job):
    return not os.path.exists(job.fields["file"])


def plain(job):
    waits = begin(job)
    while waits and is_waiting(job):
        if job.cancelled.is_set() and job.fields["do"] != "stubborn":
            say("CANCELLED", job.id)
            raise RuntimeError("cancelled")
        time.sleep(0.01)
    if pause(job):
        time.sleep(pause(job))
    return end(job)


async def asynchronous(job):
    waits = begin(job)
    while waits and is_waiting(job):
        try:
            await asyncio.sleep(0.01)
        except asyncio.CancelledError:
            if job.fields["do"] != "stubborn":
                say("CANCELLED", job.id)
                raise
    if pause(job):
        await asyncio.sleep(pause(job))
    return end(job)


def plain_step(fields: dict[str, str], job: millrace.Job) -> object:
    job.fields = fields
    return plain(job)


async def asynchronous_step(fields: dict[str, str], job: millrace.Job) -> object:
    job.fields = fields
    return await asynchronous(job)


def countdown(n: int, _: millrace.Job) -> int:
    if n > 0:
        millrace.JobType("countdown").add(own_queue, n - 1, id="countdown", delay=(n - 2) / 1000)
    return n


def native(*_: object) -> object:
    moment = datetime(2030, 1, 2, 4, 4, 5, 678_000, timezone(timedelta(hours=1)))
    return {"bytes": bytes([0, 251, 255]), "time": moment, "number": 2**53 + 1}


def fan_out(queue: millrace.Queue, count: int, job: millrace.Job) -> tuple[millrace.Workflow, millrace.Step]:
    """Adds a workflow with the job's ID, and fails the first attempt."""
    flow = queue.workflow(job.id)
    last = flow.step(millrace.JobType("results/%"), "echo", after=echo_steps(flow, count))
    flow.add()
    if job.attempt == 1:
        raise RuntimeError("boom")
    return flow, last


def echo_steps(flow: millrace.Workflow | millrace.AsyncWorkflow, count: int) -> list[millrace.Step]:
    return [flow.step(millrace.JobType("echo"), n) for n in range(count)]


def end_continuation(count: int, job: millrace.Job, id: str) -> str:
    if count % 2 == 1 and job.attempt == 1:
        raise RuntimeError("boom")
    return id


def plain_continue(count: int, job: millrace.Job) -> str:
    first = job.workflow()
    parts = echo_steps(first, count)
    first.add()

    second = job.workflow()
    second.step(millrace.JobType("echo"), count, after=parts)
    second.add()
    return end_continuation(count, job, second.id)


async def asynchronous_continue(count: int, job: millrace.Job) -> str:
    first = await job.workflow()
    parts = echo_steps(first, count)
    await first.add()

    second = await job.workflow()
    second.step(millrace.JobType("echo"), count, after=parts)
    await second.add()
    return end_continuation(count, job, second.id)


def outcomes(type: str, job: millrace.Job) -> object:
    return [[each.id, each.state, each.result, each.dropped] for each in millrace.JobType(type).dependencies(job)]


TYPES: dict[str, Any] = {
    "fan-out": lambda count, job: fan_out(own_queue, count, job)[1].id,
    "fan-out-to": lambda count, job: fan_out(parts_queue, count, job)[0].id,
    "continue": plain_continue,
    "results/%": lambda type, job: millrace.JobType(type).results(job),
    "outcomes": outcomes,
    "echo": lambda data, _: data,
    "tenant": lambda _, job: job.fields.get("tenant", ""),
    "increment": lambda n, _: n + 1,
    "countdown": countdown,
    "native": native,
    "step": plain_step,
}
ASYNC_TYPES: dict[str, Any] = {"step": asynchronous_step, "continue": asynchronous_continue}


def plain_typed(job: millrace.Job) -> object:
    typed = millrace.parse_typed_job(job)
    return millrace.encode_result(TYPES[typed.type](typed.data, job))


async def asynchronous_typed(job: millrace.Job) -> object:
    typed = millrace.parse_typed_job(job)
    if typed.type not in ASYNC_TYPES:
        return plain_typed(job)
    return millrace.encode_result(await ASYNC_TYPES[typed.type](typed.data, job))


def print_spans():
    from opentelemetry import trace
    from opentelemetry.sdk.trace import SpanProcessor, TracerProvider

    class Printer(SpanProcessor):
        def on_end(self, span):
            say("SPAN", span.name.split()[0], f"{span.context.trace_id:032x}")

    provider = TracerProvider()
    provider.add_span_processor(Printer())
    trace.set_tracer_provider(provider)


def connection(options):
    found = {"url": options["url"]} if options.get("url") else {}
    found["group"] = options.get("group", "workers")
    if ca := options.get("ca"):
        found["url"] += f"?ssl_ca_certs={ca}"
    if options.get("telemetry"):
        print_spans()
        found["telemetry"] = True
    if sentinel := options.get("sentinel"):
        addresses = [(host, int(port)) for host, port in (address.rsplit(":", 1) for address in sentinel["addresses"])]
        found["sentinel"] = millrace.Sentinel(addresses, sentinel["name"], sentinel.get("password") or None)
    return found


def seconds(ms):
    return None if ms is None else ms / 1000


def typed_worker(options: dict[str, Any], limits: dict[str, Any], shared: dict[str, Any]) -> millrace.TypedWorker:
    types = TYPES | ASYNC_TYPES if options.get("handler") == "async" else TYPES
    handlers = [millrace.JobType(name, **limits).handle(run) for name, run in types.items()]
    strict = millrace.JobType("strict", **limits | {"max_attempts": 2}, timeout=seconds(options.get("timeoutMs")))
    assert shared.pop("group") == "workers"
    handlers.append(strict.handle(types["step"]))
    return millrace.TypedWorker(
        options["stream"],
        [handler for handler in handlers if not options.get("types") or handler.type in options["types"]],
        **shared,
        prioritized="priorityBy" in options,
        fair=options.get("fair", False),
        tenant_limit=options.get("tenantLimit"),
    )


def new_worker(options: dict[str, Any], connected: dict[str, Any]) -> millrace.Worker | millrace.TypedWorker:
    limits = {}
    if "maxAttempts" in options:
        limits["max_attempts"] = options["maxAttempts"]
    if "backoffMs" in options:
        limits["backoff"] = tuple(map(seconds, options["backoffMs"]))
    rate, filter = options.get("rate"), options.get("filter")
    max_age = seconds(options.get("retentionMaxAgeMs"))
    shared = connected | {
        "concurrency": options.get("concurrency", 1),
        "drain": seconds(options.get("drainMs", 25000)),
        "on_ready": lambda: say("READY"),
        "ack_wait": seconds(options.get("ackWaitMs")),
        "history": seconds(options.get("historyMs")),
        "rate": rate and (rate[0], seconds(rate[1])),
        "per_shard": options.get("perShard"),
        "retention": max_age and millrace.Retention(max_age=max_age),
    }
    if options.get("typed") and not options.get("parses"):
        return typed_worker(options, limits, shared)
    in_thread, in_loop = (plain_typed, asynchronous_typed) if options.get("typed") else (plain, asynchronous)
    return millrace.Worker(
        options["stream"],
        in_loop if options.get("handler") == "async" else in_thread,
        **shared,
        **limits,
        order_by=options.get("orderBy"),
        batch=options.get("batch"),
        exclusive=options.get("exclusive"),
        timeout=seconds(options.get("timeoutMs")),
        priority_by=options.get("priorityBy"),
        fair_by=options.get("fairBy"),
        filter=filter and {"unset": {}}.get(filter, {"customer": filter}),
        replace_filter=bool(filter and options.get("replaceFilter")),
    )


def work(options):
    global own_queue, parts_queue
    connected = connection(options)
    own_queue = millrace.Queue(options["stream"], **connected)
    parts_queue = millrace.Queue(options["stream"] + ".parts", **connected)
    new_worker(options, connected).run()
    say("CLOSED")


class InThreads:
    """Gives a Queue the methods of an AsyncQueue."""

    def __init__(self, name, **options):
        self.queue = millrace.Queue(name, **options)
        self.threads = concurrent.futures.ThreadPoolExecutor(1000)

    def __getattr__(self, name):
        async def call(*args, **options):
            return await asyncio.wrap_future(self.threads.submit(getattr(self.queue, name), *args, **options))

        return call


async def add_typed(queue: millrace.AsyncQueue | InThreads, request: dict[str, Any]) -> str:
    kind, data = millrace.JobType(request["type"]), json.loads(request["data"])
    options = {name: request.get(name) for name in ("id", "key", "unique", "priority", "tenant", "cron")}
    options["every"] = seconds(request.get("everyMs"))
    options["time_zone"] = request.get("timeZone")
    options["delay"] = seconds(request.get("delayMs"))
    if isinstance(queue, InThreads):
        return kind.add(queue.queue, data, **options)
    return await kind.add_async(queue, data, **options)


def workflow_of(queue: millrace.AsyncQueue | InThreads, id: str) -> millrace.Workflow | millrace.AsyncWorkflow:
    return (queue.queue if isinstance(queue, InThreads) else queue).workflow(id)


async def outcome_of(value: Any) -> Any:
    return await value if asyncio.iscoroutine(value) else value


async def add_workflow(queue: millrace.AsyncQueue | InThreads, request: dict[str, Any]) -> str:
    flow = workflow_of(queue, request["id"])
    added: list[millrace.Step] = []
    for step in request["steps"]:
        options = {"after": [added[i] for i in step.get("after", [])], "always": step.get("always", False)}
        options["tenant"] = step.get("tenant")
        added.append(flow.step(millrace.JobType(step["type"]), json.loads(step["data"]), **options))
    await outcome_of(flow.add())
    return added[-1].id


async def call_workflow(flow: millrace.Workflow | millrace.AsyncWorkflow, action: str) -> object:
    if action == "steps":
        steps = flow.steps() if isinstance(flow, millrace.Workflow) else [step async for step in flow.steps()]
        return [{"name": step.name, "type": step.type, "state": step.state, "after": step.after} for step in steps]

    value = await outcome_of(getattr(flow, action)())
    if not isinstance(value, millrace.WorkflowStatus):
        return value
    counts = {"done": value.counts.done, "cancelled": value.counts.cancelled}
    return {"id": value.id, "state": value.state, "steps": value.steps} | counts


async def typed_result(queue: millrace.AsyncQueue | InThreads, id: str, type: str | None) -> object:
    if isinstance(queue, InThreads):
        return (millrace.JobType(type).result if type else millrace.typed_result)(queue.queue, id)
    return await (millrace.JobType(type).result_async if type else millrace.typed_result_async)(queue, id)


async def answer(queue, request, timeout):
    id = request.get("id")
    jobs = ({"n": str(n), "customer": "c"} for n in range(request.get("count", 0)))
    match request.get("op"):
        case "job":
            job = await queue.job(id)
            return f"{job.state}, result dropped" if job.result_dropped else job.state
        case "results":
            ends = await asyncio.gather(*(queue.result(job["n"]) for job in jobs), return_exceptions=True)
            return sum(isinstance(end, millrace.JobFailedError) for end in ends)
        case "result":
            return await queue.result(id) or ""
        case "typed-add":
            return await add_typed(queue, request)
        case "typed-result":
            return json.dumps(await typed_result(queue, id, request.get("type")))
        case "workflow":
            return await add_workflow(queue, request)
        case "workflow-op":
            return json.dumps(await call_workflow(workflow_of(queue, id), request["action"]))
        case "abort":
            return json.dumps(await queue.abort(id))
        case "counts":
            counts = await queue.counts()
            return f"{counts.waiting} {counts.running} {counts.scheduled}"
        case "many":
            return await queue.add_many(jobs, timeout=timeout)
        case "burst":
            ends = await asyncio.gather(*(queue.add(job, timeout=timeout) for job in jobs), return_exceptions=True)
            added = sum(isinstance(end, str) for end in ends)
            unknown = sum(isinstance(end, millrace.UnknownOutcomeError) for end in ends)
            return f"{added} {unknown} {len(ends) - added - unknown}"
    return await queue.add(
        request["fields"],
        id=id,
        delay=seconds(request.get("delayMs")),
        every=seconds(request.get("everyMs")),
        cron=request.get("cron"),
        time_zone=request.get("timeZone"),
        timeout=timeout,
    )


def add(options):
    kind = millrace.AsyncQueue if options.get("handler") == "async" else InThreads
    queue = kind(options["stream"], **connection(options))
    for line in sys.stdin:
        try:
            say("OK", asyncio.run(answer(queue, json.loads(line), seconds(options.get("addTimeoutMs", 30000)))))
        except millrace.JobUnknownError:
            say("OK", "!unknown")
        except millrace.JobFailedError as error:
            say(*("ERROR", error) if error.job.state == "unknown" else ("OK", f"!{error.job.state}"))
        except millrace.UnknownWorkflowError:
            say("OK", "!unknown-workflow")
        except millrace.WorkflowCancelledError:
            say("OK", "!workflow-cancelled")
        except millrace.ResultDroppedError:
            say("OK", "!dropped")
        except millrace.NoHistoryError:
            say("OK", "!no history")
        except millrace.UnknownOutcomeError:
            say("UNKNOWN")
        except Exception as error:
            say("ERROR", error)
    asyncio.run(queue.close())


{"work": work, "add": add}[sys.argv[1]](json.loads(sys.argv[2]))
