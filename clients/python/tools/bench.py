"""Usage: bench.py [--async] apex|redis HOST:PORT get|put DEPTH SECONDS

Sends DEPTH requests, waits for all of them, and repeats. Both clients use their pipeline call.
"""

import asyncio
import json
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent.parent))

from apex_kv import ApexClient, AsyncApexClient, Command

KEYS = [f"key:{index}" for index in range(1000)]
VALUE = "v" * 100
IS_ASYNC = "--async" in sys.argv
store, address, operation, depth, seconds = (it for it in sys.argv[1:] if it != "--async")
Batch = Callable[[str, list[str]], Any]


def apex() -> Batch:
    client = AsyncApexClient(address) if IS_ASYNC else ApexClient(address)

    def batch(operation: str, keys: list[str]) -> Any:
        if len(keys) == 1:
            return client.get(keys[0]) if operation == "get" else client.put(keys[0], VALUE)
        if operation == "get":
            return client.pipeline([Command.get(key) for key in keys])
        return client.pipeline([Command.put(key, VALUE) for key in keys])

    return batch


def redis() -> Batch:
    import redis.asyncio

    client = (redis.asyncio if IS_ASYNC else redis).from_url(f"redis://{address}")

    def batch(operation: str, keys: list[str]) -> Any:
        target = client if len(keys) == 1 else client.pipeline(transaction=False)
        for key in keys:
            result = target.get(key) if operation == "get" else target.set(key, VALUE)
        return result if len(keys) == 1 else target.execute()

    return batch


async def main() -> None:
    batch = apex() if store == "apex" else redis()

    async def run(operation: str, keys: list[str]) -> None:
        results = await batch(operation, keys) if IS_ASYNC else batch(operation, keys)
        for result in results if len(keys) > 1 else ():
            if isinstance(result, Exception):
                raise result

    await run("put", KEYS)
    count, done, start = int(depth), 0, time.perf_counter()
    while (elapsed := time.perf_counter() - start) < float(seconds):
        await run(operation, [KEYS[(done + index) % len(KEYS)] for index in range(count)])
        done += count
    print(json.dumps({"opsPerSecond": round(done / elapsed)}))


asyncio.run(main())
