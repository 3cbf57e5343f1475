"""Connects a subscriber to an asyncio transport."""

import asyncio
import contextlib
import math
import os
import time
from collections.abc import Callable
from typing import Any, cast

from ._channel import Channel
from ._errors import NotAppliedError, bad_argument
from ._sockets import Dialer, tune
from ._subscriber import Subscriber


class AsyncSubscription[Delivery]:
    """Messages or updates, and gaps, in one event loop. Use `async for`, or `receive`."""

    def __init__(self, subscriber: Subscriber[Delivery], connect_timeout: float) -> None:
        self._subscriber = subscriber
        self._dialer = Dialer(connect_timeout)
        self._owner = os.getpid(), asyncio.get_running_loop()
        self._changed = asyncio.Event()
        self._socket: _Socket | None = None
        self._closed = False

    async def __aenter__(self) -> AsyncSubscription[Delivery]:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __aiter__(self) -> AsyncSubscription[Delivery]:
        return self

    async def __anext__(self) -> Delivery:
        if (item := await self._take(math.inf)) is None:
            raise StopAsyncIteration
        return item

    async def receive(self) -> Delivery:
        """The next item. Cancelling the call loses none.

        Raises if no node takes the subscription again in the client's time. The next call tries
        again. Raises CLOSED once it is closed.
        """
        try:
            return await anext(self)
        except StopAsyncIteration:
            raise NotAppliedError("CLOSED", "The subscription is closed.") from None

    def close(self) -> None:
        """Ends the iteration. Closing the client does not."""
        self._closed = True
        pid, loop = self._owner
        if self._socket is not None and pid == os.getpid() and not loop.is_closed():
            self._socket.close()
        self._changed.set()

    async def _open(self) -> AsyncSubscription[Delivery]:
        try:
            await self._wait(lambda: self._subscriber.live or bool(self._subscriber.items))
        except BaseException:
            self.close()
            raise
        return self

    async def _take(self, until: float) -> Delivery | None:
        """`until` is by `time.monotonic`."""
        items = self._subscriber.items
        await self._wait(lambda: bool(items) or time.monotonic() >= until, until)
        return items.popleft() if items and not self._closed else None

    async def _wait(self, done: Callable[[], bool], until: float = math.inf) -> None:
        loop, subscriber = asyncio.get_running_loop(), self._subscriber
        if self._owner != (os.getpid(), loop):
            raise bad_argument(
                "A subscription stays in its process and event loop. Open a new one."
            )
        while not self._closed and not done():
            failure = subscriber.step(loop.time())
            if self._socket is not None and self._socket.channel is not subscriber.channel:
                self._socket.close()
                self._socket = None
            if self._socket is not None:
                self._socket.exchange()
            elif subscriber.channel is not None:
                self._socket = _Socket(subscriber, subscriber.channel, self._dialer, self._changed)
            if failure is not None:
                raise failure
            self._changed.clear()
            at = min(subscriber.wake_at(), loop.time() + until - time.monotonic())
            timer = loop.call_at(at, self._changed.set)
            try:
                await self._changed.wait()
            finally:
                timer.cancel()


class _Socket(asyncio.Protocol):
    def __init__(
        self, subscriber: Subscriber[Any], channel: Channel, dialer: Dialer, changed: asyncio.Event
    ) -> None:
        self.channel = channel
        self._subscriber = subscriber
        self._changed = changed
        self._loop = asyncio.get_running_loop()
        self._transport: asyncio.Transport | None = None
        self._dialing = self._loop.create_task(self._dial(dialer))

    def exchange(self) -> None:
        if self._transport is not None and not self._transport.is_closing():
            self._transport.resume_reading()
            self._transport.write(bytes(self.channel.output))
            self.channel.output.clear()

    def close(self) -> None:
        self._dialing.cancel()
        if self._transport is not None:
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        with contextlib.suppress(OSError):
            tune(transport.get_extra_info("socket"))
        self._changed.set()

    def data_received(self, data: bytes) -> None:
        if self._subscriber.channel is self.channel:
            try:
                self._subscriber.receive(data, self._loop.time())
            except BaseException:  # From a signal handler. The bytes may be lost.
                self._subscriber.lost("a read was interrupted", self._loop.time())
                raise
            finally:
                self._changed.set()
        if self._subscriber.items and self._transport is not None:
            self._transport.pause_reading()

    def connection_lost(self, exc: Exception | None) -> None:
        if self._subscriber.channel is self.channel:
            self._subscriber.lost(str(exc or "the node closed the connection"), self._loop.time())
        self._changed.set()

    async def _dial(self, dialer: Dialer) -> None:
        try:
            sock = await dialer.connect_async(self.channel.address)
            await self._loop.create_connection(lambda: self, sock=sock)
        except (OSError, ValueError) as error:
            self.connection_lost(error)
