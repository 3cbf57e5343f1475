"""Connects a lane to a socket, for threads.

The callers do the I/O, because handing each reply from one thread to another would cost more than
the round trip. One waiting caller polls the socket and reads for all; the others sleep. Replies
come in call order, so nothing that a later caller does needs to wake the polling one.

A signal handler may raise anywhere in this code. So only `with` takes the lock, every wait happens
outside it, and a change that did not reach its end makes the next one repair the lane.
`threading.Condition` and `Thread.start` are written in Python and can be left half done.
"""

import _thread
import math
import select
import socket
import threading
import time
from collections.abc import Callable

from ._call import Call
from ._lane import Connection, Lane
from ._sockets import Dialer, tune

WAIT_SECONDS_MAX = 3600


class BlockingLink:
    """A thread must not enter a link again while it is inside it."""

    def __init__(self, lane: Lane, lock: threading.Lock, connect_timeout: float) -> None:
        self._lane = lane
        self._lock = lock
        self._dialer = Dialer(connect_timeout)
        self._connection: Connection | None = None
        self._socket: socket.socket | None = None
        self._changing = False
        self._poller: tuple[int, socket.socket] | None = None
        """The thread that polls, and its socket."""
        self._sleepers: dict[int, threading.Lock] = {}
        """By thread. Releasing the lock wakes it."""

    def submit(self, calls: list[Call]) -> None:
        with self._lock:
            self._begin()
            self._catch_up()
            for call in calls:
                self._lane.submit(call, call.started)
            self._finish()

    def wait(self, calls: list[Call], deadline: float) -> None:
        """Returns when all calls have ended, at the deadline at the latest."""
        unfinished = calls[::-1]

        def ended() -> bool:
            while unfinished and unfinished[-1].outcome is not None:
                unfinished.pop()
            return not unfinished

        if not self._wait_until(ended, deadline):
            self.abandon(calls, cancelled=False)

    def abandon(self, calls: list[Call], *, cancelled: bool) -> None:
        with self._lock:
            self._begin()
            now = time.monotonic()
            for call in calls:
                self._lane.abandon(call, now, cancelled=cancelled)
            self._finish()

    def begin_close(self) -> None:
        with self._lock:
            self._begin()
            self._catch_up()
            self._lane.close()
            self._finish()

    def wait_closed(self) -> None:
        self._wait_until(lambda: self._lane.closed, math.inf)

    def _begin(self) -> None:
        """Starts a change, and ends this thread's wait."""
        if self._changing:
            self._lane.repair("a call was interrupted", time.monotonic())
            self._wake_all()
        self._changing = True
        thread = threading.get_ident()
        self._sleepers.pop(thread, None)
        if self._poller is not None and self._poller[0] == thread:
            sock, self._poller = self._poller[1], None
            self._wake_all()
            if sock is not self._socket:
                sock.close()

    def _finish(self) -> None:
        """Does what the lane asks for, and ends the change."""
        lane, now = self._lane, time.monotonic()
        unfinished = lane.unfinished
        lane.step(now)
        if lane.connection is not self._connection:
            self._replace_socket()
        elif lane.unfinished != unfinished:
            self._wake_all()
        if self._socket is not None and self._connection is not None and self._connection.output:
            _write(self._socket, self._connection, now)
        self._changing = False

    def _wake_all(self) -> None:
        for sleeper in self._sleepers.values():
            if sleeper.locked():
                sleeper.release()

    def _wait_until(self, done: Callable[[], bool], deadline: float) -> bool:
        polled = False
        while True:
            with self._lock:
                self._begin()
                now = time.monotonic()
                if now >= deadline:
                    self._catch_up()
                elif polled:
                    self._read()
                self._finish()
                if done() or now >= deadline:
                    return done()
                sock = self._socket if self._poller is None else None
                until = deadline if self._poller else min(deadline, self._lane.wake_at())
                writing = self._connection is not None and bool(self._connection.output)
                if sock is None:
                    sleeper = self._sleepers[threading.get_ident()] = threading.Lock()
                    sleeper.acquire()
                else:
                    self._poller = threading.get_ident(), sock
            seconds = max(0, min(until - now, WAIT_SECONDS_MAX))
            polled = sock is not None
            if sock is None:
                sleeper.acquire(timeout=seconds)
            else:
                wait_for(sock, writing, seconds)

    def _catch_up(self) -> None:
        """Reads what arrived while nobody polled: late replies, or the end of the connection."""
        while self._poller is None and self._read():
            self._wake_all()

    def _read(self) -> bool:
        if self._socket is None or self._lane.connection is not self._connection:
            return False
        try:
            data = self._socket.recv(1 << 16)
        except BlockingIOError:
            return False
        except OSError as error:
            raise_if_foreign(error)
            self._lane.lost(str(error), time.monotonic())
            return True
        if data:
            self._lane.receive(data, time.monotonic())
        else:
            self._lane.lost("the node closed the connection", time.monotonic())
        return True

    def _replace_socket(self) -> None:
        if self._socket is not None:
            try:
                self._socket.shutdown(socket.SHUT_RDWR)  # Wakes the polling thread.
            except OSError as error:
                raise_if_foreign(error)
            if self._poller is None or self._poller[1] is not self._socket:
                self._socket.close()
        self._socket, self._connection = None, self._lane.connection
        self._wake_all()
        if self._connection is not None:
            # Resolving a name takes no timeout, so it must not run in a caller's thread.
            _thread.start_new_thread(self._dial, (self._connection,))

    def _dial(self, connection: Connection) -> None:
        sock, reason = None, ""
        try:
            sock = self._dialer.connect(connection.address)
            tune(sock)
            sock.setblocking(False)
        except (OSError, ValueError) as error:
            reason = str(error)
        with self._lock:
            self._begin()
            if connection is self._lane.connection:
                self._socket = sock
                if reason:
                    self._lane.lost(reason, time.monotonic())
                self._wake_all()
            elif sock is not None:
                sock.close()
            self._finish()


def _write(sock: socket.socket, connection: Connection, now: float) -> None:
    try:
        del connection.output[: sock.send(connection.output)]
    except OSError as error:
        raise_if_foreign(error)
        return  # The socket is full, or the next read reports the error.
    if connection.output:
        connection.heard_at = now  # A large upload makes progress.


def raise_if_foreign(error: OSError) -> None:
    """A signal handler's `TimeoutError` is an `OSError` too, but no system call set its number."""
    if error.errno is None:
        raise error


def wait_for(sock: socket.socket, writing: bool, seconds: float) -> None:
    if hasattr(select, "poll"):
        poller = select.poll()
        poller.register(sock, select.POLLIN | (select.POLLOUT if writing else 0))
        poller.poll(seconds * 1000)
    else:
        select.select([sock], [sock] if writing else [], [], seconds)
