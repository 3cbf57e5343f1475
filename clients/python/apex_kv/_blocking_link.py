"""Connects a lane to a socket, for threads.

The callers do the I/O, because handing each reply from one thread to another would cost more than
the round trip. One waiting caller polls the socket and reads for all; the others sleep. Replies
come in call order, so nothing that a later caller does needs to wake the polling one.
"""

import contextlib
import math
import select
import socket
import threading
import time
from collections.abc import Callable

from ._call import Call
from ._lane import Connection, Lane
from ._options import split_address
from ._sockets import tune

_WAIT_SECONDS_MAX = 3600


class BlockingLink:
    def __init__(self, lane: Lane, lock: threading.Lock, connect_timeout: float) -> None:
        self._lane = lane
        self._lock = lock
        self._changed = threading.Condition(lock)
        self._connect_timeout = connect_timeout
        self._connection: Connection | None = None
        self._socket: socket.socket | None = None
        self._polling = False

    def submit(self, calls: list[Call]) -> None:
        with self._lock:
            self._catch_up()
            for call in calls:
                self._lane.submit(call, call.started)
            self._advance()

    def wait(self, calls: list[Call], deadline: float) -> None:
        """Returns when all calls have ended, at the deadline at the latest."""
        unfinished = calls[::-1]

        def ended() -> bool:
            while unfinished and unfinished[-1].outcome is not None:
                unfinished.pop()
            return not unfinished

        with self._lock:
            if not self._wait_until(ended, deadline):
                self._abandon(calls, cancelled=False)

    def cancel(self, calls: list[Call]) -> None:
        with self._lock:
            self._abandon(calls, cancelled=True)

    def begin_close(self) -> None:
        with self._lock:
            self._catch_up()
            self._lane.close()
            self._advance()

    def wait_closed(self) -> None:
        with self._lock:
            self._wait_until(lambda: self._lane.closed, math.inf)

    def _abandon(self, calls: list[Call], cancelled: bool) -> None:
        now = time.monotonic()
        for call in calls:
            self._lane.abandon(call, now, cancelled=cancelled)
        self._advance()

    def _wait_until(self, done: Callable[[], bool], deadline: float) -> bool:
        while not done():
            now = time.monotonic()
            if now >= deadline:
                self._catch_up()
                self._advance()
                return done()
            if self._polling:
                self._changed.wait(min(deadline - now, _WAIT_SECONDS_MAX))
                continue
            seconds = max(0, min(deadline - now, self._lane.wake_at() - now, _WAIT_SECONDS_MAX))
            if self._socket is None:
                self._changed.wait(seconds)
            else:
                self._poll(self._socket, seconds)
            self._advance()
        return True

    def _poll(self, sock: socket.socket, seconds: float) -> None:
        writing = self._connection is not None and bool(self._connection.output)
        self._polling = True
        self._lock.release()
        try:
            _wait_for(sock, writing, seconds)
        finally:
            self._lock.acquire()
            self._polling = False
            self._changed.notify_all()
            if sock is not self._socket:
                sock.close()
        self._read()

    def _catch_up(self) -> None:
        """Reads what arrived while nobody polled: late replies, or the end of the connection."""
        while not self._polling and self._read():
            self._changed.notify_all()

    def _read(self) -> bool:
        if self._socket is None or self._lane.connection is not self._connection:
            return False
        try:
            data = self._socket.recv(1 << 16)
        except BlockingIOError:
            return False
        except OSError as error:
            self._lane.lost(str(error), time.monotonic())
            return True
        if data:
            self._lane.receive(data, time.monotonic())
        else:
            self._lane.lost("the node closed the connection", time.monotonic())
        return True

    def _advance(self) -> None:
        lane, now = self._lane, time.monotonic()
        unfinished = lane.unfinished
        lane.step(now)
        if lane.connection is not self._connection:
            self._replace_socket()
        elif lane.unfinished != unfinished:
            self._changed.notify_all()
        if self._socket is not None and self._connection is not None and self._connection.output:
            self._write(self._socket, self._connection, now)

    def _write(self, sock: socket.socket, connection: Connection, now: float) -> None:
        try:
            del connection.output[: sock.send(connection.output)]
        except OSError:
            return  # The socket is full, or the next read reports the error.
        except BaseException:
            self._lane.lost("interrupted", now)  # Nobody knows how much was sent.
            raise
        if connection.output:
            connection.heard_at = now  # A large upload makes progress.

    def _replace_socket(self) -> None:
        if self._socket is not None:
            with contextlib.suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)  # Wakes the polling thread.
            if not self._polling:
                self._socket.close()
        self._socket, self._connection = None, self._lane.connection
        self._changed.notify_all()
        if self._connection is not None:
            # Resolving a name takes no timeout, so it must not run in a caller's thread.
            threading.Thread(target=self._dial, args=(self._connection,), daemon=True).start()

    def _dial(self, connection: Connection) -> None:
        sock, reason = None, ""
        try:
            sock = socket.create_connection(
                split_address(connection.address), self._connect_timeout
            )
            tune(sock)
            sock.setblocking(False)
        except (OSError, ValueError) as error:
            reason = str(error)
        with self._lock:
            if connection is self._lane.connection:
                self._socket = sock
                if reason:
                    self._lane.lost(reason, time.monotonic())
                self._advance()
                self._changed.notify_all()
            elif sock is not None:
                sock.close()


def _wait_for(sock: socket.socket, writing: bool, seconds: float) -> None:
    if hasattr(select, "poll"):
        poller = select.poll()
        poller.register(sock, select.POLLIN | (select.POLLOUT if writing else 0))
        poller.poll(seconds * 1000)
    else:
        select.select([sock], [sock] if writing else [], [], seconds)
