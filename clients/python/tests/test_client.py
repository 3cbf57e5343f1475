"""Against a real node: what the corpus cannot reach through the driver."""

import asyncio
import os
import pickle
import signal
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any

import pytest
from conftest import PATIENT

from apex_kv import (
    ApexClient,
    ApexError,
    AsyncApexClient,
    Command,
    Condition,
    Event,
    Flag,
    NotAppliedError,
    Options,
    Result,
    Status,
)


def test_every_command_runs_in_a_transaction(client: ApexClient) -> None:
    later = 4_000_000_000
    steps = [
        (Command.put_until("a", "hello", later), Status.OK),
        (Command.put_keep_ttl("a", "jello"), Status.OK),
        (Command.expire_time("a"), f"{later}000"),
        (Command.expire_at("a", later - 1).only(Flag.IF_LATER), Status.CONDITION_FAILED),
        (Command.expire("a", 5).only(Flag.IF_EXPIRY | Flag.IF_EARLIER), Status.OK),
        (Command.ttl("a"), "5000"),
        (Command.persist("a"), Status.OK),
        (Command.set_range("a", 1, "o"), "5"),
        (Command.append("a", "!"), "6"),
        (Command.get_range("a", 1, -2), "ollo"),
        (Command.copy("a", "b"), Status.OK),
        (Command.rename("a", "b").only(Flag.IF_NEW), Status.CONDITION_FAILED),
        (Command.delete("a").when(Condition.differs("x")), Status.OK),
        (Command.random_key(), "b"),
        (Command.check("a", Condition.present(), skip=1), Status.CONDITION_FAILED),
        (Command.flush(), Status.SKIPPED),
        (Command.length("b"), "6"),
        (Command.increment_float("f", 1e-3), "0.001"),
        (Command.count(), "2"),
    ]
    done = client.transaction(step for step, _ in steps)
    seen = [(it.text or it.status) if isinstance(it, Result) else it.code for it in done.results]
    assert seen == [expected for _, expected in steps]


def test_call_returns_text(client: ApexClient) -> None:
    assert client.call("SET", "a", 1.5) == "OK"
    assert client.call("MGET", "a", b"none") == ["1.5", None]
    client.put("a", b"\xff")
    for command, outcome in ("GET", "not-applied"), ("GETDEL", "applied"):
        with pytest.raises(ApexError) as caught:
            client.call(command, "a")
        assert (caught.value.code, caught.value.outcome) == ("NOT_TEXT", outcome)


def test_threads_share_a_client(client: ApexClient) -> None:
    with ThreadPoolExecutor(16) as threads:
        sums = threads.map(lambda _: client.increment("n"), range(400))
        assert sorted(sums) == list(range(1, 401))


def test_it_reads_while_it_writes(client: ApexClient, address: str) -> None:
    """A node stops reading from a client that has 4 MiB of replies to fetch."""
    value = os.urandom(2 << 20)
    commands = [Command.put("big", value), Command.get("big")] * 8

    async def concurrently() -> list[Any]:
        async with AsyncApexClient(address, options=PATIENT) as other:
            return await other.pipeline(commands)

    for results in (client.pipeline(commands), asyncio.run(concurrently())):
        assert [isinstance(it, Result) and it.value == value for it in results[1::2]] == [True] * 8


def test_ctrl_c_cancels_the_call() -> None:
    events: list[Event] = []
    with socket.create_server(("127.0.0.1", 0)) as silent:
        options = Options(timeout=120, connect_timeout=120, on_event=events.append)
        main = threading.get_ident()

        def interrupt() -> None:
            with silent.accept()[0] as peer:
                peer.recv(1)
                signal.pthread_kill(main, signal.SIGINT)
                while not events:
                    time.sleep(0.01)

        previous = signal.signal(signal.SIGINT, signal.default_int_handler)
        threading.Thread(target=interrupt, daemon=True).start()
        with (
            pytest.raises(KeyboardInterrupt),
            ApexClient(*silent.getsockname(), options=options) as client,
        ):
            client.put("k", "v")
        signal.signal(signal.SIGINT, previous)
    assert [event.code for event in events if event.kind == "call"] == ["CANCELLED"]


def test_a_broken_hook_breaks_no_call(address: str) -> None:
    with ApexClient(address, options=Options(timeout=120, on_event=lambda _: 1 / 0)) as client:
        assert client.put("k", "v") > 0


@pytest.mark.parametrize("value", [None, 5, "\ud800"])
def test_only_text_and_bytes_are_values(client: ApexClient, value: Any) -> None:
    with pytest.raises(NotAppliedError) as caught:
        client.put("k", value)
    assert pickle.loads(pickle.dumps(caught.value)).code == "BAD_ARGUMENT"


@pytest.mark.parametrize("seconds", [0, -1, float("nan"), float("inf")])
def test_an_expiry_is_a_positive_number(seconds: float) -> None:
    with pytest.raises(NotAppliedError, match="BAD_ARGUMENT"):
        Command.put("k", "v", ttl=seconds)
    with pytest.raises(NotAppliedError, match="BAD_ARGUMENT"):
        Command.put_until("k", "v", seconds)


def test_a_hook_that_meets_a_cancelled_future_breaks_no_call(address: str) -> None:
    def hook(_: Event) -> None:
        raise asyncio.CancelledError

    async def put() -> int:
        async with AsyncApexClient(address, options=replace(PATIENT, on_event=hook)) as client:
            return await client.put("k", "v")

    assert asyncio.run(put()) > 0


@pytest.mark.parametrize("kind", ["blocking", "asyncio"])
@pytest.mark.parametrize("first", ["off", "silent"])
def test_every_address_of_a_name_is_tried(
    address: str, monkeypatch: pytest.MonkeyPatch, kind: str, first: str
) -> None:
    with socket.create_server(("127.0.0.1", 0), backlog=0) as dead, socket.socket() as filler:
        if first == "off":
            filler.connect(dead.getsockname())  # A full queue ignores new connections.
        targets = dead.getsockname(), ("127.0.0.1", int(address.split(":")[1]))
        found = [(socket.AF_INET, socket.SOCK_STREAM, 6, "", target) for target in targets]
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: found)
        options = replace(PATIENT, connect_timeout=0.3, timeout=20)

        async def put() -> int:
            async with AsyncApexClient("kv.test:1", options=options) as client:
                return await client.put("k", "v")

        with ApexClient("kv.test:1", options=options) as client:
            assert (client.put("k", "v") if kind == "blocking" else asyncio.run(put())) > 0
