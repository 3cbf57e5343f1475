"""The blocking client."""

import math
import os
import time
import weakref
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from . import _locks, _requests, _words
from ._access import with_environment
from ._blocking_pool import BlockingPool
from ._blocking_subscription import Subscription
from ._call import Call, outcomes_of
from ._commands import Command, Condition, Data, Result, to_text
from ._errors import ApexError, NotAppliedError
from ._flows import Host, run_blocking
from ._lease import Lease
from ._locks import TTL_SECONDS, Holder
from ._members import Members
from ._mirror import Mirror
from ._options import Options, check_seconds, parse_addresses
from ._ranges import Range, RangePage, read_range
from ._requests import Conditions, Entry, Request, TransactionResult
from ._scripts import Evaluation, Script, lacks_script
from ._subscriber import Feed, Gap, Subscriber
from ._topics import Message, TopicFeed
from ._watch import Update, WatchFeed
from ._wire import Answer, Metrics
from ._words import Word


class ApexClient:
    """A blocking client. Threads, signal handlers and forked processes may all use it.

    Every call takes `timeout`, its deadline in seconds over all attempts. A read with `stale=True`
    may be answered by any node, and may miss recent writes. Failures raise an `ApexError`.
    """

    def __init__(
        self,
        addresses: str | Iterable[str] = "127.0.0.1:7001",
        port: int | None = None,
        *,
        options: Options | None = None,
    ) -> None:
        """Takes `HOST:PORT` addresses, as a list or with commas, or a host and a port.

        The first call connects.
        """
        self._members = Members(parse_addresses(addresses, port))
        self._options = with_environment(options)
        self._pool = BlockingPool(self._members, self._options, closed=False)
        _clients.add(self)

    def __enter__(self) -> ApexClient:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Refuses new calls, waits for the unfinished ones, and closes the connections."""
        self._own_pool().close()

    def get(self, key: Data, *, stale: bool = False, timeout: float | None = None) -> str | None:
        """The value as text, or None if the key is missing."""
        return self._call(_requests.get(key, stale), timeout)

    def get_bytes(
        self, key: Data, *, stale: bool = False, timeout: float | None = None
    ) -> bytes | None:
        """The value, or None if the key is missing."""
        return self._call(_requests.get_bytes(key, stale), timeout)

    def get_entry(
        self, key: Data, *, stale: bool = False, timeout: float | None = None
    ) -> Entry | None:
        """The value with its revision, or None if the key is missing."""
        return self._call(_requests.get_entry(key, stale), timeout)

    def put(
        self, key: Data, value: Data, *, ttl: float | None = None, timeout: float | None = None
    ) -> int:
        """Sets the value, which expires after `ttl` seconds or never. Returns the revision."""
        return self._call(_requests.put(key, value, ttl), timeout)

    def put_if(
        self,
        key: Data,
        value: Data,
        condition: Condition,
        *,
        ttl: float | None = None,
        timeout: float | None = None,
    ) -> int | None:
        """Like `put`, but returns None and changes nothing unless the condition holds."""
        return self._call(_requests.put_if(key, value, condition, ttl), timeout)

    def delete(self, key: Data, *, timeout: float | None = None) -> bool:
        """Deletes the key. Returns whether it existed."""
        return self._call(_requests.delete(key), timeout)

    def delete_if(self, key: Data, condition: Condition, *, timeout: float | None = None) -> bool:
        """Deletes the key if the condition holds. Returns whether it deleted."""
        return self._call(_requests.delete_if(key, condition), timeout)

    def compare_and_swap(
        self, key: Data, expected: Data | None, value: Data, *, timeout: float | None = None
    ) -> bool:
        """Sets the value if it is `expected` (None: missing). Returns whether it did."""
        return self._call(_requests.compare_and_swap(key, expected, value), timeout)

    def increment(self, key: Data, by: int = 1, *, timeout: float | None = None) -> int:
        """Adds to a 64-bit integer and returns the sum. A missing key counts as 0."""
        return self._call(_requests.increment(key, by), timeout)

    def increment_float(self, key: Data, by: float, *, timeout: float | None = None) -> float:
        """Adds to a decimal number and returns the sum."""
        return self._call(_requests.increment_float(key, by), timeout)

    def append(self, key: Data, value: Data, *, timeout: float | None = None) -> int:
        """Appends to the value and returns the new length."""
        return self._call(_requests.append(key, value), timeout)

    def expire(self, key: Data, ttl: float, *, timeout: float | None = None) -> bool:
        """Makes the key expire after `ttl` seconds. Returns whether it exists."""
        return self._call(_requests.expire(key, ttl), timeout)

    def persist(self, key: Data, *, timeout: float | None = None) -> bool:
        """Removes the expiry. Returns whether there was one."""
        return self._call(_requests.persist(key), timeout)

    def ttl(self, key: Data, *, timeout: float | None = None) -> float | None:
        """The seconds until the key expires, `math.inf` for never, or None if it is missing."""
        return self._call(_requests.ttl(key), timeout)

    def count(self, *, timeout: float | None = None) -> int:
        """The number of keys."""
        return self._call(_requests.count(), timeout)

    def transaction(
        self,
        commands: Iterable[Command],
        *,
        when: Conditions = (),
        stale: bool = False,
        timeout: float | None = None,
    ) -> TransactionResult:
        """Runs the commands atomically if each key in `when` meets its condition.

        A write that fails raises its error, and nothing changes.
        """
        return self._call(_requests.transaction(commands, when, stale), timeout)

    def unchanged(
        self, keys: Iterable[Data], *, timeout: float | None = None
    ) -> list[tuple[bytes, Condition]]:
        """Conditions for `transaction` that hold until one of the keys changes, like Redis' WATCH.

        A missing key that is created and removed again has changed too.
        """
        request = _requests.unchanged(keys)
        return [] if request is None else self._call(request, timeout)

    def call(self, *words: Word, stale: bool = False, timeout: float | None = None) -> Any:
        """Runs a Redis command exactly once, such as `call("SETBIT", "seen", 7, 1)`.

        Returns None, str, int, float, bool, list, set or dict. An error reply raises
        COMMAND_FAILED with Redis' text; a nested one is a value.
        """
        return self._call(_words.call(words, self._options.db, stale, as_text=True), timeout)

    def call_bytes(self, *words: Word, stale: bool = False, timeout: float | None = None) -> Any:
        """Like `call`, but bulk strings are bytes. A status and a verbatim string are still str."""
        return self._call(_words.call(words, self._options.db, stale, as_text=False), timeout)

    def eval(
        self,
        script: Script,
        keys: Sequence[Data] = (),
        args: Sequence[Word] = (),
        *,
        stale: bool = False,
        timeout: float | None = None,
    ) -> Any:
        """Runs a script exactly once, and sends its source only if the cluster lacks it.

        The reply is as for `call`. An error raises COMMAND_FAILED. That is a `ResultLostError` if
        the script had written before it.
        """
        return self._eval(Evaluation(script, keys, args, self._options.db, stale, True), timeout)

    def eval_bytes(
        self,
        script: Script,
        keys: Sequence[Data] = (),
        args: Sequence[Word] = (),
        *,
        stale: bool = False,
        timeout: float | None = None,
    ) -> Any:
        """Like `eval`, but bulk strings are bytes."""
        return self._eval(Evaluation(script, keys, args, self._options.db, stale, False), timeout)

    def publish(self, channel: Data, message: Data, *, timeout: float | None = None) -> int:
        """Publishes exactly once. Returns about how many subscribers the cluster has for it."""
        return self._call(_words.publish(channel, message), timeout)

    def subscribe(
        self,
        channels: Iterable[Data] = (),
        patterns: Iterable[Data] = (),
        *,
        timeout: float | None = None,
    ) -> Subscription[Message | Gap]:
        """Opens a connection of its own. It gets every message that is published from now on."""
        return self._listen(TopicFeed(channels, patterns), timeout)

    def watch(
        self,
        key: Data | None = None,
        *,
        prefix: Data | None = None,
        after: str | int | None = None,
        values: bool = True,
        timeout: float | None = None,
    ) -> Subscription[Update | Gap]:
        """Every change of a key or a prefix, from now on or after a cursor or a revision.

        It resumes at another node by itself. A `Gap` says that the history had lost its cursor.
        """
        return self._listen(WatchFeed(key, prefix, self._options.db, after, values), timeout)

    def mirror(self, prefix: Data, *, timeout: float | None = None) -> Mirror:
        """A local mapping of the strings of a prefix. `timeout` applies to each page."""
        return Mirror(self._host(), prefix, timeout)

    def range(self, keys: Range, *, stale: bool = False, timeout: float | None = None) -> RangePage:
        """One page. Raises NO_INDEX or INDEX_BUILDING unless a complete index covers the prefix."""
        return self._call(read_range(keys, self._options.db, stale), timeout)

    def lock(
        self,
        name: Data,
        *,
        ttl: float = TTL_SECONDS,
        value: Data = b"",
        timeout: float | None = None,
    ) -> Lease:
        """Waits until it has the lock, which outlives its last renewal by `ttl` seconds.

        `holder` and `observe` show the `value`. `timeout` applies to each attempt.
        """
        lease = self.try_lock(name, ttl=ttl, value=value, wait=math.inf, timeout=timeout)
        assert lease is not None
        return lease

    def try_lock(
        self,
        name: Data,
        *,
        ttl: float = TTL_SECONDS,
        value: Data = b"",
        wait: float = 0,
        timeout: float | None = None,
    ) -> Lease | None:
        """Like `lock`, but returns None if another still holds it after `wait` seconds."""
        tenure = run_blocking(_locks.acquire(self._host(), name, ttl, value, wait, timeout))
        return None if tenure is None else Lease(tenure)

    def lease(
        self, prefix: Data, *, ttl: float = TTL_SECONDS, timeout: float | None = None
    ) -> Lease:
        """A lease to attach keys to. Its name is the prefix and a random id."""
        return self.lock(_locks.unique_name(prefix), ttl=ttl, timeout=timeout)

    def holder(
        self, name: Data, *, stale: bool = False, timeout: float | None = None
    ) -> Holder | None:
        """Who has the lock, or None if it is free."""
        return self._call(_locks.holder(name, self._options.db, stale), timeout)

    def observe(self, name: Data, *, timeout: float | None = None) -> Iterator[Holder | None]:
        """The holder, and again when it or its value has changed. It may skip a brief one."""
        known = self.holder(name, timeout=timeout)
        while True:
            yield known
            known = run_blocking(_locks.next_holder(self._host(), name, known, timeout))

    def ping(self, *, timeout: float | None = None) -> None:
        """Checks that a node answers."""
        return self._call(_requests.ping(), timeout)

    def metrics(self, *, timeout: float | None = None) -> Metrics:
        """The metrics of the connected node."""
        return self._call(_requests.metrics(), timeout)

    def get_many(
        self, keys: Iterable[Data], *, stale: bool = False, timeout: float | None = None
    ) -> list[str | None]:
        """The values at one moment, as text. None stands for a missing key."""
        request = _requests.get_many(keys, stale)
        return [] if request is None else self._call(request, timeout)

    def scan(
        self,
        prefix: Data = "",
        *,
        pattern: Data = "*",
        stale: bool = False,
        timeout: float | None = None,
    ) -> Iterator[str]:
        """The keys with this prefix that match the glob pattern, in no particular order.

        A key that exists throughout appears once. `timeout` applies to each page.
        """
        for key in self.scan_bytes(prefix, pattern=pattern, stale=stale, timeout=timeout):
            yield to_text(key)

    def scan_bytes(
        self,
        prefix: Data = "",
        *,
        pattern: Data = "*",
        stale: bool = False,
        timeout: float | None = None,
    ) -> Iterator[bytes]:
        """Like `scan`, for keys that are not text."""
        cursor = 0
        while True:
            cursor, keys = self._call(_requests.scan(cursor, prefix, pattern, stale), timeout)
            yield from keys
            if cursor == 0:
                return

    def pipeline(
        self, commands: Iterable[Command], *, stale: bool = False, timeout: float | None = None
    ) -> list[Result | ApexError]:
        """Sends the commands together, not atomically. Returns a result or an error for each."""
        requests = [_requests.pipelined(command, stale) for command in commands]
        outcomes = self._run(requests, timeout)
        return [request.settle(it) for request, it in zip(requests, outcomes, strict=True)]

    def _eval(self, evaluation: Evaluation, timeout: float | None) -> Any:
        deadline = time.monotonic() + self._seconds(timeout)
        try:
            return self._call(evaluation.request(with_source=False), timeout)
        except NotAppliedError as error:
            if not lacks_script(error):
                raise
        left = max(deadline - time.monotonic(), 0.001)
        return self._call(evaluation.request(with_source=True), left)

    def _listen[Delivery](
        self, feed: Feed[Delivery], timeout: float | None
    ) -> Subscription[Delivery]:
        if self._pool.closed:
            raise NotAppliedError("CLOSED", "The client is closed. Create a new one.")
        subscriber = Subscriber(self._members, self._options, feed)
        subscriber.deadline = time.monotonic() + self._seconds(timeout)
        return Subscription(subscriber, self._options.connect_timeout)

    def _host(self) -> Host:
        return Host(
            self._options,
            lambda: self._pool.closed,
            self._call,
            self._run,
            self._listen,
            time.sleep,
        )

    def _seconds(self, timeout: float | None) -> float:
        return self._options.timeout if timeout is None else check_seconds("timeout", timeout)

    def _call[T](self, request: Request[T], timeout: float | None) -> T:
        return request.finish((self._run((request,), timeout))[0])

    def _run(
        self, requests: Sequence[Request[Any]], timeout: float | None
    ) -> list[Answer | ApexError]:
        now = time.monotonic()
        seconds = self._seconds(timeout)
        calls = [Call(request, now) for request in requests]
        self._own_pool().run(calls, now + seconds)
        return outcomes_of(calls)

    def _own_pool(self) -> BlockingPool:
        """A server that forks in C, such as uWSGI, runs no hook of `os.register_at_fork`."""
        if self._pool.pid != os.getpid():
            self._restart()
        return self._pool

    def _restart(self) -> None:
        """In its parent's session, a child's writes would count as retries and be skipped."""
        self._pool = BlockingPool(self._members, self._options, self._pool.closed)


_clients: weakref.WeakSet[ApexClient] = weakref.WeakSet()


def _restart_clients() -> None:
    """Frees the parent's sockets at once, and covers a child that gets a pid of an ancestor."""
    for client in _clients:
        client._restart()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_restart_clients)
