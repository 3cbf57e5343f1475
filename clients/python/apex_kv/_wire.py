"""The frames of the client protocol (docs/internals/protocol/wire.md). No I/O."""

import struct
from dataclasses import dataclass
from typing import NamedTuple, TypedDict

from ._errors import ApexError, NotAppliedError, ResultLostError, UnknownOutcomeError

MAGIC = 0xA9ECBD10
GET, PUT, DEL, PING, METRICS = 0x01, 0x02, 0x03, 0x04, 0x05
HELLO, OPEN_SESSION, CLOSE_SESSION, COMPARE_AND_SWAP = 0x20, 0x21, 0x22, 0x23
INCREMENT, APPEND, TRANSACTION, READ, CALL = 0x24, 0x25, 0x26, 0x27, 0x28
READ_CALL, AUTH = 0x29, 0x2A
FLAG_SESSION, FLAG_STALE, FLAG_REDIRECT = 1, 2, 4
DATABASE_SHIFT = 4
"""The upper four bits of the flags are the database."""
FEATURE_TYPED, FEATURE_LONG_FRAMES = 4, 8

KEY_BYTES_MAX = 64 << 10
VALUE_BYTES_MAX = 512 << 20
TRANSACTION_BYTES_MAX = (528 << 20) - 64
"""The node checks all lower limits."""
SHORT_PAYLOAD_MAX = (64 << 20) - 24
"""A node without long frames closes the connection at a longer payload."""
_REPLY_BYTES_MAX = 528 << 20

_HEADER = struct.Struct(">IBBHII")
_SESSION_HEADER = struct.Struct(">IBBHIIQQQ")
_RESULT = struct.Struct(">B3xIQI")
_PLAIN_STATUS = {0x10: 0, 0x11: 1, 0x12: 2}
_OUTCOMES = (NotAppliedError, UnknownOutcomeError, ResultLostError)


class Metrics(TypedDict):
    """One node's counts of requests, and their 99th percentiles in microseconds."""

    ops_get: int
    ops_put: int
    p99_get_us: int
    p99_put_us: int


@dataclass(slots=True)
class Answer:
    """A reply that is no refusal. `kind` is its frame type."""

    kind: int
    status: int = 0
    stale_ms: int = 0
    revision: int = 0
    value: bytes = b""
    features: int = 0
    """Those that WELCOME grants."""


class Failure(NamedTuple):
    error: ApexError
    retry_after: float


class Redirect(NamedTuple):
    address: str


Reply = Answer | Failure | Redirect
REPLY_PONG, REPLY_METRICS, REPLY_WELCOME, REPLY_RESULT = 0x15, 0x16, 0x30, 0x31


class WireError(Exception):
    """The node's bytes do not follow the protocol."""


def string(data: bytes) -> bytes:
    return len(data).to_bytes(4, "big") + data


def frame(
    command: int, flags: int, seq: int, payload: bytes, session: tuple[int, int, int] | None = None
) -> bytes:
    """`session` is the id, the sequence and the lowest unacknowledged sequence."""
    if session is None:
        return _HEADER.pack(MAGIC, command, flags, 0, len(payload), seq) + payload
    flags |= FLAG_SESSION
    header = _SESSION_HEADER.pack(MAGIC, command, flags, 0, len(payload) + 24, seq, *session)
    return header + payload


def hello(features: int, name: bytes) -> bytes:
    return struct.pack(">BBBxI", 0, 2, 2, features) + string(name)


def swap(key: bytes, expected: bytes | None, value: bytes) -> bytes:
    return string(key) + (b"\xff" * 4 if expected is None else string(expected)) + string(value)


class Reader:
    """Reads the fields of a payload in order."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0

    @property
    def is_at_end(self) -> bool:
        return self._at == len(self._data)

    def take(self, count: int) -> bytes:
        self._at += count
        if self._at > len(self._data):
            raise WireError("a reply is too short")
        return self._data[self._at - count : self._at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big")

    def string(self) -> bytes:
        return self.take(self.number(4))

    def text(self) -> str:
        return self.string().decode(errors="replace")


def metrics(answer: Answer) -> Metrics:
    number = Reader(answer.value).number
    return Metrics(ops_get=number(8), ops_put=number(8), p99_get_us=number(8), p99_put_us=number(8))


class Decoder:
    """Splits the bytes of one connection into replies."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    def feed(self, data: bytes) -> None:
        self._buffer += data

    def next(self) -> tuple[int, Reply] | None:
        """The next complete reply and its seq."""
        buffer = self._buffer
        if len(buffer) < 16:
            return None
        magic, kind, _, _, length, seq = _HEADER.unpack_from(buffer)
        if magic != MAGIC or length > _REPLY_BYTES_MAX:
            raise WireError("the reply is not an APEX-KV frame")
        end = 16 + length
        if len(buffer) < end:
            return None
        reply: Reply
        if kind == REPLY_RESULT and length >= 20:
            status, stale_ms, revision, size = _RESULT.unpack_from(buffer, 16)
            if status > 3 or size != length - 20:
                raise WireError("a result is malformed")
            reply = Answer(kind, status, stale_ms, revision, bytes(buffer[36:end]))
        else:
            reply = _decode_other(kind, Reader(bytes(buffer[16:end])))
        del buffer[:end]
        return seq, reply


def _decode_other(kind: int, reader: Reader) -> Reply:
    if kind in _PLAIN_STATUS:
        value = reader.string() if kind == 0x11 else b""
        return Answer(REPLY_RESULT, _PLAIN_STATUS[kind], value=value)
    if kind == 0x13:
        # A plain ERROR has no outcome. After HELLO only a bad frame gets one.
        code, _, message = reader.text().partition(" ")
        return Failure(UnknownOutcomeError(code, message), 0)
    if kind == 0x14:
        return Redirect(reader.text())
    if kind == REPLY_PONG:
        return Answer(kind)
    if kind == REPLY_WELCOME:
        head = reader.take(20)
        ring = head[1:2]  # The number of groups, and then the ring's rules.
        reader.string()
        if not reader.is_at_end:
            word = reader.take(4)  # With spread prefixes, the number is in the second lowest byte.
            ring = bytes([word[2] | word[3]]) + reader.string()
        return Answer(kind, value=ring, features=int.from_bytes(head[4:8], "big"))
    if kind == REPLY_METRICS:
        return Answer(kind, value=reader.take(32))
    if kind == 0x32 and (outcome := reader.take(4)[0]) < len(_OUTCOMES):
        retry_after = reader.number(4) / 1000
        return Failure(_OUTCOMES[outcome](reader.text(), reader.text()), retry_after)
    raise WireError(f"a reply of type {kind:#x} cannot be decoded")
