"""The redis-py workload of the clients/... cases. doc.go describes the interface."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import redis


def call(client: redis.Redis, ids: range, deadline: float) -> int:
    """Runs a transaction for each ID until the deadline, and returns how many it ran."""
    units = 0
    for unit in ids:
        if time.monotonic() >= deadline:
            break
        pipeline = client.pipeline()
        pipeline.xadd("stream", {"f": os.urandom(100)})
        pipeline.hset("hash", str(unit), "done")
        pipeline.execute()
        units += 1
    return units


def main() -> None:
    client = redis.Redis(host=os.environ["BENCH_HOST"], port=int(os.environ["BENCH_PORT"]))
    callers = int(os.environ["BENCH_CALLERS"])
    ids = range(int(os.environ["BENCH_UNITS"]))
    began = time.monotonic()
    cpu_before = time.process_time()
    deadline = began + int(os.environ["BENCH_MILLISECONDS"]) / 1000
    with ThreadPoolExecutor(callers) as threads:
        results = [threads.submit(call, client, ids[caller::callers], deadline) for caller in range(callers)]
        units = sum(result.result() for result in results)
    print(units, time.monotonic() - began, time.process_time() - cpu_before)


if __name__ == "__main__":
    main()
