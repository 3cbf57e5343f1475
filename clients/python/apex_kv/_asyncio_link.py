"""Connects a lane to an asyncio transport."""

import asyncio
import contextlib
import math
import socket
from typing import cast

from ._call import Call
from ._lane import Connection, Lane
from ._sockets import Dialer, tune

_CHUNK_BYTES = 256 << 10


class AsyncLink:
    def __init__(self, lane: Lane, loop: asyncio.AbstractEventLoop, connect_timeout: float) -> None:
        self.lane = lane
        self.loop = loop
        self.closed = asyncio.Event()
        self.dialer = Dialer(connect_timeout)
        self._changing = False
        self._socket: _Socket | None = None
        self._advance_due = False
        self._timer: asyncio.TimerHandle | None = None

    def submit(self, calls: list[Call], now: float) -> None:
        self.begin()
        if self.lane.idle:
            self._advance_due = False  # An interrupt may have ended that callback at its start.
        for call in calls:
            self.lane.submit(call, now)
        self._changing = False
        self.advance_soon()

    def abandon(self, calls: list[Call], cancelled: bool) -> None:
        self.begin()
        for call in calls:
            self.lane.abandon(call, self.loop.time(), cancelled=cancelled)
        self._changing = self._advance_due = False
        self.advance_soon()

    def begin_close(self) -> None:
        self.lane.close()
        self.advance()

    def detach(self) -> Lane:
        """Gives up the lane once the loop is closed. The garbage collector frees the transport."""
        if self._socket is not None:
            self._socket.shut_down()
        self.lane.repair("its event loop was closed", self.loop.time())
        return self.lane

    def begin(self) -> None:
        """Starts a change of the lane. A signal handler that raises may have cut the last short."""
        if self._changing:
            self.lane.repair("a call was interrupted", self.loop.time())
            self._advance_due = False
        self._changing = True

    def advance_soon(self) -> None:
        """The calls of one turn of the event loop share one write."""
        if not self._advance_due:
            self.loop.call_soon(self.advance)
            self._advance_due = True

    def advance(self) -> None:
        self.begin()
        self.finish()

    def finish(self) -> None:
        """Does what the lane asks for, and ends the change."""
        lane = self.lane
        self._advance_due = False
        lane.step(self.loop.time())
        if self._socket is not None and self._socket.connection is not lane.connection:
            self._socket.close()
            self._socket = None
        if self._socket is not None:
            self._socket.write()
        elif lane.connection is not None:
            self._socket = _Socket(self, lane.connection)
        if lane.closed:
            self.closed.set()
        # A timer that fires early is harmless, so it moves only to an earlier time.
        wake_at = lane.wake_at()
        if wake_at < (math.inf if self._timer is None else self._timer.when()):
            if self._timer is not None:
                self._timer.cancel()
            self._timer = self.loop.call_at(wake_at, self._wake)
        self._changing = False

    def _wake(self) -> None:
        self._timer = None
        self.advance()


class _Socket(asyncio.Protocol):
    def __init__(self, link: AsyncLink, connection: Connection) -> None:
        self.connection = connection
        self._link = link
        self._transport: asyncio.Transport | None = None
        self._full = False
        self._dialing = link.loop.create_task(self._dial())

    def write(self) -> None:
        output, transport = self.connection.output, self._transport
        while output and transport is not None and not self._full and not transport.is_closing():
            transport.write(output[:_CHUNK_BYTES])
            del output[:_CHUNK_BYTES]

    def close(self) -> None:
        self._dialing.cancel()
        if self._transport is not None:
            self._transport.abort()

    def shut_down(self) -> None:
        if self._transport is not None and not self._transport.is_closing():
            with contextlib.suppress(OSError):
                self._transport.get_extra_info("socket").shutdown(socket.SHUT_RDWR)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        tune(transport.get_extra_info("socket"))
        self._link.advance()

    def data_received(self, data: bytes) -> None:
        link = self._link
        link.begin()
        if link.lane.connection is self.connection:
            link.lane.receive(data, link.loop.time())
        link.finish()

    def connection_lost(self, exc: Exception | None) -> None:
        link = self._link
        link.begin()
        if link.lane.connection is self.connection:
            link.lane.lost(str(exc or "the node closed the connection"), link.loop.time())
        link.finish()

    def pause_writing(self) -> None:
        self._full = True

    def resume_writing(self) -> None:
        self._full = False
        self.connection.heard_at = self._link.loop.time()  # A large upload makes progress.
        self._link.advance_soon()

    async def _dial(self) -> None:
        try:
            sock = await self._link.dialer.connect_async(self.connection.address)
            await self._link.loop.create_connection(lambda: self, sock=sock)
        except (OSError, ValueError) as error:
            self.connection_lost(error)
