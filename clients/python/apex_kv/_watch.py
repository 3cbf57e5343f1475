"""The feed of a watch (docs/internals/protocol/watch.md).

Each connection goes on from the last cursor.
"""

import re
from collections import deque
from dataclasses import dataclass
from typing import Literal, cast

from ._commands import Data, to_key
from ._errors import ApexError, NotAppliedError, bad_argument
from ._subscriber import NULL, Gap, lossy_text

_ID = b"w"
_CURSOR = re.compile(r"([0-9a-f]{8}:)?[0-9]{1,16}(,[0-9]{1,16})*")
_EVENT_LEAVES = 5
# A node that has just started has a short history, so one refusal of the cursor decides nothing.
_REFUSALS_MAX = 3
_REPORTED = {"FORBIDDEN", "FEATURE_LEVEL_TOO_LOW", "WATCH_DISABLED"}

Kind = Literal["put", "delete", "expire", "flush"]


@dataclass(frozen=True, slots=True)
class Change:
    """A change of one key. Those of one transaction share a revision."""

    kind: Kind
    """A put may have changed only the expiry. A flush has an empty key, and removes all keys."""
    key: bytes
    value: bytes | None
    """Only for a put of a string of up to 4 KiB. Read a longer one."""
    revision: int
    type: str | None
    """For a put: as TYPE names it."""


@dataclass(frozen=True, slots=True)
class Update:
    """Whole transactions, in order. It is empty about once a second, to report progress."""

    changes: list[Change]
    cursor: str
    """Pass it as `after` to go on behind these changes."""


@dataclass(frozen=True, slots=True)
class Synced(Update):
    """Only a mirror gets it. It follows every write that was acknowledged before `as_of`."""

    as_of: float


class WatchFeed:
    noun = "watch"
    resumes = True

    def __init__(
        self,
        key: Data | None,
        prefix: Data | None,
        db: int,
        after: str | int | None = None,
        values: bool = True,
    ) -> None:
        name = key if prefix is None else prefix
        if name is None or (key is not None and prefix is not None):
            raise bad_argument("watch takes either a key or a prefix.")
        self._cursor = "" if after is None else str(after)
        if self._cursor and not _CURSOR.fullmatch(self._cursor):
            raise bad_argument(f"{after!r} is not a cursor.")
        self._select = [[b"SELECT", b"%d" % db]] if db else []
        self._watch = [b"CHANGES", b"WATCH", _ID, b"PREFIX" if key is None else b"KEY"]
        self._watch += [to_key(name)] if values else [to_key(name), b"NOVALUES"]
        self._started = False
        self._held: list[Change] = []
        """Changes that wait for a cursor."""
        self._refusals = 0
        self._gap = ""
        self._asked_at: float | None = None
        self.items: deque[Update | Gap] = deque()

    def begin(self) -> list[list[bytes]]:
        self._started, self._held, self._asked_at = False, [], None
        after = [b"AFTER", self._cursor.encode()] if self._cursor else []
        return [*self._select, self._watch + after]

    def sync(self, now: float) -> list[bytes] | None:
        """The command that asks for a `Synced`, unless one is on its way."""
        if self._asked_at is not None:
            return None
        self._asked_at = now
        return [b"CHANGES", b"SYNC", _ID]

    def pushed(self, strings: list[bytes]) -> bool:
        match strings[:1] + strings[2:]:
            case [b"watch", b"end", code, message]:
                raise self._ended(lossy_text(code), lossy_text(message))
            case [b"watch", b"start", cursor] if cursor:
                if self._gap:
                    self.items.append(Gap(self._gap))
                self._started, self._cursor = True, cursor.decode()
                self._refusals, self._gap = 0, ""
            case [b"watch", b"events", _, cursor, *leaves] if self._started:
                self._held += _changes(leaves)
                if cursor:
                    self._deliver(Update(self._held, cursor.decode()))
                    self._held = []
            case [b"watch", b"progress", cursor, *_] if self._started and cursor:
                self._deliver(Update([], cursor.decode()))
            case [b"watch", b"synced", cursor] if self._asked_at is not None and cursor:
                self._deliver(Synced([], cursor.decode(), self._asked_at))
                self._asked_at = None
            case _:
                raise NotAppliedError("UNAVAILABLE", "the node sent a push that cannot be read")
        return True

    def lost(self, reason: str) -> None:
        pass

    def _deliver(self, update: Update) -> None:
        self.items.append(update)
        self._cursor = update.cursor

    def _ended(self, code: str, message: str) -> ApexError:
        if code in _REPORTED:
            return NotAppliedError(code, message)
        if code in ("COMPACTED", "BAD_CURSOR"):
            self._refusals += 1
            if self._refusals >= _REFUSALS_MAX:
                self._gap, self._cursor = f"{code} {message}", ""
        return NotAppliedError("UNAVAILABLE", f"{code} {message}")


def _changes(leaves: list[bytes]) -> list[Change]:
    """Raises ValueError unless the leaves are whole events."""
    return [
        Change(
            cast(Kind, kind.decode()),
            key,
            None if value is NULL else value,
            int(revision),
            None if type_name is NULL else type_name.decode(),
        )
        for kind, revision, key, type_name, value in zip(
            *[iter(leaves)] * _EVENT_LEAVES, strict=True
        )
    ]
