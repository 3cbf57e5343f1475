"""The links of an asyncio client in one process. Each event loop has its own."""

import asyncio
import contextlib
import os
import threading
from collections import Counter
from dataclasses import replace

from ._asyncio_link import AsyncLink
from ._call import Call, by_group, by_lane
from ._lane import Lane
from ._members import Members
from ._options import Event, Options
from ._ring import point_of

# Beyond this many, a loop that is neither running nor closed loses its connections.
_LOOPS_MAX = 64
_BLIND = 0
"""The point of all calls that started before the ring was known. Its rules may change theirs."""
_CLOSE_POLL_SECONDS = 0.01


class AsyncPool:
    def __init__(self, members: Members, options: Options, closed: bool) -> None:
        self.pid = os.getpid()
        self.closed = closed
        self._members = members
        self._options = options
        self._lock = threading.RLock()
        self._links: dict[asyncio.AbstractEventLoop, list[AsyncLink]] = {}
        self._early: Counter[int] = Counter()
        """Unfinished calls on the first lanes, by their key's point. None may overtake them."""
        if (hook := options.on_event) is not None:

            def one_at_a_time(event: Event) -> None:
                with self._lock:
                    hook(event)

            self._options = replace(options, on_event=one_at_a_time)

    def links(self, loop: asyncio.AbstractEventLoop) -> list[AsyncLink]:
        links = self._links.get(loop)
        if links is None:
            with self._lock:
                lanes = self._take_lanes()
                for lane in lanes if self.closed else ():
                    lane.close()
                timeout = self._options.connect_timeout
                links = self._links[loop] = [AsyncLink(lane, loop, timeout) for lane in lanes]
        return links

    def place(
        self, calls: list[Call], loop: asyncio.AbstractEventLoop
    ) -> tuple[list[tuple[AsyncLink, list[Call]]], list[int]]:
        """The calls by their links, and what to pass to `forget` once they have ended."""
        members, options, links = self._members, self._options, self.links(loop)
        is_welcomed, ring, size = members.is_welcomed, members.ring, options.pool_size
        if not options.redirects or options.ordered or (is_welcomed and ring is None):
            return by_lane(calls, links), []
        with self._lock:
            early: list[int] = []
            if ring is None or self._early:
                keys = (call.request.key for call in calls)
                locate = ring.point_of if ring else point_of
                points = [locate(key) for key in keys if key is not None]
                if ring is None:
                    early = [*points, _BLIND]
                else:
                    is_unsure = ring.has_rules and _BLIND in self._early
                    early = [point for point in points if is_unsure or point in self._early]
                self._early.update(early)
            if ring is None or self.closed:
                return by_lane(calls, links[:size]), early
            for group in range(len(links) - size, ring.groups):
                lane = Lane(members, options, group + 1)
                links.append(AsyncLink(lane, loop, options.connect_timeout))
            return by_group(calls, links[:size], links[size:], ring, self._early), early

    def forget(self, early: list[int]) -> None:
        with self._lock:
            for point in early:
                self._early[point] -= 1
                if not self._early[point]:
                    del self._early[point]

    async def close(self) -> None:
        own = self.links(asyncio.get_running_loop())
        with self._lock:
            self.closed = True
            others = [link for links in self._links.values() if links is not own for link in links]
        for link in own:
            link.begin_close()
        for link in others:
            with contextlib.suppress(RuntimeError):  # Its loop is closed.
                link.loop.call_soon_threadsafe(link.begin_close)
        for link in own:
            await link.closed.wait()
        for link in others:
            # Another loop may stop at any moment, and then nothing would wake this one.
            while link.loop.is_running() and not link.closed.is_set():
                await asyncio.sleep(_CLOSE_POLL_SECONDS)

    def _take_lanes(self) -> list[Lane]:
        """Prefers those of a closed loop, so a series of `asyncio.run` needs only one session."""
        for loop, links in list(self._links.items()):
            idle = all(link.lane.idle for link in links)
            if loop.is_closed():
                del self._links[loop]
                if idle:
                    return [link.detach() for link in links]
            elif len(self._links) >= _LOOPS_MAX and idle and not loop.is_running():
                del self._links[loop]
        return [Lane(self._members, self._options) for _ in range(self._options.pool_size)]
