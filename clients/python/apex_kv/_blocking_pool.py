"""The links of a blocking client in one process."""

import os
import threading
from dataclasses import replace

from ._blocking_link import BlockingLink
from ._call import Call, by_group, by_lane
from ._lane import Lane
from ._members import Members
from ._options import Options


class BlockingPool:
    def __init__(self, members: Members, options: Options, closed: bool) -> None:
        self.pid = os.getpid()
        self.closed = closed
        self._members = members
        self._options = options
        self._inside: set[int] = set()
        """Threads in a call. A signal handler, a finalizer or the hook may call again in one."""
        self._must_close: set[int] = set()
        """Those of them in which that call was `close`."""
        self._lock = lock = threading.Lock()
        self._by_group: dict[None, list[BlockingLink]] = {}
        """A link for each group, once there are several. `setdefault` needs no lock."""
        lanes = [Lane(members, options) for _ in range(options.pool_size)]
        self._links = [BlockingLink(lane, lock, options.connect_timeout) for lane in lanes]
        for lane in lanes if closed else ():
            lane.close()

    def run(self, calls: list[Call], deadline: float) -> None:
        """Returns when all calls have ended."""
        thread = threading.get_ident()
        if thread in self._inside:
            self._run_apart(calls, deadline)
            return
        batches = self._batches(calls)
        try:
            self._inside.add(thread)
            for link, batch in batches:
                link.submit(batch)
            for link, batch in batches:
                link.wait(batch, deadline)
        except BaseException:  # Such as KeyboardInterrupt.
            for link, batch in batches:
                link.abandon(batch, cancelled=True)
            raise
        finally:
            self._inside.discard(thread)
            if thread in self._must_close:
                self.close()

    def close(self) -> None:
        self.closed = True
        thread = threading.get_ident()
        if thread in self._inside:
            self._must_close.add(thread)  # The suspended call cannot end while this one waits.
            return
        try:
            self._inside.add(thread)
            self._must_close.discard(thread)
            for link in self._all_links():
                link.begin_close()
            for link in self._all_links():
                link.wait_closed()
        except BaseException:
            for link in self._all_links():
                link.abandon([], cancelled=True)  # Another thread takes over the polling.
            raise
        finally:
            self._inside.discard(thread)

    def _batches(self, calls: list[Call]) -> list[tuple[BlockingLink, list[Call]]]:
        """Only the calls of one run have an order, and they all see the same ring."""
        members, options = self._members, self._options
        ring = members.ring if options.redirects and not options.ordered else None
        if ring is not None and not self._by_group:
            lanes = [Lane(members, options, group + 1) for group in range(ring.groups)]
            links = [BlockingLink(lane, self._lock, options.connect_timeout) for lane in lanes]
            self._by_group.setdefault(None, links)
        if ring is None or self.closed:
            return by_lane(calls, self._links)
        return by_group(calls, self._links, self._by_group[None], ring)

    def _all_links(self) -> list[BlockingLink]:
        return self._links + self._by_group.get(None, [])

    def _run_apart(self, calls: list[Call], deadline: float) -> None:
        """The suspended call may hold the lock or the socket, and may be inside the hook."""
        options = replace(self._options, pool_size=1, on_event=None)
        pool = BlockingPool(self._members, options, self.closed)
        try:
            pool.run(calls, deadline)
        finally:
            pool.close()
