"""Dialing and socket options for both clients."""

import asyncio
import socket
from collections import deque
from collections.abc import Iterator, Sequence
from typing import Any

from ._options import split_address

_KEEPALIVE_SECONDS = 30
_FIRSTS_MAX = 256
_SHARES_MAX = 4


class Dialer:
    """Tries the addresses of a name in turn, and starts each dial with another one."""

    def __init__(self, timeout: float) -> None:
        self._timeout = timeout
        self._firsts: deque[object] = deque(maxlen=_FIRSTS_MAX)
        """The addresses that dials started with, oldest first."""

    def connect(self, address: str) -> socket.socket:
        found = socket.getaddrinfo(*split_address(address), type=socket.SOCK_STREAM)
        failure = OSError("the name has no address")
        for family, target, seconds in self._attempts(found):
            sock = None
            try:
                sock = socket.socket(family)
                sock.settimeout(seconds)
                sock.connect(target)
                return sock
            except OSError as error:
                failure = error
                if sock is not None:
                    sock.close()
        raise failure

    async def connect_async(self, address: str) -> socket.socket:
        loop = asyncio.get_running_loop()
        host, port = split_address(address)
        try:  # A number needs no thread of the executor, which may be busy.
            found = socket.getaddrinfo(host, port, 0, socket.SOCK_STREAM, 0, socket.AI_NUMERICHOST)
        except socket.gaierror:
            found = await loop.getaddrinfo(host, port, type=socket.SOCK_STREAM)
        failure = OSError("the name has no address")
        for family, target, seconds in self._attempts(found):
            try:
                return await asyncio.wait_for(_connect(loop, family, target), seconds)
            except TimeoutError:
                failure = OSError("timed out")
            except OSError as error:
                failure = error
        raise failure

    def _attempts(self, found: Sequence[tuple[Any, ...]]) -> Iterator[tuple[int, Any, float]]:
        """The family, the address and the timeout of each attempt."""
        ranks = {target: rank for rank, target in enumerate(list(self._firsts))}
        ordered = sorted(found, key=lambda it: ranks.get(it[4], -1))
        if len(ordered) > 1:
            self._firsts.append(ordered[0][4])
        for family, _, _, _, target in ordered:
            yield family, target, self._timeout / min(len(ordered), _SHARES_MAX)


async def _connect(loop: asyncio.AbstractEventLoop, family: int, target: Any) -> socket.socket:
    sock = socket.socket(family)
    try:
        sock.setblocking(False)
        await loop.sock_connect(sock, target)
    except BaseException:
        sock.close()
        raise
    return sock


def tune(sock: socket.socket) -> None:
    """Keepalive finds a connection that a firewall dropped, before it puts a write in doubt."""
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    if hasattr(socket, "TCP_KEEPIDLE"):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, _KEEPALIVE_SECONDS)
