"""Celery with Sentinel: the producer, or with the argument "worker" the worker."""

import sys

from celery import Celery

from harness import SENTINELS, finish, serve

app = Celery("celery_jobs", broker=";".join(f"sentinel://{host}:{port}/1" for host, port in SENTINELS))
app.conf.broker_transport_options = {
    "master_name": "mymaster",
    "sentinel_kwargs": {"password": "sentinel-secret", "socket_timeout": 0.5, "socket_connect_timeout": 0.5, "retry": None},
    "socket_timeout": 2,
    "socket_connect_timeout": 1,
}
job = app.task(name="finish")(finish)

if sys.argv[1:] == ["worker"]:
    app.worker_main(["worker", "--concurrency", "1"])
else:
    serve(job.delay)
