"""redis-py writes through Sentinel."""

from redis.sentinel import Sentinel

from harness import SENTINELS, serve

sentinel = Sentinel(SENTINELS, sentinel_kwargs={"password": "sentinel-secret", "socket_timeout": 0.5})
master = sentinel.master_for("mymaster", socket_timeout=1)
serve(lambda key: master.set(key, 1))
