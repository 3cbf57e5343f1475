"""The time for which a lease is held, and the flows that renew and use it.

See docs/develop/locks.md.
"""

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
RETRY_AFTER_SECONDS = 0.1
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
        """Why it is not trusted, or was not when that last happened."""
        self._trusted = True
        self.over = False
        """It has ended for good."""
        self._told = False
        """The program has learnt of a loss, and has not come back since. It may have left."""
        self.losses = 0
        """How often the trust has ended."""

    def left(self) -> float:
        """The seconds for which it can be trusted."""
        if self._pid != os.getpid():
            self._reason, self.over = "it belongs to the parent process", True
            return 0
        with self._lock:
            left = self._renewed_at + _TRUST_FOR * self.terms.ttl - time.monotonic()
            if left <= 0 and self._trusted and self._told:
                self._end("it was not used after an outage")
            elif left <= 0:
                self._distrust(f"no renewal succeeded in time{self._trouble}")
            return left if self._trusted else 0

    def claim(self) -> bool:
        """Whether it is held, for an answer to the program."""
        if self._pid != os.getpid():
            return self.left() > 0
        with self._lock:
            self._told = not self.left()
            return not self._told

    def lost_since(self, losses: int) -> bool:
        """Like `not claim()`, but also true if a renewal has already undone a later loss."""
        if self.losses == losses:
            return not self.claim()
        self._told = True
        return True

    def error(self) -> ApexError:
        return NotAppliedError("LEASE_LOST", f"The lease has ended: {self._reason}.")

    def renew(self, pause: Callable[[float], Any]) -> Flow[None]:
        """`pause` waits for some seconds, or until the lease has ended."""
        due = self._renewed_at + RENEW_AFTER * self.terms.ttl
        while True:
            left, sent_at = self.left(), time.monotonic()
            if self.over:
                return
            wait = RETRY_AFTER_SECONDS if left and self._told else due - sent_at
            left = left or _TRUST_FOR * self.terms.ttl
            if wait > 0:
                yield pause(min(wait, left))
                continue
            try:
                yield self._ask("renew", self._words("RENEW", self.terms.millis), left)
                self._note_renewal(sent_at)
                due = sent_at + RENEW_AFTER * self.terms.ttl
            except ApexError as error:
                if error.code in ("LEASE_LOST", "CLOSED"):
                    self._end("the client is closed" if error.code == "CLOSED" else _GONE)
                self._trouble, due = f" ({error})", time.monotonic() + RETRY_AFTER_SECONDS

    def release(self) -> Flow[bool]:
        left = self.left()
        if self.over:
            return False
        self._end("it was released")
        if not left:
            return False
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
        if self.claim():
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
        with self._lock:
            self.over = True
            self._distrust(reason)
        self.on_end()

    def _distrust(self, reason: str) -> None:
        if self._trusted:
            self._trusted, self._reason = False, reason
            self.losses += 1

    def _note_renewal(self, sent_at: float) -> None:
        with self._lock:
            self.left()
            # The renewal that ends an outage may have waited so long that hardly any trust is left.
            # If the next one is already due, the program is told only after that one.
            within = (RENEW_AFTER if self._trouble else _TRUST_FOR) * self.terms.ttl
            self._renewed_at, self._trouble = sent_at, ""
            if not self.over and time.monotonic() - sent_at < within:
                self._trusted = True
