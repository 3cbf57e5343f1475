"""The time for which a lease is held, and the flows that renew and use it (docs/locks.md)."""

import math
import os
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from . import _words
from ._commands import Data
from ._errors import ApexError, NotAppliedError
from ._flows import Flow, Host
from ._words import Word

# Shares of the time to live, counted from before the last renewal that succeeded.
RENEW_AFTER = 1 / 3
_TRUST_FOR = 4 / 5
_RETRY_AFTER_SECONDS = 0.1
_GONE = "the cluster no longer has it"


@dataclass(frozen=True, slots=True)
class Terms:
    name: bytes
    owner: str
    ttl: float

    @property
    def millis(self) -> int:
        return math.ceil(self.ttl * 1000)

    def grant(self, value: Data) -> list[Word]:
        return ["LEASE", "GRANT", self.name, self.millis, "OWNER", self.owner, "VALUE", value]


class Tenure:
    def __init__(self, host: Host, terms: Terms, token: int, sent_at: float) -> None:
        self.terms = terms
        self.token = token
        self.on_end: Callable[[], object] = lambda: None
        self._host = host
        self._pid = os.getpid()
        self._lock = threading.RLock()
        self._renewed_at = sent_at
        self._trouble = ""
        """Why the latest renewal failed."""
        self._reason = ""
        """Why it has ended."""

    def left(self) -> float:
        """The seconds for which it can be trusted. Once this is 0, it stays 0."""
        if self._pid != os.getpid():
            self._reason = "it belongs to the parent process"
            return 0
        with self._lock:
            left = self._renewed_at + _TRUST_FOR * self.terms.ttl - time.monotonic()
            if left <= 0:
                self._end(f"no renewal succeeded in time{self._trouble}")
            return 0 if self._reason else left

    def error(self) -> ApexError:
        return NotAppliedError("LEASE_LOST", f"The lease has ended: {self._reason}.")

    def renew(self, pause: Callable[[float], Any]) -> Flow[None]:
        """`pause` waits for some seconds, or until the lease has ended."""
        due = self._renewed_at + RENEW_AFTER * self.terms.ttl
        while True:
            yield pause(max(0, min(due - time.monotonic(), self.left())))
            sent_at = time.monotonic()
            if not (left := self.left()):
                return
            try:
                yield self._ask("renew", self._words("RENEW", self.terms.millis), left)
                with self._lock:
                    if self.left():
                        self._renewed_at, self._trouble = sent_at, ""
                due = sent_at + RENEW_AFTER * self.terms.ttl
            except ApexError as error:
                if error.code in ("LEASE_LOST", "CLOSED"):
                    self._end("the client is closed" if error.code == "CLOSED" else _GONE)
                self._trouble, due = f" ({error})", time.monotonic() + _RETRY_AFTER_SECONDS

    def release(self) -> Flow[bool]:
        if not (left := self.left()):
            return False
        self._end("it was released")
        try:
            yield self._ask("release", self._words("REVOKE"), left)
        except ApexError as error:
            if error.code != "LEASE_LOST":
                raise
            return False
        return True

    def attach(self, key: Data, value: Data, timeout: float | None) -> Flow[Any]:
        commands: list[list[Word]] = [self._words("ATTACH", 1, key), ["SET", key, value]]
        return self._guarded(commands, True, True, timeout)

    def call(self, words: Sequence[Word], as_text: bool, timeout: float | None) -> Flow[Any]:
        return self._guarded([self._words("GUARD"), words], True, as_text, timeout)

    def call_all(self, commands: Iterable[Sequence[Word]], timeout: float | None) -> Flow[Any]:
        return self._guarded([self._words("GUARD"), *commands], False, True, timeout)

    def _guarded(
        self, commands: Sequence[Sequence[Word]], single: bool, as_text: bool, timeout: float | None
    ) -> Flow[Any]:
        if self.left():
            request = _words.guarded(commands, self._host.options.db, single, as_text)
            try:
                return (yield self._host.call(request, timeout))
            except ApexError as error:
                if error.code != "LEASE_LOST":
                    raise
                self._end(_GONE)
        raise self.error()

    def _ask(self, operation: str, words: list[Word], timeout: float) -> Any:
        return self._host.call(_words.ask(operation, words, self._host.options.db), timeout)

    def _words(self, verb: str, *rest: Word) -> list[Word]:
        return ["LEASE", verb, self.terms.name, self.token, *rest]

    def _end(self, reason: str) -> None:
        self._reason = self._reason or reason
        self.on_end()
