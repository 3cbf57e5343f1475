"""Redis commands as words, and their replies in RESP3. No I/O.

See docs/internals/protocol/commands.md.
"""

import struct
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from . import _wire
from ._commands import Data, to_value
from ._errors import ApexError, NotAppliedError, ResultLostError, bad_argument
from ._requests import Request, check_payload
from ._wire import Answer, WireError

Word = Data | int | float

_RESP_VERSION = 3
_FORMAT_BYTES = len("txt:")
_OWN_CODES = {
    "NOINDEX": "NO_INDEX",
    "BUILDING": "INDEX_BUILDING",
    "NOLEASE": "LEASE_LOST",
    "WRONGTYPE": "WRONG_TYPE",
}


def call(words: Sequence[Word], db: int, stale: bool, as_text: bool) -> Request[Any]:
    return _request("call", [words], db, lambda it: _only(_replies(it, as_text)[0], it), stale)


def ask(operation: str, words: Sequence[Word], db: int) -> Request[Any]:
    """A command on ranges or leases. Its errors have codes of their own."""
    return _request(operation, [words], db, lambda it: _own(_replies(it, False)[0]))


def query[T](
    operation: str, words: Sequence[Word], db: int, read: Callable[[Any], T], stale: bool
) -> Request[T]:
    """The same for a command that only reads."""
    request = ask(operation, words, db)

    def convert(answer: Answer) -> T:
        try:
            return read(request.read(answer))
        except (KeyError, TypeError) as error:
            raise WireError(f"a reply has the wrong shape ({error})") from None

    return Request(operation, _wire.READ_CALL, request.key, request.payload, convert, stale)


def guarded(
    commands: Sequence[Sequence[Word]], db: int, single: bool, as_text: bool
) -> Request[Any]:
    """The guard comes first. The result is the other replies, or with `single` the only one."""

    def read(answer: Answer) -> Any:
        verdict, *replies = _replies(answer, as_text)
        _own(verdict)
        if len(replies) != len(commands) - 1:
            raise WireError("a reply is missing")
        return _only(replies[0], answer) if single else replies

    return _request("guarded", commands, db, read)


def publish(channel: Data, message: Data) -> Request[int]:
    return replace(call(["PUBLISH", channel, message], 0, False, True), operation="publish")


def leaves_of(value: bytes) -> list[bytes]:
    """The strings of a reply that is a list of lists. Any other reply has none."""
    try:
        rows = _RespReader(value, as_text=False).reply()
        return [cell for row in rows for cell in row if isinstance(cell, bytes)]
    except WireError, ValueError, TypeError:
        return []


def _request[T](
    operation: str,
    commands: Sequence[Sequence[Word]],
    db: int,
    read: Callable[[Answer], T],
    stale: bool = False,
) -> Request[T]:
    payload = struct.pack(">III", 0, len(commands), 0)  # No conditions, and no rights.
    key = None
    for words in commands:
        if not words or isinstance(words, Data):
            raise bad_argument("A command is a list of words, and needs at least its name.")
        parts = [_bytes_of(word) for word in words]
        payload += struct.pack(">BBxxI", db, _RESP_VERSION, len(parts))
        payload += b"".join(map(_wire.string, parts))
        if key is None and len(parts) > 1:
            key = parts[1]  # Most commands have their key there.
    return Request(operation, _wire.CALL, key, check_payload(payload), read, stale)


def _replies(answer: Answer, as_text: bool) -> list[Any]:
    try:
        return _RespReader(answer.value, as_text).all()
    except UnicodeDecodeError:
        kind = ResultLostError if answer.revision else NotAppliedError
        raise kind("NOT_TEXT", "The reply is not UTF-8. Use call_bytes.") from None


def _only(reply: Any, answer: Answer) -> Any:
    if isinstance(reply, ApexError):
        # A script may have written before it failed.
        raise ResultLostError(reply.code, reply.message) if answer.revision else reply
    return reply


def _own(reply: Any) -> Any:
    if isinstance(reply, ApexError):
        word, _, rest = reply.message.partition(" ")
        raise NotAppliedError(_OWN_CODES[word], rest) if word in _OWN_CODES else reply
    return reply


def _bytes_of(word: Word) -> bytes:
    if isinstance(word, bool):
        raise bad_argument("A word is text, bytes or a number, not a bool.")
    return to_value(str(word) if isinstance(word, (int, float)) else word)


class _RespReader:
    def __init__(self, data: bytes, as_text: bool) -> None:
        self._data = data
        self._as_text = as_text
        self._at = 0

    def all(self) -> list[Any]:
        """At least one."""
        replies = [self.reply()]
        while self._at < len(self._data):
            replies.append(self.reply())
        return replies

    def reply(self) -> Any:
        head = self._take(self._data.index(b"\r\n", self._at) - self._at).decode(errors="replace")
        line = head[1:]
        match head[:1]:
            case "+":
                return line
            case "-":
                return NotAppliedError("COMMAND_FAILED", line)
            case "_":
                return None
            case "#":
                return line == "t"
            case ":" | "(":
                return int(line)
            case ",":
                return float(line)
            case "$":
                data = self._take(int(line))
                return data.decode() if self._as_text else data
            case "=":
                return self._take(int(line))[_FORMAT_BYTES:].decode(errors="replace")
            case "*" | "~" | "%" as kind:
                items = []
                # A script's reply may be 500 deep, and a comprehension would double the frames.
                for _ in range(int(line) * (2 if kind == "%" else 1)):
                    items.append(self.reply())
                if kind == "%":
                    return dict(zip(map(_hashable, items[::2]), items[1::2], strict=True))
                return items if kind == "*" else set(map(_hashable, items))
        raise WireError(f"a reply has the unknown type {head[:1]!r}")

    def _take(self, count: int) -> bytes:
        """Also skips the line's end."""
        start = self._at
        self._at += count + 2
        if count < 0 or self._at > len(self._data):
            raise WireError("a reply is too short")
        return self._data[start : start + count]


def _hashable(reply: Any) -> Any:
    if isinstance(reply, dict):
        return tuple(map(_hashable, map(list, reply.items())))
    if isinstance(reply, list):
        return tuple(map(_hashable, reply))
    return frozenset(reply) if isinstance(reply, set) else reply
