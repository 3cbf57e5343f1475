"""Connects a subscriber to a socket, in the thread that waits for a message."""

import contextlib
import math
import os
import socket
import time
from collections.abc import Callable

from ._blocking_link import WAIT_SECONDS_MAX, raise_if_foreign, wait_for
from ._channel import Channel
from ._errors import NotAppliedError
from ._sockets import Dialer, tune
from ._subscriber import Subscriber


class Subscription[Delivery]:
    """Messages or updates, and gaps, for one thread at a time. Iterate over it, or call `receive`.

    Any thread or signal handler may close it. A forked child connects again: a watch goes on, and
    a subscription gets a `Gap`.
    """

    def __init__(self, subscriber: Subscriber[Delivery], connect_timeout: float) -> None:
        self._subscriber = subscriber
        self._dialer = Dialer(connect_timeout)
        self._pid = os.getpid()
        self._channel: Channel | None = None
        self._socket: socket.socket | None = None
        self._changing = self._waiting = self._closed = False
        try:
            self._wait(lambda: subscriber.live or bool(subscriber.items), math.inf)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Subscription[Delivery]:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> Subscription[Delivery]:
        return self

    def __next__(self) -> Delivery:
        if (item := self._take(math.inf)) is None:
            raise StopIteration
        return item

    def receive(self, timeout: float | None = None) -> Delivery | None:
        """The next item, or None after `timeout` seconds. A connect in progress finishes first.

        Raises if no node takes the subscription again in the client's time. The next call tries
        again. Raises CLOSED once it is closed.
        """
        item = self._take(math.inf if timeout is None else time.monotonic() + timeout)
        if item is None and self._closed:
            raise NotAppliedError("CLOSED", "The subscription is closed.")
        return item

    def close(self) -> None:
        """Ends the iteration. Closing the client does not."""
        self._closed = True
        if not self._waiting:
            self._drop_socket()
        elif (sock := self._socket) is not None and self._pid == os.getpid():
            with contextlib.suppress(OSError):
                sock.shutdown(socket.SHUT_RDWR)  # Wakes the thread that waits.

    def _take(self, until: float) -> Delivery | None:
        items = self._subscriber.items
        if self._pid != os.getpid():
            if not self._subscriber.feed.resumes:
                items.clear()
            self._subscriber.lost("the process forked", time.monotonic())
            self._pid = os.getpid()
        if not items:
            self._wait(lambda: bool(items), until)
        return items.popleft() if items and not self._closed else None

    def _wait(self, done: Callable[[], bool], until: float) -> None:
        try:
            self._waiting = True
            while not self._closed:
                self._advance(done)
                now = time.monotonic()
                if done() or now >= until or self._closed:
                    return
                seconds = max(0, min(self._subscriber.wake_at(), until) - now)
                if self._socket is None or self._channel is None:
                    time.sleep(seconds)
                else:
                    writing = bool(self._channel.output)
                    wait_for(self._socket, writing, min(seconds, WAIT_SECONDS_MAX))
        finally:
            self._waiting = False
            if self._closed:
                self._drop_socket()

    def _advance(self, done: Callable[[], bool]) -> None:
        subscriber = self._subscriber
        if self._changing:  # A signal handler raised, perhaps between a read and its use.
            subscriber.lost("a wait was interrupted", time.monotonic())
        self._changing = True
        self._try(self._read)
        failure = None if done() else subscriber.step(time.monotonic())
        if self._channel is not subscriber.channel:
            self._drop_socket()
            self._channel = subscriber.channel
        self._try(self._write)
        self._changing = False
        if failure is not None:
            raise failure

    def _try(self, action: Callable[[Channel], None]) -> None:
        if self._channel is None or self._channel is not self._subscriber.channel:
            return
        try:
            action(self._channel)
        except BlockingIOError:
            pass
        except OSError as error:
            if self._socket is not None:
                raise_if_foreign(error)
            self._subscriber.lost(str(error), time.monotonic())
            self._drop_socket()

    def _read(self, _: Channel) -> None:
        if self._socket is None:
            return
        if data := self._socket.recv(1 << 16):
            self._subscriber.receive(data, time.monotonic())
        else:
            self._subscriber.lost("the node closed the connection", time.monotonic())

    def _write(self, channel: Channel) -> None:
        if self._socket is None:
            try:
                self._socket = self._dialer.connect(channel.address)
            except ValueError as error:  # A name that cannot be encoded.
                raise OSError(str(error)) from None
            tune(self._socket)
            self._socket.setblocking(False)
        if channel.output:
            del channel.output[: self._socket.send(channel.output)]

    def _drop_socket(self) -> None:
        sock, self._socket = self._socket, None
        if sock is not None:
            sock.close()
