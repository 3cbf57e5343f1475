"""TLS between buffers, without a socket.

So the lock of a lane covers it, no decrypted bytes hide from a poll, and a forked child that
drops it sends nothing.
"""

import functools
import re
import ssl
from typing import NoReturn

from ._access import as_utf8, read_file
from ._errors import ApexError, NotAppliedError, bad_argument
from ._options import Path, Tls, split_address

_CERTIFICATE = re.compile(rb"-----BEGIN CERTIFICATE-----[\s\w+/=]+-----END CERTIFICATE-----")


class TlsStream:
    """Its methods raise an `ApexError` if a file or the handshake is at fault."""

    def __init__(self, tls: Tls, address: str) -> None:
        files = tls.ca_file, tls.cert_file, tls.key_file
        context = _context(tls, *(read_file(it, "BAD_CERTIFICATE") if it else b"" for it in files))
        name = tls.server_name or split_address(address)[0].partition("%")[0]
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        try:
            self._ssl = context.wrap_bio(self._incoming, self._outgoing, False, name.rstrip("."))
        except ValueError:
            raise bad_argument(f"{name!r} is not a server name.") from None
        self.shaking = True
        self.decrypt(b"")

    def decrypt(self, data: bytes) -> bytes:
        self._incoming.write(data)
        parts = []
        try:
            if self.shaking:
                self._ssl.do_handshake()
                self.shaking = False
            while part := self._ssl.read(1 << 16):
                parts.append(part)
        except ssl.SSLWantReadError, ssl.SSLZeroReturnError:
            pass
        except ssl.SSLError as error:
            raise _failure(error) from None
        return b"".join(parts)

    def encrypt(self, plain: bytearray) -> bytes:
        """Empties `plain` once the node is verified. Returns what the socket must send."""
        if plain and not self.shaking:
            try:
                self._ssl.write(plain)
            except ssl.SSLError as error:
                raise _failure(error) from None
            plain.clear()
        return self._outgoing.read()


def _failure(error: ssl.SSLError) -> ApexError:
    if isinstance(error, ssl.SSLCertVerificationError):
        cause = f"The node's certificate is not trusted ({error.verify_message})."
        return NotAppliedError("TLS_FAILED", f"{cause} Check the authority and the server name.")
    reason = _reason(error)
    advice = "Check the client's certificate." if "alert" in reason else "Does it run with --tls?"
    return NotAppliedError("TLS_FAILED", f"TLS with the node failed ({reason}). {advice}")


def _reason(error: OSError) -> str:
    return str(getattr(error, "reason", None) or error.strerror).lower().replace("_", " ")


@functools.lru_cache(maxsize=8)
def _context(tls: Tls, ca: bytes, cert: bytes, key_bytes: bytes) -> ssl.SSLContext:
    """Cached by the files' content, because loading the system's authorities is slow."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.hostname_checks_common_name = False
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if not tls.ca_file:
        context.load_default_certs()
    else:
        try:
            context.load_verify_locations(cadata=_certificates(tls.ca_file, ca))
        except ssl.SSLError as error:
            _refuse(tls.ca_file, f"has a damaged certificate ({_reason(error)})")
    if tls.cert_file and (key := tls.key_file):
        _certificates(tls.cert_file, cert)
        # OpenSSL reads these two files by itself.
        for path, content in (tls.cert_file, cert), (key, key_bytes):
            if b"-\0-\0-" in content:
                _refuse(path, "is UTF-16; save it as UTF-8")
        try:
            # Without a callback, OpenSSL would ask the terminal for a passphrase.
            context.load_cert_chain(
                tls.cert_file, key, lambda: _refuse(key, "is encrypted; use `openssl pkey`")
            )
        except OSError as error:
            if error.errno is None:  # From a signal handler.
                raise
            _refuse(key, f"is not the key of {tls.cert_file} in PEM form ({_reason(error)})")
    return context


def _certificates(path: Path, content: bytes) -> str:
    """Leaves out the text around them, which need not be ASCII."""
    found = b"\n".join(_CERTIFICATE.findall(as_utf8(content)))
    return found.decode() if found else _refuse(path, "has no certificate in PEM form")


def _refuse(path: Path, cause: str) -> NoReturn:
    raise NotAppliedError("BAD_CERTIFICATE", f"{path} {cause}.") from None
