"""Options, addresses and events."""

import math
import os
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Literal

from ._errors import bad_argument

Path = str | os.PathLike[str]


@dataclass(frozen=True, slots=True)
class Event:
    """What `Options.on_event` gets. Fields that the kind does not use are None."""

    kind: Literal["connect", "disconnect", "redirect", "retry", "session", "call"]
    address: str | None = None
    """connect, disconnect, redirect"""
    reason: str | None = None
    """disconnect"""
    code: str | None = None
    """retry, and a call that failed"""
    pause: float | None = None
    """retry: seconds until the next attempt"""
    id: int | None = None
    """session"""
    operation: str | None = None
    """call"""
    duration: float | None = None
    """call: seconds"""
    attempts: int | None = None
    """call: how often it was sent"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Tls:
    """Files in PEM form. They are read for each new connection."""

    ca_file: Path | None = None
    """The authorities that sign the nodes' certificates. Default: APEX_TLS_CA, or the system's."""
    cert_file: Path | None = None
    """A client certificate, which can log in without a password. Default: APEX_TLS_CERT."""
    key_file: Path | None = None
    """Its key. Default: APEX_TLS_KEY."""
    server_name: str | None = None
    """The name in every node's certificate. Default: APEX_TLS_SERVER_NAME, or the dialled host."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """Settings of a client. Times are in seconds."""

    timeout: float = 15.0
    """The deadline of a call, over all its attempts."""
    connect_timeout: float = 2.0
    """For the TCP connection and the greeting together."""
    stall_timeout: float = 3.0
    """A node that is silent this long while a request is in flight counts as lost."""
    attempts: int = 0
    """A call ends after this many failures. 0: only the deadline ends it."""
    backoff_min: float = 0.01
    """The lower bound of the pause between attempts, before jitter."""
    backoff_max: float = 0.5
    """Its upper bound."""
    sessions: bool = True
    """Writes carry a session, so a retry is applied exactly once."""
    redirects: bool = True
    """Connect to the leader, and learn new members. False: keep to the given addresses."""
    ordered: bool = False
    """Fail a call instead of retrying it behind a later write."""
    pool_size: int = 1
    """The number of connections, 1 to 64. Calls on one key share one."""
    pending_max: int = 100_000
    """Unfinished calls per connection. One more fails with OVERLOADED."""
    on_event: Callable[[Event], object] | None = None
    """A hook for logs and metrics. It must not block or call the client."""
    db: int = 0
    """The database of all calls, 0 to 15."""
    tls: bool | Tls | None = None
    """True or a `Tls` turns TLS on. Default: on if APEX_TLS or a variable of `Tls` is set."""
    user: str | None = None
    """It needs a password. Default: APEX_USER, or `default`."""
    password: str | None = field(default=None, repr=False)
    """Default: the content of `password_file`, or APEX_PASSWORD."""
    password_file: Path | None = None
    """Read for each new connection, less a BOM and final line ends. Default: APEX_PASSWORD_FILE."""
    environment: bool = True
    """False ignores the APEX_ variables."""

    def __post_init__(self) -> None:
        if not isinstance(self.tls, (bool, Tls, type(None))):
            raise bad_argument("tls must be True, False or a Tls.")
        if not isinstance(self.user or "", str) or not isinstance(self.password or "", str):
            raise bad_argument("user and password must be text.")
        if self.password and self.password_file:
            raise bad_argument("Give password or password_file, not both.")
        for name in ("timeout", "connect_timeout", "stall_timeout", "backoff_min", "backoff_max"):
            check_seconds(name, getattr(self, name))
        check_integer("db", self.db, 0, 15)
        check_integer("attempts", self.attempts, 0, 2**31)
        check_integer("pool_size", self.pool_size, 1, 64)
        check_integer("pending_max", self.pending_max, 1, 2**31)
        if self.backoff_min > self.backoff_max:
            raise bad_argument("backoff_min must not exceed backoff_max.")


def check_seconds(name: str, value: object) -> float:
    if not isinstance(value, (int, float)) or not 0 < value < math.inf:
        raise bad_argument(f"{name} must be a positive number of seconds, not {value!r}.")
    return value


def check_integer(name: str, value: object, low: int = -(2**63), high: int = 2**63 - 1) -> int:
    if not isinstance(value, int) or not low <= value <= high:
        raise bad_argument(f"{name} must be an integer from {low} to {high}, not {value!r}.")
    return value


_ADDRESS = re.compile(r"(?:\[[^\[\]\s]+\]|[^:/\[\]\s]+):([0-9]{1,5})")


def is_address(address: str) -> bool:
    match = _ADDRESS.fullmatch(address)
    return match is not None and 0 < int(match[1]) < 65536


def split_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def parse_addresses(addresses: str | Iterable[str], port: int | None) -> list[str]:
    if port is not None:
        host = str(addresses).strip("[]")
        addresses = [f"[{host}]:{port}" if ":" in host else f"{host}:{port}"]
    parts = addresses.split(",") if isinstance(addresses, str) else addresses
    result = [str(part).strip() for part in parts]
    if not result:
        raise bad_argument("Give at least one address, such as 127.0.0.1:7001.")
    for address in result:
        if "@" in address:
            raise bad_argument("An address takes no login. Use the options user and password.")
        if not is_address(address):
            raise bad_argument(f"{address!r} is not HOST:PORT, such as 127.0.0.1:7001.")
    return result
