"""Gets a lease, and reads or follows its holder. Waiting is a watch of the lease's key."""

import math
import secrets
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from . import _words
from ._commands import Data, to_key, to_value
from ._errors import ApexError, bad_argument
from ._flows import Flow, Host
from ._options import check_seconds
from ._requests import Request
from ._subscriber import Gap
from ._tenure import RENEW_AFTER, Tenure, Terms
from ._watch import Change, WatchFeed

TTL_SECONDS = 15.0
_GRANTS_MAX = 3
_RETRY_AFTER_SECONDS = 0.25
# A waiter outlasts these.
_PASSING = {
    *("UNAVAILABLE", "NO_LEADER", "NOT_LEADER", "QUORUM_LOST"),
    *("OVERLOADED", "UNCERTAIN", "SESSION_EXPIRED", "RESTORING"),
}


@dataclass(frozen=True, slots=True)
class Holder:
    """Who has a lock."""

    token: int
    value: bytes


def unique_name(prefix: Data) -> bytes:
    return to_key(prefix) + secrets.token_hex(16).encode()


def holder(name: Data, db: int, stale: bool) -> Request[Holder | None]:
    def read(reply: Any) -> Holder | None:
        return None if reply is None else Holder(reply[b"token"], reply[b"value"])

    return _words.query("holder", ["LEASE", "INFO", to_key(name)], db, read, stale)


def next_holder(
    host: Host, name: Data, known: Holder | None, timeout: float | None
) -> Flow[Holder | None]:
    def other() -> Flow[list[Holder | None] | None]:
        found = yield host.call(holder(name, host.options.db, False), timeout)
        return None if found == known else [found]

    result = yield from _wait(host, to_key(name), other, lambda _: True, math.inf)
    return result[0] if result else None


def acquire(
    host: Host, name: Data, ttl: float, value: Data, wait: float, timeout: float | None
) -> Flow[Tenure | None]:
    """None if it is still held by another after `wait` seconds."""
    if not isinstance(wait, (int, float)) or not wait >= 0:
        raise bad_argument(f"wait must be 0 or more seconds, not {wait!r}.")
    until = time.monotonic() + wait
    terms = Terms(to_key(name), secrets.token_hex(16), check_seconds("ttl", ttl))
    words = terms.grant(to_value(value))

    def grant() -> Flow[Tenure | None]:
        for _ in range(_GRANTS_MAX):
            sent_at = time.monotonic()
            token = yield host.call(_words.ask("lock", words, host.options.db), timeout)
            if token is None:
                return None
            # A grant that waited for a failover has used up its time. Repeating it renews it.
            if time.monotonic() - sent_at <= RENEW_AFTER * ttl:
                break
        return Tenure(host, terms, token, sent_at)

    return (yield from grant()) or (
        yield from _wait(host, terms.name, grant, lambda it: it.type != "lease", until)
    )


def _wait[T](
    host: Host,
    name: bytes,
    attempt: Callable[[], Flow[T | None]],
    matters: Callable[[Change], bool],
    until: float,
) -> Flow[T | None]:
    """Repeats `attempt` after each change that `matters`, until it gives a result or time is up."""
    watch, is_due = None, True
    try:
        while (left := until - time.monotonic()) > 0:
            try:
                if watch is None:
                    feed = WatchFeed(name, None, host.options.db, values=False)
                    watch = yield host.listen(feed, min(host.options.timeout, left))
                if is_due and (result := (yield from attempt())) is not None:
                    return result
                item = yield watch._take(until)
                is_due = isinstance(item, Gap) or host.is_closed()
                is_due = is_due or (item is not None and any(map(matters, item.changes)))
            except ApexError as error:
                if error.code not in _PASSING:
                    raise
                is_due = True
                yield host.sleep(max(0, min(_RETRY_AFTER_SECONDS, until - time.monotonic())))
        return None
    finally:
        if watch is not None:
            watch.close()
