"""Counts on the stream kv with redis-py until Ctrl-C. Stop, freeze and kill agents meanwhile: no acknowledged count is lost."""
import functools, itertools, json, os, time
from urllib.parse import urlencode
from urllib.request import urlopen

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

NODE = os.environ.get("EVENKEEL_ENDPOINTS", "127.0.0.1:7401").split(",")[0]
STREAM = "kv"


@functools.cache
def client_at(host, port):
    # By default, redis-py sends a command again if its connection closes, and that could count twice.
    no_resending = Retry(NoBackoff(), 0)
    return redis.Redis(host, port, password=os.environ["VALKEY_PASSWORD"], retry=no_resending, socket_timeout=5)


@functools.lru_cache(100_000)
def leader_of(key):
    """Returns a client for the gate of the key's shard, on the host that leads it."""
    with urlopen(f"http://{NODE}/v1/resources/stream/{STREAM}/resolve?{urlencode({'key': key})}", timeout=5) as answer:
        found = json.load(answer)
    host, first_port = found["addresses"][STREAM].rsplit(":", 1)
    return client_at(host, int(first_port) + int(found["shardId"].rsplit("/", 1)[1]))


for request in itertools.count():
    key = f"visitor-{request % 10}"
    try:
        print(key, leader_of(key).incr(key), flush=True)
    except (redis.ConnectionError, redis.TimeoutError, OSError) as error:
        print(key, "may or may not have been counted:", error, flush=True)
        leader_of.cache_clear()  # The shard may have a new leader.
    time.sleep(0.2)
