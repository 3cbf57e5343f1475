"""Ordered reads (docs/internals/protocol/commands.md). No I/O."""

from dataclasses import KW_ONLY, dataclass, replace
from typing import Any

from . import _words
from ._commands import Data, to_key
from ._errors import bad_argument
from ._options import check_integer
from ._requests import Request
from ._words import Word


@dataclass(frozen=True, slots=True)
class Range:
    """Keys in the order of their bytes. The bounds are whole keys, and all of them hold."""

    prefix: Data
    """It must start with a prefix of `kv index add`."""
    _: KW_ONLY
    from_: Data | None = None
    """This and the next three mean >=, >, <= and <, also in reverse."""
    after: Data | None = None
    to: Data | None = None
    before: Data | None = None
    reverse: bool = False
    limit: int = 100
    """For one page, 0 to 10,000. A page also ends at 1 MiB."""
    keys_only: bool = False
    with_count: bool = False


@dataclass(frozen=True, slots=True)
class Item:
    """A key with its state."""

    key: bytes
    value: bytes | None
    """None unless the key holds a string and values were asked for."""
    revision: int
    type: str
    """As TYPE names it."""


@dataclass(frozen=True, slots=True)
class RangePage:
    """One page of a range."""

    items: list[Item]
    next: Range | None
    """The rest of the range."""
    count: int | None
    """With `with_count`: the keys within the bounds, whatever the limit."""
    cursor: str
    """The page shows the store at this cursor. A watch can go on after it."""


def read_range(it: Range, db: int, stale: bool) -> Request[RangePage]:
    if not isinstance(it, Range):
        raise bad_argument('range takes a Range, such as Range("app/").')
    words: list[Word] = ["RANGE", to_key(it.prefix)]
    bounds = {"FROM": it.from_, "AFTER": it.after, "TO": it.to, "BEFORE": it.before}
    for word, key in bounds.items():
        words += [] if key is None else [word, to_key(key)]
    flags = {"REV": it.reverse, "KEYSONLY": it.keys_only, "WITHCOUNT": it.with_count}
    words += [word for word, is_set in flags.items() if is_set]
    words += ["LIMIT", check_integer("limit", it.limit, 0, 10_000)]

    def read(reply: Any) -> RangePage:
        items = [Item(key, value, at, kind.decode()) for key, value, at, kind in reply[b"keys"]]
        rest = None
        if reply[b"more"] and items:
            last = items[-1].key
            rest = replace(it, before=last) if it.reverse else replace(it, after=last)
        return RangePage(
            items, rest, reply[b"count"], ",".join(map(str, reply[b"revisions"][1::2]))
        )

    return _words.query("range", words, db, read, stale)
