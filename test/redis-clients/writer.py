"""python3 writer.py PORT PREFIX: uses redis-py, then writes until it is stopped.

test/system/redis/programs.ts describes what a writer prints.
"""

import itertools
import sys
import time

import redis


def check(client: redis.Redis, other: redis.Redis, own: str) -> None:
    assert client.set(f"{own}-lock", "me", nx=True, ex=3600)
    assert client.set(f"{own}-lock", "you", nx=True, ex=3600) is None
    assert client.getex(f"{own}-lock", persist=True) == b"me"
    assert client.info()["role"] == "master"

    with client.lock(f"{own}-held", timeout=3600) as lock:
        assert not other.lock(f"{own}-held").acquire(blocking=False)
        lock.extend(3600)
        assert client.ttl(f"{own}-held") > 3600
    assert not client.exists(f"{own}-held")

    # It sends all of these 10 MB before it reads a reply.
    pipeline = client.pipeline(transaction=False)
    for _ in range(10_000):
        pipeline.getset(f"{own}-large", b"\xff" * 1000)
    assert pipeline.execute()[-1] == b"\xff" * 1000

    attempts = []

    def double(pipe: redis.client.Pipeline) -> None:
        attempts.append(pipe.get(f"{own}-n"))
        if len(attempts) == 1:
            other.incr(f"{own}-n", 21)
        pipe.multi()
        pipe.set(f"{own}-n", 2 * int(attempts[-1] or 0))

    client.transaction(double, f"{own}-n")
    assert (attempts, client.get(f"{own}-n")) == ([None, b"21"], b"42")
    assert len(set(client.scan_iter(match=f"{own}-*", count=1000))) == 3


def main() -> None:
    port, prefix = int(sys.argv[1]), sys.argv[2]
    client = redis.Redis("127.0.0.1", port, socket_timeout=120)
    check(client, redis.Redis("127.0.0.1", port, protocol=2), prefix)
    for number in itertools.count():
        try:
            client.set(f"{prefix}:{number}", f"value {number}.")
            print(f"ack {number}", flush=True)
        except redis.RedisError as error:
            print(f"error {error}", flush=True)
        time.sleep(0.02)


main()
