"""TLS settings and the login. Their files are read for each new connection."""

import codecs
import os
from dataclasses import replace

from ._errors import NotAppliedError, bad_argument
from ._options import Options, Path, Tls

_OFF = ("", "0", "off", "false")


def with_environment(options: Options | None) -> Options:
    """Fills in what the APEX_ variables say. Afterwards `tls` is False or a `Tls`."""
    options = options or Options()
    variables = dict(os.environ) if options.environment else {}
    user = options.user or variables.get("APEX_USER")
    password, file = options.password, options.password_file
    if not password and not file:
        file = variables.get("APEX_PASSWORD_FILE")
        password = None if file else variables.get("APEX_PASSWORD")
    if user and not password and not file:
        raise bad_argument(
            f"The user {user} has no password. "
            "Give a password file, or set APEX_PASSWORD_FILE or APEX_PASSWORD."
        )
    tls = _resolve_tls(options.tls, variables) or False
    return replace(options, tls=tls, user=user, password=password, password_file=file)


def read_login(options: Options) -> tuple[bytes, bytes] | None:
    """The user and the password, or None without a password."""
    password = (options.password or "").encode(errors="surrogateescape")
    if options.password_file:
        content = read_file(options.password_file, "BAD_ARGUMENT")
        password = as_utf8(content).rstrip(b"\r\n")
        if not password:
            raise bad_argument(f"The password file {options.password_file} is empty.")
        if 4 * password.count(0) > len(password):
            raise bad_argument(
                f"The password file {options.password_file} looks like UTF-32, "
                "or like UTF-16 without a BOM. Save it as UTF-8."
            )
    user = (options.user or "default").encode(errors="surrogateescape")
    return (user, password) if password else None


def _resolve_tls(given: bool | Tls | None, variables: dict[str, str]) -> Tls | None:
    if given is False:
        return None
    own = given if isinstance(given, Tls) else Tls()
    cert, key = own.cert_file, own.key_file
    if not cert and not key:
        cert, key = variables.get("APEX_TLS_CERT"), variables.get("APEX_TLS_KEY")
    if bool(cert) != bool(key):
        raise bad_argument("A client certificate and its key go together. Give both files.")
    ca = own.ca_file or variables.get("APEX_TLS_CA")
    name = own.server_name or variables.get("APEX_TLS_SERVER_NAME")
    if given or ca or cert or name or variables.get("APEX_TLS", "").lower() not in _OFF:
        return Tls(ca_file=ca, cert_file=cert, key_file=key, server_name=name)
    return None


def as_utf8(content: bytes) -> bytes:
    """Removes a byte-order mark. Converts UTF-16 with one, as Windows PowerShell writes it."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) and len(content) % 2 == 0:
        return content.decode("utf-16", errors="replace").encode()
    return content.removeprefix(codecs.BOM_UTF8)


def read_file(path: Path, code: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except OSError as error:
        if error.errno is None:  # From a signal handler.
            raise
        raise NotAppliedError(code, f"{path} cannot be read ({error.strerror}).") from None
