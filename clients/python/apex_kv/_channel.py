"""The bytes of one connection, plain or encrypted. No socket."""

from typing import TYPE_CHECKING

from ._access import read_login
from ._options import Options, Tls

if TYPE_CHECKING:
    from ._tls import TlsStream

LOGIN_STALLS = 3
"""A login waits for the node to hash passwords. It may take this many stall timeouts."""


class Channel:
    """Its methods raise an `ApexError` if a file or TLS is at fault."""

    __slots__ = ("_tls", "address", "heard_at", "login", "output", "plain")

    def __init__(self, address: str, now: float) -> None:
        self.address = address
        self.heard_at = now
        """The latest sign of life. Until the node greets, the time of the dial."""
        self.output = bytearray()
        """What the socket must send."""
        self.plain = self.output
        """Requests go here, and reach `output` with `seal`."""
        self.login: tuple[bytes, bytes] | None = None
        """The user and the password, until they are sent."""
        self._tls: TlsStream | None = None

    def read_files(self, options: Options) -> None:
        self.login = read_login(options)
        if isinstance(options.tls, Tls):
            from ._tls import TlsStream  # Python may be built without `ssl`.

            self._tls, self.plain = TlsStream(options.tls, self.address), bytearray()

    def seal(self) -> None:
        if self._tls is not None:
            self.output += self._tls.encrypt(self.plain)

    def unseal(self, data: bytes) -> bytes:
        return data if self._tls is None else self._tls.decrypt(data)

    def silence(self) -> str:
        if self._tls is not None and self._tls.shaking and not self.output:
            return "no reply to the TLS handshake; does the node run with --tls?"
        return "no reply in time"
