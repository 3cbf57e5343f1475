"""What the program around a client may do: fork, handle signals, and run several event loops."""

import asyncio
import contextlib
import ctypes
import gc
import itertools
import os
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from types import FrameType

import pytest
from conftest import PATIENT

from apex_kv import ApexClient, AsyncApexClient, Event, Gap, Message, NotAppliedError, Options

FORKS: dict[str, Callable[[], int]] = {"os.fork": os.fork, "in C": ctypes.PyDLL(None).fork}
pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")


def in_child(fork: str, work: Callable[[], object]) -> None:
    if (child := FORKS[fork]()) == 0:
        try:
            work()
        finally:
            os._exit(0)
    os.waitpid(child, 0)


@pytest.mark.parametrize("fork", FORKS)
def test_a_forked_child_gets_its_own_session(client: ApexClient, fork: str) -> None:
    client.increment("n")
    in_child(fork, lambda: client.increment("n", 10))
    in_child(fork, lambda: client.increment("n", 100))
    in_child(fork, client.close)
    assert client.increment("n", 1000) == 1111


@pytest.mark.parametrize("fork", FORKS)
def test_a_forked_child_leaves_the_parents_tls_alone(
    client: ApexClient, address: str, secure: Options, fork: str
) -> None:
    events: list[Event] = []
    with ApexClient(address, options=replace(secure, on_event=events.append)) as parent:
        subscription = parent.subscribe(["c"])
        parent.increment("n")

        def work() -> None:
            parent.increment("n", 10 if isinstance(subscription.receive(), Gap) else 0)
            subscription.close()
            parent.close()
            gc.collect()

        in_child(fork, work)
        in_child(fork, subscription.close)
        assert parent.increment("n") == 12
        assert [event.kind for event in events].count("connect") == 1
        parent.publish("c", "one")
        assert subscription.receive() == Message("c", b"one")
        subscription.close()


@pytest.mark.parametrize("fork", FORKS)
def test_a_forked_child_follows_changes_and_holds_no_lease(client: ApexClient, fork: str) -> None:
    with (
        client.lock("lock", ttl=600) as lease,
        client.mirror("a/") as mirror,
        client.watch("a/b") as watch,
    ):

        def work() -> None:
            client.put("a/b", "child")
            while mirror.get("a/b") is None and mirror.changed():
                pass
            seen = next(one.value for it in watch if not isinstance(it, Gap) for one in it.changes)
            client.put("report", repr((dict(mirror), seen, lease.held, lease.release())))
            mirror.close()

        in_child(fork, work)
        assert client.get("report") == repr(({b"a/b": b"child"}, b"child", False, False))
        lease.put("a/c", "parent")
        while len(mirror) < 2:
            assert mirror.changed()
    assert client.holder("lock") is None
    assert not mirror.changed()


def test_a_cancelled_waiter_takes_no_lock(address: str) -> None:
    async def main() -> None:
        async with AsyncApexClient(address, options=PATIENT) as client:
            async with await client.lock("wanted", ttl=600):
                waiting = asyncio.create_task(client.lock("wanted"))
                assert await client.try_lock("wanted", wait=0.05) is None
                waiting.cancel()
                await asyncio.wait([waiting])
            assert await client.holder("wanted") is None

    asyncio.run(main())


def test_threads_share_one_tls_connection(
    client: ApexClient, address: str, secure: Options
) -> None:
    def work(number: int) -> None:
        for value in (bytes([number]) * size for size in (1, 20_000, 300_000)):
            shared.put(f"k{number}", value)
            assert shared.get_bytes(f"k{number}") == value

    with ApexClient(address, options=secure) as shared, ThreadPoolExecutor(8) as threads:
        list(threads.map(work, range(16)))


def test_another_thread_closes_a_subscription(client: ApexClient) -> None:
    subscription = client.subscribe(patterns=["*"])
    assert subscription.receive(timeout=0) is None
    with ThreadPoolExecutor(1) as threads:
        items = threads.submit(list, subscription)
        client.ping()
        subscription.close()
    assert not items.result()
    with pytest.raises(NotAppliedError, match="CLOSED"):
        subscription.receive()


def test_a_cancelled_receive_loses_no_message(address: str) -> None:
    async def main() -> None:
        client = AsyncApexClient(address, options=PATIENT)
        async with client, await client.subscribe(["c"]) as subscription:
            for _ in range(3):
                waiting = asyncio.create_task(subscription.receive())
                await asyncio.sleep(0)
                waiting.cancel()
            await client.publish("c", "one")
            assert await anext(subscription) == Message("c", b"one")

    asyncio.run(main())


def test_no_password_shows() -> None:
    client = ApexClient(options=Options(user="app", password="hunter2"))
    assert "hunter2" not in repr(vars(client))


def test_a_child_that_keeps_the_event_loop_gets_its_own_session(
    client: ApexClient, address: str
) -> None:
    other = AsyncApexClient(address, options=PATIENT)
    with contextlib.closing(asyncio.new_event_loop()) as loop:
        loop.run_until_complete(other.increment("n"))
        for _ in range(2):
            in_child("in C", lambda: loop.run_until_complete(other.increment("n", 10)))
        assert loop.run_until_complete(other.increment("n", 100)) == 121
        loop.run_until_complete(other.close())


@contextlib.contextmanager
def signal_at(point: int, handler: Callable[[], object]) -> Iterator[list[int]]:
    """Runs the handler at one of the places in the client where Python handles signals.

    Those are the start of a function and the return from a built-in one, except the `__enter__` of
    a `with`. The list stays empty if there were too few.
    """
    points, reached = itertools.count(), []

    def profile(frame: FrameType, event: str, function: object) -> None:
        if getattr(function, "__name__", None) == "__enter__":
            return
        ours = frame.f_globals["__name__"].startswith("apex_kv")
        if ours and event in ("call", "c_return") and next(points) == point:
            reached.append(point)
            handler()

    sys.setprofile(profile)
    try:
        yield reached
    finally:
        sys.setprofile(None)


def time_limit() -> None:
    raise TimeoutError  # An OSError, which the client must not take for the socket's.


def test_an_interrupt_anywhere_harms_no_other_call(client: ApexClient) -> None:
    stop, sums = threading.Event(), itertools.count(1)

    def count() -> list[int]:
        return [client.increment("other") for _ in iter(stop.is_set, True)]

    def interrupt_everywhere() -> None:
        for point in itertools.count():
            key = f"interrupted {point} {stop.is_set()}"
            with contextlib.suppress(TimeoutError), signal_at(point, time_limit) as reached:
                client.increment(key)
                assert not reached, "the interrupt was swallowed"
            assert client.increment("n") == next(sums)
            assert client.get(key) in (None, "1")
            if not reached:
                assert point > 50
                return

    with ThreadPoolExecutor(1) as threads:
        other = threads.submit(count)
        try:
            interrupt_everywhere()
        finally:
            stop.set()
    assert other.result() == list(range(1, int(client.get("other") or 0) + 1))
    interrupt_everywhere()


def test_an_interrupt_anywhere_in_the_event_loop_loses_no_later_write(
    client: ApexClient, address: str
) -> None:
    def interrupt() -> None:
        raise KeyboardInterrupt

    # An interrupt before `data_received` has begun drops a reply, which looks like a stall.
    other = AsyncApexClient(address, options=replace(PATIENT, stall_timeout=0.3))
    with contextlib.closing(asyncio.new_event_loop()) as loop:
        for point in itertools.count():
            assert loop.run_until_complete(other.increment("n")) == point + 1
            task = loop.create_task(other.increment("interrupted", 1000))
            with contextlib.suppress(KeyboardInterrupt), signal_at(point, interrupt) as reached:
                loop.run_until_complete(task)
            task.cancel()
            loop.run_until_complete(asyncio.gather(task, return_exceptions=True))
            if not reached:
                break
        loop.run_until_complete(other.close())
    assert point > 50


def test_a_signal_handler_may_call_the_client_anywhere(client: ApexClient) -> None:
    for point in itertools.count():
        with signal_at(point, lambda: client.increment("handled")) as reached:
            assert client.increment("n") == point + 1
        if not reached:
            break
    assert point > 50
    assert client.get("handled") == str(point)


def test_a_close_inside_a_call_takes_effect_when_the_call_ends(address: str) -> None:
    kinds = []

    def hook(event: Event) -> None:
        kinds.append(event.kind)
        if event.kind == "session":
            client.close()

    client = ApexClient(address, options=replace(PATIENT, on_event=hook))
    assert client.put("k", "v") > 0
    assert kinds == ["connect", "session", "call", "disconnect"]
    with pytest.raises(NotAppliedError, match="CLOSED"):
        client.get("k")


def test_event_loops_share_a_client_with_one_connection_each(
    client: ApexClient, address: str
) -> None:
    events: list[Event] = []
    other = AsyncApexClient(address, options=replace(PATIENT, on_event=events.append))
    together = threading.Barrier(4)

    async def count() -> None:
        for _ in range(10):
            await other.increment("n")
            together.wait(120)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda _: asyncio.run(count()), range(4)))
    assert [event.kind for event in events].count("connect") == 4
    assert [asyncio.run(other.increment("n")) for _ in range(3)] == [41, 42, 43]
    assert [event.kind for event in events].count("session") == 4
    asyncio.run(other.close())
    with pytest.raises(NotAppliedError, match="CLOSED"):
        asyncio.run(other.get("n"))
