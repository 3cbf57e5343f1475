"""Runs a mirror in a thread or a task."""

import asyncio
import os
import threading

from ._commands import Data
from ._flows import Host, run_async, run_blocking
from ._replica import Replica


class Mirror(Replica):
    """The strings of one prefix, as a mapping that a thread keeps current. Threads may share it.

    A forked child lists the keys again when it first uses the mirror.
    """

    def __init__(self, host: Host, prefix: Data, timeout: float | None) -> None:
        super().__init__(host, prefix, timeout)
        run_blocking(self._open())
        self._start()

    def __enter__(self) -> Mirror:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def changed(self, timeout: float | None = None) -> bool:
        """Waits until it has changed since this last returned True.

        Returns False after `timeout` seconds, and once it is closed.
        """
        self._guard()
        if not self._closed and self._changed.wait(timeout):
            self._changed.clear()
            if not self._closed:
                return True
        return False

    def close(self) -> None:
        """Closing the client ends it too. The keys stay readable."""
        if self._pid != os.getpid():
            self._on_change = lambda: None  # Its lock may have been held at the fork.
        self._stop()

    def _start(self) -> None:
        self._pid, self._changed = os.getpid(), threading.Event()
        self._on_change = self._changed.set
        if not self._closed:
            flow = self._follow()
            threading.Thread(target=run_blocking, args=[flow], name="apex-kv", daemon=True).start()

    def _guard(self) -> threading.RLock:
        # `setdefault` is atomic, so only one thread of a forked child starts over.
        pid, mine = os.getpid(), object()
        if self._pid != pid and vars(self).setdefault(f"_started_in_{pid}", mine) is mine:
            self._start_over()
            self._start()
        return self._lock


class AsyncMirror(Replica):
    """The strings of one prefix, as a mapping that a task keeps current."""

    async def __aenter__(self) -> AsyncMirror:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def changed(self) -> bool:
        """Waits until it has changed since this last returned. False once it is closed."""
        if not self._closed:
            await self._changed.wait()
            self._changed.clear()
        return not self._closed

    def close(self) -> None:
        """Closing the client ends it too. The keys stay readable."""
        self._stop()
        self._task.cancel()

    async def _start(self) -> AsyncMirror:
        await run_async(self._open())
        self._changed = asyncio.Event()
        self._on_change = self._changed.set
        self._task = asyncio.create_task(run_async(self._follow()))
        return self
