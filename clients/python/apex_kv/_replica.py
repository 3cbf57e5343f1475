"""The map of a mirror, and the flow that keeps it current (clients/conformance/README.md)."""

import math
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from . import _requests
from ._commands import Data, to_key, to_text
from ._errors import ApexError
from ._flows import Flow, Host
from ._ranges import Item, Range, read_range
from ._subscriber import Gap
from ._watch import Change, Synced, WatchFeed

_PAGE_KEYS = 1000
_SYNC_AFTER_SECONDS = 0.5
_RETRY_AFTER_SECONDS = 0.25

Items = dict[bytes, Item]


class Replica(Mapping[bytes, bytes]):
    """A read-only mapping of the strings of one prefix. Keys may be given as text."""

    def __init__(self, host: Host, prefix: Data, timeout: float | None) -> None:
        self.error: ApexError | None = None
        """Why it falls behind, once a call has failed. It keeps trying."""
        self._host = host
        self._prefix = to_key(prefix)
        self._timeout = timeout
        self._items: Items = {}
        self._fresh_at = -math.inf
        self._closed = False
        self._on_change: Callable[[], object] = lambda: None
        self._start_over()

    def __getitem__(self, key: Data) -> bytes:
        item = self.get_item(key)
        if item is None or item.value is None:
            raise KeyError(key)
        return item.value

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.copy())

    def __len__(self) -> int:
        with self._guard():
            return len(self._items)

    def get(self, key: Data, default: Any = None) -> Any:
        item = self.get_item(key)
        return default if item is None else item.value

    def items(self) -> Any:
        return self.copy().items()

    def values(self) -> Any:
        return self.copy().values()

    def copy(self) -> dict[bytes, bytes]:
        """All keys and values of one moment."""
        with self._guard():
            return {key: item.value or b"" for key, item in self._items.items()}

    def get_text(self, key: Data) -> str | None:
        """The value as text, or None if the key is missing."""
        item = self.get_item(key)
        return None if item is None else to_text(item.value or b"")

    def get_item(self, key: Data) -> Item | None:
        """The value with its revision, or None if the key is missing."""
        with self._guard():
            return self._items.get(to_key(key))

    @property
    def staleness(self) -> float:
        """It has every write that was acknowledged more than this many seconds ago."""
        with self._guard():
            return time.monotonic() - self._fresh_at

    def _guard(self) -> threading.RLock:
        return self._lock

    def _start_over(self) -> None:
        self._lock = threading.RLock()
        self._feed = WatchFeed(None, self._prefix, self._host.options.db)
        self._watch: Any = None
        self._draft: Items | None = None
        """A new listing. It replaces the items once the watch has caught up with it."""
        self._must_list = True
        self._listed_at = 0.0

    def _open(self) -> Flow[None]:
        try:
            while self._fresh_at == -math.inf:
                yield from self._step()
        except BaseException:
            self._stop()
            raise

    def _follow(self) -> Flow[None]:
        try:
            while not self._closed and not self._host.is_closed():
                try:
                    yield from self._step()
                except ApexError as error:
                    if not self._closed:
                        self.error = error
                        yield self._host.sleep(_RETRY_AFTER_SECONDS)
        finally:
            self._stop()

    def _stop(self) -> None:
        self._closed = True
        if self._watch is not None:
            self._watch.close()
        self._on_change()

    def _step(self) -> Flow[None]:
        if self._watch is None:
            self._watch = yield self._host.listen(self._feed, self._timeout)
        if self._must_list:
            self._draft = yield from self._list()
            self._must_list, self._listed_at = False, time.monotonic()
        now, subscriber = time.monotonic(), self._watch._subscriber
        if subscriber.live and (
            self._draft is not None or now >= self._fresh_at + _SYNC_AFTER_SECONDS
        ):
            subscriber.send(self._feed.sync(now))
        item = yield self._watch.receive()
        if isinstance(item, Synced):
            return self._synced(item.as_of)
        # It stays set if a read fails. A flush does not name the keys of its group.
        self._must_list = True
        if not isinstance(item, Gap) and all(it.kind != "flush" for it in item.changes):
            yield from self._apply(item.changes)
            self._must_list = False

    def _synced(self, as_of: float) -> None:
        if as_of < self._listed_at:
            return
        draft, self._draft = self._draft, None
        with self._lock:
            self._items = self._items if draft is None else draft
            self._fresh_at, self.error = as_of, None
        if draft is not None:
            self._on_change()

    def _apply(self, changes: list[Change]) -> Flow[None]:
        """Reads the values that are too large for an event. Then it changes all keys at once."""
        items = self._items if self._draft is None else self._draft
        lasts = {it.key: it for it in changes}.values()
        news = [it for it in lasts if it.key not in items or it.revision >= items[it.key].revision]
        large = [it.key for it in news if it.type == "string" and it.value is None]
        found = yield from self._read(large)
        for it in news:
            if it.value is not None:
                found[it.key] = Item(it.key, it.value, it.revision, "string")
        gone = [it.key for it in news if it.key in items and it.key not in found]
        with self._lock:
            items.update(found)
            for key in gone:
                del items[key]
        if (found or gone) and self._draft is None:
            self._on_change()

    def _list(self) -> Flow[Items]:
        host, items = self._host, Items()
        rest: Range | None = Range(self._prefix, limit=_PAGE_KEYS)
        try:
            while rest is not None:
                page = yield host.call(read_range(rest, host.options.db, False), self._timeout)
                items.update((it.key, it) for it in page.items if it.value is not None)
                long = [it.key for it in page.items if it.type == "string" and it.value is None]
                items.update((yield from self._read(long)))
                rest = page.next
            return items
        except ApexError as error:
            if error.code not in ("NO_INDEX", "INDEX_BUILDING"):
                raise
        cursor = 0
        while True:
            request = _requests.scan(cursor, self._prefix, "*", False)
            cursor, keys = yield host.call(request, self._timeout)
            items.update((yield from self._read(keys)))
            if cursor == 0:
                return items

    def _read(self, keys: list[bytes]) -> Flow[Items]:
        requests = [_requests.get_entry(key, False) for key in keys]
        outcomes = (yield self._host.run(requests, self._timeout)) if keys else []
        items = Items()
        for key, request, outcome in zip(keys, requests, outcomes, strict=True):
            entry = request.settle(outcome)
            if isinstance(entry, ApexError):
                if entry.code != "WRONG_TYPE":
                    raise entry
            elif entry is not None:
                items[key] = Item(key, entry.value, entry.revision, "string")
        return items
