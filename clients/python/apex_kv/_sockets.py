"""Socket options for both clients."""

import socket

_KEEPALIVE_SECONDS = 30


def tune(sock: socket.socket) -> None:
    """Keepalive finds a connection that a firewall dropped, before it puts a write in doubt."""
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    if hasattr(socket, "TCP_KEEPIDLE"):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, _KEEPALIVE_SECONDS)
