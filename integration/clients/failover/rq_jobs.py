"""RQ with Sentinel: the producer, or with the argument "worker" the worker."""

import sys

from redis.sentinel import Sentinel
from rq import Queue, Worker

from harness import SENTINELS, finish, serve

sentinel = Sentinel(SENTINELS, sentinel_kwargs={"password": "sentinel-secret", "socket_timeout": 0.5, "socket_connect_timeout": 0.5, "retry": None})

if sys.argv[1:] == ["worker"]:
    # BLPOP blocks for the worker's TTL minus 15 seconds. The socket timeout must be longer.
    connection = sentinel.master_for("mymaster", db=1, socket_timeout=3, socket_connect_timeout=1)
    Worker(["default"], connection=connection, default_worker_ttl=17).work(logging_level="WARNING")
else:
    queue = Queue(connection=sentinel.master_for("mymaster", db=1, socket_timeout=1))
    serve(lambda key: queue.enqueue(finish, key))
