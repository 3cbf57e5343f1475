"""The feed of a subscription: messages, with a gap between connections. No I/O."""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass

from ._commands import Data, to_key
from ._errors import NotAppliedError, bad_argument
from ._subscriber import Gap, lossy_text


@dataclass(frozen=True, slots=True)
class Message:
    """A published message."""

    channel: str
    data: bytes
    pattern: str | None = None
    """The pattern that matched. None for a subscribed channel."""


class TopicFeed:
    noun = "subscription"
    resumes = False

    def __init__(self, channels: Iterable[Data], patterns: Iterable[Data]) -> None:
        if isinstance(channels, Data) or isinstance(patterns, Data):
            raise bad_argument("subscribe takes lists of channels and patterns.")
        names = {b"SUBSCRIBE": [*map(to_key, channels)], b"PSUBSCRIBE": [*map(to_key, patterns)]}
        self._count = self._unconfirmed = sum(map(len, names.values()))
        if not self._count:
            raise bad_argument("Give at least one channel or pattern.")
        self._commands = [[name, *its] for name, its in names.items() if its]
        self._gap = ""
        self.items: deque[Message | Gap] = deque()

    def begin(self) -> list[list[bytes]]:
        self._unconfirmed = self._count
        return self._commands

    def pushed(self, strings: list[bytes]) -> bool:
        match strings:
            case [b"subscribe" | b"psubscribe", *_] if self._unconfirmed:
                self._unconfirmed -= 1
                if self._gap and not self._unconfirmed:
                    self.items.append(Gap(self._gap))
            case [b"message" | b"pmessage", *pattern, channel, data]:
                if not self._unconfirmed:
                    matched = lossy_text(pattern[0]) if pattern else None
                    self.items.append(Message(lossy_text(channel), data, matched))
            case _:
                raise NotAppliedError("UNAVAILABLE", "the node ended the subscription")
        return not self._unconfirmed

    def lost(self, reason: str) -> None:
        self._gap = reason
