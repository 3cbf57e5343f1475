"""The driver of clients/conformance/README.md. Usage: driver.py [--async]"""

import asyncio
import inspect
import json
import math
import re
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parent.parent))

from apex_kv import (
    ApexClient,
    ApexError,
    AsyncApexClient,
    Command,
    Condition,
    Event,
    Gap,
    Options,
    Range,
    Result,
    Script,
    Status,
    Tls,
)

Json = dict[str, Any]
IS_ASYNC = "--async" in sys.argv
clients: dict[str, Any] = {}
events: dict[str, list[Event]] = {}
subscriptions: dict[str, Any] = {}
kept: dict[tuple[str, str], Any] = {}
tasks: dict[int, asyncio.Task[None]] = {}
unhex = bytes.fromhex


def snake(name: str) -> str:
    return re.sub("[A-Z]", lambda match: "_" + match[0].lower(), name)


def hexed(data: bytes | None) -> str | None:
    return None if data is None else data.hex()


def failure(error: ApexError) -> Json:
    return {"error": {"code": error.code, "outcome": error.outcome, "message": error.message}}


def describe(reply: Any) -> Any:
    match reply:
        case bytes():
            return {"bytes": reply.hex()}
        case int() if not isinstance(reply, bool):
            return {"integer": str(reply)}
        case float() if not math.isfinite(reply):
            return {"double": str(reply)}
        case ApexError():
            return {"error": reply.message}
        case list() | tuple():
            return [describe(item) for item in reply]
        case set():
            return {"set": describe(sorted(reply))}
        case dict():
            return {"map": describe(list(reply.items()))}
    return reply


def condition(given: Json) -> Condition:
    if given["is"] == "value":
        return Condition.equals(unhex(given["value"]))
    if given["is"] == "revision":
        return Condition.revision(given["revision"])
    return Condition.absent() if given["is"] == "absent" else Condition.present()


ARGUMENTS: dict[str, Callable[[Any], Any]] = {
    "key": unhex,
    "value": unhex,
    "prefix": unhex,
    "pattern": unhex,
    "expected": lambda text: None if text is None else unhex(text),
    "keys": lambda keys: [unhex(key) for key in keys],
    "by": lambda by: int(by) if isinstance(by, str) else by,
    "condition": condition,
    "stale": bool,
}
RESULTS: dict[str, Callable[[Any], Any]] = {
    "getBytes": hexed,
    "getEntry": lambda it: it and {"value": it.value.hex(), "revision": it.revision},
    "put": lambda _: None,
    "increment": str,
    "ttl": lambda left: left and (-1 if left == math.inf else round(left * 1000)),
    "transaction": lambda it: {
        "succeeded": it.succeeded,
        "values": [hexed(row.value) if isinstance(row, Result) else None for row in it.results],
    },
}
UNCHANGED: dict[Any, Any] = {}
"""The conditions from each client's last call of `unchanged`."""


def arguments(line: Json) -> Json:
    named = {name: convert(line[name]) for name, convert in ARGUMENTS.items() if name in line}
    return named | {
        name: line[f"{name}Ms"] / 1000 for name in ("ttl", "timeout") if f"{name}Ms" in line
    }


def command(line: Json) -> Any:
    return getattr(Command, line["op"])(**arguments(line))


async def call(client: Any, method: str, *words: Any, **named: Any) -> Any:
    """Runs a call of the asyncio client, or one of the blocking client in a new thread."""
    if IS_ASYNC:
        result = getattr(client, method)(*words, **named)
        return [key async for key in result] if inspect.isasyncgen(result) else await result
    loop = asyncio.get_running_loop()
    future = loop.create_future()

    def run() -> None:
        try:
            result = getattr(client, method)(*words, **named)
            result = list(result) if inspect.isgenerator(result) else result
            loop.call_soon_threadsafe(future.set_result, result)
        except Exception as error:
            loop.call_soon_threadsafe(future.set_exception, error)

    threading.Thread(target=run, daemon=True).start()
    return await future


def piped(op: str, result: Result | ApexError) -> Json:
    if isinstance(result, ApexError):
        return failure(result)
    try:
        return {"result": result.status is Status.OK if op == "delete" else result.text}
    except ApexError as error:
        return failure(error)


def open_client(line: Json) -> None:
    options = {
        snake(name.removesuffix("Ms")): value / 1000 if name.endswith("Ms") else value
        for name, value in line.get("options", {}).items()
    }
    if isinstance(tls := options.get("tls"), dict):
        options["tls"] = Tls(**{snake(name): value for name, value in tls.items()})
    seen = events[line["client"]] = []
    kind = AsyncApexClient if IS_ASYNC else ApexClient
    clients[line["client"]] = kind(
        line["addresses"], options=Options(on_event=seen.append, **options)
    )


def item(it: Any) -> Json:
    return {"key": it.key.hex(), "value": hexed(it.value), "revision": it.revision, "type": it.type}


def holder(it: Any) -> Json | None:
    return None if it is None else {"token": it.token, "value": it.value.hex()}


async def follow(client: Any, line: Json, named: Json) -> Any:
    """The ops on watches, mirrors and ranges."""
    name = line["client"]
    watch: Any = kept.get((name, "watch"))
    mirror: Any = kept.get((name, "mirror"))
    match op := line["op"]:
        case "watch":
            named |= {"after": line.get("cursor"), "values": line.get("values", True)}
            kept[name, op] = await call(client, op, **named)
        case "update":
            if isinstance(it := await call(watch, "receive"), Gap):
                return "gap"
            changes = [{"kind": one.kind, **item(one)} for one in it.changes]
            return {"changes": changes, "cursor": it.cursor}
        case "unwatch":
            watch.close()
        case "mirror":
            kept[name, op] = await call(client, op, **named)
        case "mirrored":
            stale_ms, error = mirror.staleness * 1000, mirror.error
            entries = {key.hex(): value.hex() for key, value in mirror.items()}
            return {"entries": entries, "staleMs": stale_ms, "error": error and error.code}
        case "mirrorGet":
            return RESULTS["getEntry"](mirror.get_item(named["key"]))
        case "changed":
            return await call(mirror, op)
        case "unmirror":
            mirror.close()
        case "range":
            given: Json = {
                "from_" if field == "from" else snake(field): unhex(it)
                if isinstance(it, str)
                else it
                for field, it in line["range"].items()
            }
            pages, rest = [], Range(**given)
            while rest is not None:
                page = await call(client, op, rest, **named)
                pages.append(
                    {"items": [*map(item, page.items)], "count": page.count, "cursor": page.cursor}
                )
                rest = page.next
            return pages
    return None


async def hold(client: Any, line: Json, named: Json) -> Any:
    """The ops on leases."""
    name = line["client"]
    lease: Any = kept.get((name, "lease"))
    match op := line["op"]:
        case "lock":
            named |= {"wait": line["waitMs"] / 1000} if "waitMs" in line else {}
            got = await call(
                client, "try_lock" if "wait" in named else op, named.pop("key"), **named
            )
            kept[name, "lease"] = got or lease
            return got and got.token
        case "lease":
            kept[name, op] = await call(client, op, **named)
            return kept[name, op].name.decode()
        case "held":
            return lease.held
        case "regained":
            return await call(lease, op)
        case "ended":
            await call(lease, "wait_ended")
            # A renewal may have undone the loss by now, and then `error` is None.
            raise lease.error or lease._tenure.error()
        case "guardedCall":
            return describe(await call(lease, "call_bytes", *map(unhex, line["words"]), **named))
        case "guardedAll":
            commands = [[*map(unhex, it["words"])] for it in line["calls"]]
            return describe(await call(lease, "call_all", commands, **named))
        case "holder":
            return holder(await call(client, op, named.pop("key"), **named))
        case "observe":
            observer = kept.setdefault((name, op), client.observe(named["key"]))
            return holder(await call(observer, "__anext__" if IS_ASYNC else "__next__"))
    return await call(lease, "put" if op == "guardedPut" else snake(op), **named)


async def perform(line: Json) -> Any:
    op = line["op"]
    if op == "open":
        return open_client(line)
    if op == "cancel":
        if IS_ASYNC and line["target"] in tasks:
            tasks[line["target"]].cancel()
        return IS_ASYNC
    if op == "events":
        names = "kind", "address", "code", "attempts"
        return [
            {name: value for name in names if (value := getattr(event, name)) is not None}
            for event in events[line["client"]]
        ]
    client, named = clients[line["client"]], arguments(line)
    if re.fullmatch("(un)?watch|update|(un)?mirror.*|changed|range", op):
        return await follow(client, line, named)
    of_leases = "lock|lease|held|ended|regained|release|guarded.*|attach|setValue|holder|observe"
    if re.fullmatch(of_leases, op):
        return await hold(client, line, named)
    if op == "pipeline":
        results = await call(client, op, commands=map(command, line["calls"]), **named)
        return [piped(it["op"], result) for it, result in zip(line["calls"], results, strict=True)]
    if op == "call":
        return describe(await call(client, "call_bytes", *map(unhex, line["words"]), **named))
    if op == "eval":
        script = Script(line["source"], read_only=line.get("readOnly", False))
        args = list(map(unhex, line["words"]))
        return describe(await call(client, "eval_bytes", script=script, args=args, **named))
    if op == "publish":
        return await call(client, op, named.pop("key"), named.pop("value"), **named)
    if op == "subscribe":
        topics = {name: line.get(name, []) for name in ("channels", "patterns")}
        subscriptions[line["client"]] = await call(client, op, **topics, **named)
        return None
    if op == "receive":
        it = await call(subscriptions[line["client"]], op)
        if isinstance(it, Gap):
            return "gap"
        return {"channel": it.channel, "pattern": it.pattern, "data": it.data.hex()}
    if op == "unsubscribe":
        return subscriptions[line["client"]].close()
    if op == "scan":
        return [key.hex() for key in await call(client, "scan_bytes", **named)]
    if op == "transaction":
        named["commands"] = map(command, line["commands"])
        named["when"] = [(unhex(it["key"]), condition(it)) for it in line["conditions"]]
        named["when"] += UNCHANGED[client] if line.get("ifUnchanged") else []
    if op == "unchanged":
        UNCHANGED[client] = await call(client, op, **named)
        return None
    result = await call(client, snake(op), **named)
    return RESULTS[op](result) if op in RESULTS else result


async def answer(line: Json) -> None:
    try:
        reply = {"result": await perform(line)}
    except ApexError as error:
        reply = failure(error)
    except asyncio.CancelledError:
        reply = {"error": {"code": "CANCELLED", "outcome": "unknown", "message": "cancelled"}}
    except Exception as error:  # Without a reply, the script would hang.
        reply = {"error": {"code": "DRIVER_FAILED", "outcome": "unknown", "message": repr(error)}}
    finally:
        del tasks[line["id"]]
    print(json.dumps({"id": line["id"], **reply}), flush=True)


async def main() -> None:
    while text := await asyncio.to_thread(sys.stdin.readline):
        line = json.loads(text)
        tasks[line["id"]] = asyncio.create_task(answer(line))


asyncio.run(main())
