"""An application for gunicorn --preload. Its objects are made and used before the fork."""

import asyncio
import os
import threading

import millrace

url = os.environ["QUEUE_URL"]
queue = millrace.Queue("jobs", url=url)
async_queue = millrace.AsyncQueue("jobs", url=url)
worker = millrace.Worker("jobs", lambda job: job.fields["text"], url=url, concurrency=4, history=600)

queue.add({"text": "preloaded"})
asyncio.run(async_queue.add({"text": "preloaded"}))


def app(request, respond):
    """Passes the path through a job of each queue."""
    text = queue.result(queue.add({"text": request["PATH_INFO"]}), timeout=60)
    id = asyncio.run(async_queue.add({"text": text}))
    text = asyncio.run(async_queue.result(id, timeout=60))
    respond("200 OK", [])
    return [text.encode()]


def post_worker_init(process):
    process.jobs = threading.Thread(target=worker.run, daemon=True)
    process.jobs.start()


def worker_exit(_, process):
    worker.stop()
    process.jobs.join()
