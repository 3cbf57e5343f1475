"""Counts visits with redis-py, which sends a command again after a connection error."""

from uuid import uuid4

from redis import Redis
from redis.backoff import NoBackoff
from redis.retry import Retry

COUNT_ONCE = """
if redis.call('SET', KEYS[2], 1, 'NX', 'EX', 3600) then redis.call('INCR', KEYS[1]) end
"""


def count_naively(redis):
    redis.incr("visits")


def count_once(redis):
    redis.eval(COUNT_ONCE, 2, "visits", f"visit:{uuid4()}")


def check(cluster, count):
    with Redis(cluster.host, cluster.port, retry=Retry(NoBackoff(), 10)) as redis:
        for _ in range(10):
            count(redis)
        assert int(redis.get("visits")) == 10


def test_buggy(apex_cluster):
    check(apex_cluster, count_naively)


def test_fixed(apex_cluster):
    check(apex_cluster, count_once)
