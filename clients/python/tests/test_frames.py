"""The frames of clients/conformance."""

import json
from pathlib import Path
from typing import Any

import pytest

from apex_kv import Command, Condition, Status, _requests, _ring, _wire, _words

CORPUS = Path(__file__).parents[2] / "conformance"
Vector = dict[str, Any]


def vectors(name: str) -> list[Any]:
    loaded = json.loads((CORPUS / f"{name}.json").read_text())
    return [pytest.param(vector, id=vector["name"]) for vector in loaded]


def encode(it: Vector) -> tuple[int, bytes]:
    key, value = bytes.fromhex(it.get("key", "")), bytes.fromhex(it.get("value", ""))
    request: _requests.Request[Any]
    match it["command"]:
        case "HELLO":
            return _wire.HELLO, _wire.hello(it["features"], it["client"].encode())
        case "APPEND":
            request = _requests.append(key, value)
        case "GET":
            request = _requests.get(key, False)
        case "PUT":
            request = _requests.put(key, value, None)
        case "DEL":
            request = _requests.delete(key)
        case "INCREMENT":
            request = _requests.increment(key, int(value))
        case "COMPARE_AND_SWAP":
            expected = None if it["expected"] is None else bytes.fromhex(it["expected"])
            request = _requests.compare_and_swap(key, expected, value)
        case "TRANSACTION":
            put = Command.put("k", "v", ttl=1.5)
            request = _requests.transaction([put], {"lock": Condition.revision(7)}, False)
        case "CALL":
            request = _words.call(["SETBIT", "k", 7, 1], 3, False, True)
        case "READ_CALL":
            return _wire.READ_CALL, _words.call(["GETBIT", "k", 7], 0, False, True).payload
        case "AUTH":
            return _wire.AUTH, _wire.string(key) + _wire.string(value)
        case name:
            return getattr(_wire, name), bytes.fromhex(it.get("payload", ""))
    return request.command, request.payload


@pytest.mark.parametrize("it", vectors("requests"))
def test_requests_encode(it: Vector) -> None:
    command, payload = encode(it)
    session = (
        (it["session"], it["sequence"], it["lowestUnacknowledged"]) if "session" in it else None
    )
    flags = it["flags"] & ~_wire.FLAG_SESSION
    assert _wire.frame(command, flags, it["seq"], payload, session).hex() == it["frame"]


def describe(reply: _wire.Reply) -> Vector:
    if isinstance(reply, _wire.Redirect):
        return {"address": reply.address}
    if isinstance(reply, _wire.Failure):
        error = reply.error
        wait = {"retryAfterMs": reply.retry_after * 1000}
        return {"code": error.code, "message": error.message, "outcome": error.outcome, **wait}
    if reply.kind == _wire.REPLY_METRICS:
        names = "opsGet", "opsPut", "p99GetMicros", "p99PutMicros"
        return dict(zip(names, _wire.metrics(reply).values(), strict=True))
    if reply.kind != _wire.REPLY_RESULT:
        return {"reply": {_wire.REPLY_PONG: "PONG", _wire.REPLY_WELCOME: "WELCOME"}[reply.kind]}
    numbers = {"revision": reply.revision, "staleMs": reply.stale_ms}
    return {"status": Status(reply.status).name, "value": reply.value.hex(), **numbers}


@pytest.mark.parametrize("piece", [1, 4096])
@pytest.mark.parametrize("it", vectors("replies"))
def test_replies_decode_whole_and_byte_by_byte(it: Vector, piece: int) -> None:
    frame, decoder = bytes.fromhex(it["frame"]), _wire.Decoder()
    for at in range(0, len(frame), piece):
        assert decoder.next() is None
        decoder.feed(frame[at : at + piece])
    decoded = decoder.next()
    assert decoded is not None
    expected = {"revision": 0, "staleMs": 0, **it, "outcome": it.get("outcome") or "unknown"}
    assert {"seq": decoded[0], **describe(decoded[1])}.items() <= expected.items()


@pytest.mark.parametrize("it", vectors("replies"))
def test_a_damaged_reply_raises_only_a_wire_error(it: Vector) -> None:
    frame = bytes.fromhex(it["frame"])
    for at in range(len(frame)):
        for byte in (0, 1, 0x31, 0x32, 0xFF):
            decoder = _wire.Decoder()
            decoder.feed(frame[:at] + bytes([byte]) + frame[at + 1 :])
            try:
                decoder.next()
            except _wire.WireError:
                continue
            assert at >= 4, "a wrong magic was accepted"


def test_tag_patterns_give_the_points_of_the_corpus() -> None:
    for it in json.loads((CORPUS / "tags.json").read_bytes()):
        patterns = _ring.Ring(1, it["patterns"].encode()).patterns
        assert _ring.point_of(it["key"].encode(), patterns) == _ring.wyhash(it["tag"].encode())


@pytest.mark.parametrize("groups", [1, 2, 3, 8, 100])
def test_the_ring_finds_the_owners_of_the_corpus(groups: int) -> None:
    ring = _ring.Ring(groups)
    for vector in json.loads((CORPUS / "ring.json").read_text()):
        key = bytes.fromhex(vector["key"])
        assert _ring.wyhash(key) == int(vector["wholeHash"], 16)
        assert ring.owner_of(_ring.point_of(key)) == vector[f"of{groups}"]


def test_spread_prefixes_give_the_groups_of_the_corpus() -> None:
    for it in json.loads((CORPUS / "spread.json").read_bytes()):
        ring = _ring.Ring(4, it["rules"].encode())
        assert ring.owner_of(ring.point_of(it["key"].encode())) == it["of4"]
