"""A subscription or a watch as a state machine without I/O. Its connections speak RESP3.

clients/conformance/README.md specifies the behaviour. The owner drives it as it would a lane, but
only while the program waits and `items` is empty.
"""

import contextlib
import math
import re
from collections import deque
from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from typing import Protocol

from ._channel import LOGIN_STALLS, Channel
from ._errors import ApexError, NotAppliedError
from ._members import ASK_EVERY_SECONDS, MEMBER_LIST, Members
from ._options import Options
from ._rejections import Rejections
from ._route import Route

_VALUE_BYTES_MAX = 528 << 20
_PROGRESS_SLACK_SECONDS = 2
_CODES = {
    "^NOAUTH": "AUTH_REQUIRED",
    "^WRONGPASS": "AUTH_FAILED",
    "^NOPERM": "FORBIDDEN",
    "^DENIED": "PROTECTED_MODE",
    "^TLS_REQUIRED": "TLS_REQUIRED",
    "^TLS_FAILED": "TLS_FAILED",
    "FEATURE_LEVEL_TOO_LOW|^ERR unknown command": "FEATURE_LEVEL_TOO_LOW",
}


class _Null(bytes):
    pass


NULL = _Null()
"""The leaf of a null. Only its identity tells it from an empty string."""


@dataclass(frozen=True, slots=True)
class Gap:
    """Messages or changes may have been missed. The connection works again, so read the state."""

    reason: str


class Feed[Delivery](Protocol):
    """What the connections ask for, and what their pushes mean."""

    noun: str
    resumes: bool
    """It goes on from a cursor, and the node reports progress every second."""
    items: deque[Delivery]

    def begin(self) -> list[list[bytes]]:
        """The commands for a new connection."""

    def pushed(self, strings: list[bytes]) -> bool:
        """Returns whether the node has confirmed them. An `ApexError` ends the connection."""

    def lost(self, reason: str) -> None:
        """A connection that was live has ended."""


class Subscriber[Delivery]:
    def __init__(self, members: Members, options: Options, feed: Feed[Delivery]) -> None:
        self.feed = feed
        self._options = options
        self._route = Route(members, options)
        self._rejections = Rejections(members.given)
        self._ask_at = math.inf
        """When to ask for the members again. Never, until the node has listed them."""
        self._input = bytearray()
        self._phase = "ping"
        self._pinged = False
        self._pause_until = 0.0
        self._refusal: ApexError | None = None
        self.deadline: float | None = None
        """For subscribing."""
        self.channel: Channel | None = None
        self.items = feed.items

    @property
    def live(self) -> bool:
        return self.channel is not None and self._phase == "live"

    def wake_at(self) -> float:
        at = self._pause_until if self.channel is None else self._silent_at(self.channel)
        return at if self.deadline is None else min(at, self.deadline)

    def step(self, now: float) -> ApexError | None:
        """Returns why it cannot subscribe, when it is time to say so. It then tries again."""
        if self.channel is not None and now >= self._silent_at(self.channel):
            if self.live and not self._pinged:
                # Also without a PING, the second half leaves time to read what has arrived.
                self.send(None if self.feed.resumes else [b"PING"])
                self.channel.heard_at, self._pinged = now, True
            else:
                self.lost(self.channel.silence(), now)
        if not self.live:
            self.deadline = self.deadline or now + self._options.timeout
            if self._refusal is not None or now >= self.deadline:
                reasons = self._route.unreachable() or "no reply"
                noun = self.feed.noun
                late = NotAppliedError("UNAVAILABLE", f"No node took the {noun} ({reasons}).")
                error = copy(self._refusal or self._rejections.latest or late)
                self._refusal = self.deadline = None
                return error
        try:
            if self.channel is None and now >= self._pause_until:
                self._dial(now)
            if self.channel is not None:
                self.channel.seal()
        except ApexError as error:
            self._end(error, now)
        return None

    def receive(self, data: bytes, now: float) -> None:
        channel = self.channel
        if channel is None:
            return
        if self._phase != "ping":
            channel.heard_at, self._pinged = now, False
        try:
            self._input += channel.unseal(data)
            while self.channel is channel and (value := _take_value(self._input)):
                self._handle(channel, *value, now)
            if self.live and now >= self._ask_at:
                channel.plain += _command(MEMBER_LIST)
                self._ask_at = math.inf
                channel.seal()  # No step follows while messages wait.
        except ApexError as error:
            self._end(error, now)
        except ValueError:
            self.lost("the server does not speak RESP3", now)

    def send(self, words: list[bytes] | None) -> None:
        if self.channel is not None and words is not None:
            self.channel.plain += _command(words)
            with contextlib.suppress(ApexError):  # The next step reports it.
                self.channel.seal()

    def lost(self, reason: str, now: float) -> None:
        self._end(NotAppliedError("UNAVAILABLE", reason), now)

    def _silent_at(self, channel: Channel) -> float:
        stall = self._options.stall_timeout
        limits = {"ping": self._options.connect_timeout, "hello": LOGIN_STALLS * stall}
        if self.feed.resumes:
            stall = (stall + _PROGRESS_SLACK_SECONDS) / (2 if self.live else 1)
        return channel.heard_at + limits.get(self._phase, stall)

    def _dial(self, now: float) -> None:
        self._input.clear()
        self._phase, self._ask_at = "ping", math.inf
        self.channel = Channel(self._route.target, now)
        self.channel.read_files(self._options)
        # This finds a node that requires TLS, before it gets a password in plain text.
        self.channel.plain += _command([b"PING"])

    def _end(self, cause: ApexError, now: float) -> None:
        if self.channel is None:
            return
        address = self.channel.address
        if self.live:
            self.feed.lost(f"lost {address}: {cause.message}")
        else:
            self._route.connect_failed(cause.message, now)
            error = NotAppliedError(cause.code, f"{address}: {cause.message}")
            if self._rejections.note(address, error) or error.code == "FORBIDDEN":
                self._refusal = error
        self.channel = None
        self._route.move_on()
        self._pause_until = now + self._route.pause()

    def _handle(self, channel: Channel, kind: bytes, strings: list[bytes], now: float) -> None:
        if kind == b"*" and self._options.redirects:
            self._route.members.learn(channel.address, strings)
            self._ask_at = now + ASK_EVERY_SECONDS
        elif kind == b"-" and self._phase != "members":
            text = lossy_text(strings[0])
            code = next((it for key, it in _CODES.items() if re.search(key, text)), "UNAVAILABLE")
            # A user who may not PING still gets an answer.
            answers = {"ping": not code.startswith("TLS_"), "live": code == "FORBIDDEN"}
            if not answers.get(self._phase):
                raise NotAppliedError(code, text)
        if self._phase == "ping":
            login, channel.login = channel.login, None
            channel.plain += _command([b"HELLO", b"3", *((b"AUTH", *login) if login else ())])
            self._phase, channel.heard_at = "hello", now
        elif self._phase == "hello" and self._options.redirects:
            channel.plain += _command(MEMBER_LIST)
            self._phase = "members"
        elif self._phase in ("hello", "members"):
            channel.plain += b"".join(map(_command, self.feed.begin()))
            self._phase = "subscribe"
        elif kind == b">" and self.feed.pushed(strings) and not self.live:
            self._confirmed()

    def _confirmed(self) -> None:
        self._phase, self.deadline = "live", None
        self._route.served()
        self._rejections.opened()
        self._rejections.clear()


def lossy_text(data: bytes) -> str:
    return data.decode(errors="replace")


def _command(words: Sequence[bytes]) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(it), it) for it in words)


def _take_value(data: bytearray) -> tuple[bytes, list[bytes]] | None:
    """Removes the first value if it is complete. Returns its type, and its leaves at any depth."""
    strings, at, left = [], 0, 1
    while left and (end := data.find(b"\r\n", at)) >= 0:
        kind, line, at, left = data[at], bytes(data[at + 1 : end]), end + 2, left - 1
        if kind in b"+-:_,#(":
            strings.append(NULL if kind in b"_" else line)
        elif kind not in b"$=*>~%" or not line.isdigit():
            raise ValueError
        elif kind in b"$=":
            start, at = at, at + int(line) + 2
            if at <= len(data):
                strings.append(bytes(data[start : at - 2]))
        else:
            left += int(line) * (2 if kind in b"%" else 1)
    if left or at > len(data):
        if max(at, len(data)) > _VALUE_BYTES_MAX:
            raise ValueError
        return None
    first = bytes(data[:1])
    del data[:at]
    return first, strings
