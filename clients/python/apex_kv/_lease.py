"""A lease that renews itself in a thread or a task."""

import asyncio
import contextlib
import math
import threading
import time
from collections.abc import Iterable, Sequence
from typing import Any

from ._commands import Data
from ._errors import ApexError
from ._flows import run_async, run_blocking
from ._tenure import RETRY_AFTER_SECONDS, Tenure
from ._words import Word


class _Held:
    def __init__(self, tenure: Tenure) -> None:
        self._tenure = tenure
        self.name = tenure.terms.name
        self.token = tenure.token
        """The fencing token. Every later holder of the name has a higher one."""

    @property
    def held(self) -> bool:
        """Without renewals, it turns False a fifth of `ttl` before the lease can expire."""
        return self._tenure.claim()

    @property
    def error(self) -> ApexError | None:
        """Why it is no longer held."""
        return None if self.held else self._tenure.error()


class Lease(_Held):
    """A lease or a lock that this process got. A thread renews it until it is released or lost.

    Its calls take effect only while the cluster has it, and otherwise raise LEASE_LOST. Threads may
    share it. A forked child does not hold it.
    """

    def __init__(self, tenure: Tenure) -> None:
        super().__init__(tenure)
        self._ended = threading.Event()
        tenure.on_end = self._ended.set
        flow = tenure.renew(self._ended.wait)
        threading.Thread(target=run_blocking, args=[flow], name="apex-kv", daemon=True).start()

    def __enter__(self) -> Lease:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    def wait_ended(self, timeout: float | None = None) -> bool:
        """Waits until it is no longer held. Returns False if it still is after `timeout`."""
        until = math.inf if timeout is None else time.monotonic() + timeout
        losses = self._tenure.losses
        while not self._tenure.lost_since(losses):
            if (rest := until - time.monotonic()) <= 0:
                return False
            self._ended.wait(min(self._tenure.left(), rest))
        return True

    def regained(self, timeout: float | None = None) -> bool:
        """Waits until a lease that could not be renewed is held again.

        Returns False if it has ended for good, or after `timeout`.
        """
        until = math.inf if timeout is None else time.monotonic() + timeout
        while not self.held:
            if self._tenure.over or (rest := until - time.monotonic()) <= 0:
                return False
            self._ended.wait(min(RETRY_AFTER_SECONDS, rest))
        return True

    def release(self) -> bool:
        """Returns False if it had ended before. If this raises, the lease expires by itself."""
        return run_blocking(self._tenure.release())

    def put(self, key: Data, value: Data, *, timeout: float | None = None) -> None:
        """Sets the value."""
        self.call("SET", key, value, timeout=timeout)

    def attach(self, key: Data, value: Data, *, timeout: float | None = None) -> None:
        """Writes a key that vanishes with the lease."""
        run_blocking(self._tenure.attach(key, value, timeout))

    def set_value(self, value: Data, *, timeout: float | None = None) -> None:
        """Changes what `holder` and `observe` show."""
        self.call(*self._tenure.terms.grant(value), timeout=timeout)

    def call(self, *words: Word, timeout: float | None = None) -> Any:
        """Runs a Redis command, as the client's `call` does."""
        return run_blocking(self._tenure.call(words, True, timeout))

    def call_bytes(self, *words: Word, timeout: float | None = None) -> Any:
        """Like `call`, but bulk strings are bytes."""
        return run_blocking(self._tenure.call(words, False, timeout))

    def call_all(self, commands: Iterable[Sequence[Word]], *, timeout: float | None = None) -> Any:
        """Runs Redis commands as one transaction. Returns a reply or an error for each."""
        return run_blocking(self._tenure.call_all(commands, timeout))


class AsyncLease(_Held):
    """`Lease` for asyncio. A task renews it, so a blocked event loop loses it."""

    def __init__(self, tenure: Tenure) -> None:
        super().__init__(tenure)
        self._ended = asyncio.Event()
        tenure.on_end = self._ended.set
        self._task = asyncio.create_task(run_async(tenure.renew(self._pause)))

    async def __aenter__(self) -> AsyncLease:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()

    async def wait_ended(self) -> None:
        """Waits until it is no longer held."""
        losses = self._tenure.losses
        while not self._tenure.lost_since(losses):
            await self._pause(self._tenure.left())

    async def regained(self) -> bool:
        """Waits until a lease that could not be renewed is held again. False: it never will be."""
        while not self.held:
            if self._tenure.over:
                return False
            await self._pause(RETRY_AFTER_SECONDS)
        return True

    async def release(self) -> bool:
        """Returns False if it had ended before. If this raises, the lease expires by itself."""
        return await run_async(self._tenure.release())

    async def put(self, key: Data, value: Data, *, timeout: float | None = None) -> None:
        """Sets the value."""
        await self.call("SET", key, value, timeout=timeout)

    async def attach(self, key: Data, value: Data, *, timeout: float | None = None) -> None:
        """Writes a key that vanishes with the lease."""
        await run_async(self._tenure.attach(key, value, timeout))

    async def set_value(self, value: Data, *, timeout: float | None = None) -> None:
        """Changes what `holder` and `observe` show."""
        await self.call(*self._tenure.terms.grant(value), timeout=timeout)

    async def call(self, *words: Word, timeout: float | None = None) -> Any:
        """Runs a Redis command, as the client's `call` does."""
        return await run_async(self._tenure.call(words, True, timeout))

    async def call_bytes(self, *words: Word, timeout: float | None = None) -> Any:
        """Like `call`, but bulk strings are bytes."""
        return await run_async(self._tenure.call(words, False, timeout))

    async def call_all(
        self, commands: Iterable[Sequence[Word]], *, timeout: float | None = None
    ) -> Any:
        """Runs Redis commands as one transaction. Returns a reply or an error for each."""
        return await run_async(self._tenure.call_all(commands, timeout))

    async def _pause(self, seconds: float) -> None:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self._ended.wait(), seconds)
