"""Which node a lane dials, whether it asks for redirects, and how long it pauses. No I/O."""

import random

from ._members import Members
from ._options import Options

_FORWARD_SECONDS_MIN, _FORWARD_SECONDS_MAX = 1.0, 600.0


class Route:
    def __init__(self, members: Members, options: Options) -> None:
        self.members = members
        self._options = options
        self._index = 0
        """In the round. The one after the main addresses is a spare's."""
        self._spares_taken = 0
        self._streak = 0
        self._redirects = 0
        self._redirected = False
        self._forward_until = 0.0
        self._forward_seconds = _FORWARD_SECONDS_MIN
        self._connect_failures: dict[str, str] = {}
        self.target = members.addresses[0][0]

    def wants_redirect(self, now: float) -> bool:
        return self._options.redirects and now >= self._forward_until

    def served(self) -> None:
        """A node ended a call."""
        self._streak = self._redirects = self._spares_taken = 0
        self._connect_failures.clear()

    def reached_leader(self) -> None:
        self._forward_seconds = _FORWARD_SECONDS_MIN

    def connected(self) -> None:
        self._redirected = False
        self._connect_failures.pop(self.target, None)

    def connect_failed(self, reason: str, now: float) -> None:
        if self._redirected:
            self._forward(now)
        self._connect_failures[self.target] = reason

    def unreachable(self) -> str:
        return "; ".join(f"{at}: {why}" for at, why in self._connect_failures.items())

    def follow(self, address: str, now: float) -> None:
        self.target = address
        self._redirected = True
        self._redirects += 1
        if self._redirects % 3 == 0:
            self._forward(now)

    def move_on(self) -> None:
        main, spares = self.members.addresses
        length, failed = len(main) + bool(spares), self.target
        for _ in range(length):
            self._index = (self._index + 1) % length
            if self._index < len(main):
                self.target = main[self._index]
            else:
                self.target = spares[self._spares_taken % len(spares)]
                self._spares_taken += 1
            if self.target != failed:
                break
        self._redirected = False

    def pause(self) -> float:
        """Counts a failure or a redirect. Returns the seconds to wait."""
        self._streak += 1
        if self._streak == 1:
            return 0.0
        options = self._options
        longest = min(options.backoff_max, options.backoff_min * 2.0 ** min(self._streak - 2, 40))
        return random.uniform(longest / 2, longest)

    def _forward(self, now: float) -> None:
        self._forward_until = now + self._forward_seconds
        self._forward_seconds = min(self._forward_seconds * 2, _FORWARD_SECONDS_MAX)
