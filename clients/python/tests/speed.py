"""Prints the jobs per second of a worker with empty handlers and concurrency 50, for bench.

    speed.py <millrace | the name of a Celery pool> jobs host:port

For Millrace it prints a rate for plain handlers, and one for async handlers. Celery has only the former.
With TYPED=1 in the environment, it measures a TypedWorker.
"""

import asyncio
import itertools
import multiprocessing
import os
import signal
import sys
import time
import warnings

library, jobs, url = sys.argv[1], int(sys.argv[2]), f"redis://{sys.argv[3]}"


def measure_millrace(stream, is_async):
    import millrace

    kind = millrace.JobType("job") if os.environ.get("TYPED") else None

    async def add():
        queue = millrace.AsyncQueue(stream, url=url)
        for added in range(0, jobs, 500):
            batch = ({"number": n} for n in range(added, min(added + 500, jobs)))
            await asyncio.gather(*(kind.add_async(queue, job) if kind else queue.add(job) for job in batch))
        await queue.close()

    def handle(*_):
        call = next(calls)
        if call in (1, jobs):
            times.append(time.monotonic())
        if call == jobs:
            worker.stop()

    async def handle_async(*_):
        handle()

    asyncio.run(add())
    calls, times = itertools.count(1), []
    handler = handle_async if is_async else handle
    if kind:
        worker = millrace.TypedWorker(stream, [kind.handle(handler)], url=url, concurrency=50)
    else:
        worker = millrace.Worker(stream, handler, url=url, concurrency=50)
    worker.run()
    return jobs / (times[1] - times[0])


def measure_celery(pool):
    import celery
    import celery.exceptions

    app = celery.Celery(broker=url)
    app.conf.task_acks_late = True  # as in Millrace, a job survives its worker
    app.conf.worker_prefetch_multiplier = 100
    app.conf.worker_enable_remote_control = False
    app.conf.task_default_queue = pool  # all pools are measured on one server
    calls, times, main = multiprocessing.Value("i"), multiprocessing.Array("d", 2), os.getpid()

    @app.task(name="handle", ignore_result=True)
    def handle(number):
        with calls.get_lock():
            calls.value += 1
            if calls.value == 1:
                times[0] = time.monotonic()
            if calls.value == jobs:
                times[1] = time.monotonic()
                os.kill(main, signal.SIGTERM)

    for n in range(jobs):
        handle.delay(n)
    os.environ["C_FORCE_ROOT"] = "1"
    warnings.simplefilter("ignore", celery.exceptions.SecurityWarning)
    options = {"without_mingle": True, "without_gossip": True, "without_heartbeat": True}
    app.Worker(pool=pool, concurrency=50, quiet=True, loglevel="ERROR", redirect_stdouts=False, **options).start()
    return jobs / (times[1] - times[0])


results = os.fdopen(os.dup(1), "w")
os.dup2(2, 1)  # Celery prints its shutdown message to standard output
if library == "millrace":
    print(measure_millrace("plain", False), measure_millrace("async", True), file=results, flush=True)
else:
    print(measure_celery(library), file=results, flush=True)
