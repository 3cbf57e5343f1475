"""Commands, conditions and their results (docs/internals/protocol/transactions.md)."""

import enum
import math
import random
import struct
from dataclasses import dataclass, replace

from . import _wire
from ._errors import ApexError, NotAppliedError, bad_argument
from ._options import check_integer, check_seconds

Data = str | bytes | bytearray | memoryview
"""A key or a value. Text is stored as UTF-8."""

CHECK, GET, LENGTH, GET_RANGE, TTL, EXPIRE_TIME, COUNT, SCAN, RANDOM_KEY = range(1, 10)
SET, DELETE, INCREMENT, INCREMENT_FLOAT, APPEND, SET_RANGE, EXPIRE, PERSIST = range(16, 24)
RENAME, COPY, FLUSH = 24, 25, 26
KEYLESS = COUNT, SCAN, RANDOM_KEY, FLUSH
NO_SUCH_REVISION = 2**53 - 1
"""A check of it always fails, and reports a key's revision or since when it is missing."""
_REQUIRED = 64
_EXPIRY_AFTER, _EXPIRY_AT, _EXPIRY_KEEP = 1, 2, 3
_FIELDS = struct.Struct(">BBBBqQ")
_ROW_ERRORS = {
    16: ("NOT_AN_INTEGER", "The value is not a 64-bit integer. Set the key to an integer first."),
    17: ("OUT_OF_RANGE", "The result is out of range. Use a smaller number."),
    24: ("VALUE_TOO_LARGE", "The value would exceed proto-max-bulk-len, which is at most 512 MiB."),
    27: ("NOT_A_FLOAT", "The value is not a number. Set the key to a number first."),
    30: ("WRONG_TYPE", "The key holds a collection. Use call with the commands of its type."),
}


class Status(enum.IntEnum):
    """What a command did."""

    OK = 0
    VALUE = 1
    NOT_FOUND = 2
    CONDITION_FAILED = 3
    SKIPPED = 4


class Flag(enum.IntFlag):
    """For `Command.only`. IF_NEW is for `rename` and `copy`; the others are for `expire`."""

    IF_NO_EXPIRY = 1
    IF_EXPIRY = 2
    IF_LATER = 4
    IF_EARLIER = 8
    IN_SECONDS = 16
    """Makes IF_LATER and IF_EARLIER compare whole seconds."""
    IF_NEW = 32
    """The target does not exist."""


@dataclass(slots=True)
class Result:
    """The result of one command."""

    status: Status
    value: bytes | None
    """None unless the status is VALUE. Numbers are decimal: use `int(result.value)`."""
    revision: int
    """The revision of the change, or else of the key. 0 for a missing key."""

    @property
    def text(self) -> str | None:
        """The value as text. Raises NOT_TEXT unless it is UTF-8."""
        return None if self.value is None else to_text(self.value)


_STATUSES = tuple(Status)


def result(status: int, revision: int, value: bytes) -> Result | ApexError:
    if status < len(_STATUSES):
        return Result(_STATUSES[status], value if status == 1 else None, revision)
    if status not in _ROW_ERRORS:
        raise _wire.WireError(f"a command has the unknown status {status}")
    return NotAppliedError(*_ROW_ERRORS[status])


@dataclass(frozen=True, slots=True)
class Condition:
    """What must hold for a key. Create one with the static methods."""

    _kind: int
    _value: bytes = b""
    _revision: int = 0

    @staticmethod
    def absent() -> Condition:
        """The key does not exist."""
        return Condition(1)

    @staticmethod
    def present() -> Condition:
        """The key exists."""
        return Condition(2)

    @staticmethod
    def equals(value: Data) -> Condition:
        """The key has this value."""
        return Condition(3, to_value(value))

    @staticmethod
    def revision(revision: int) -> Condition:
        """The key is unchanged since this revision. A missing key has revision 0."""
        return Condition(4, b"", check_integer("revision", revision, 0))

    @staticmethod
    def differs(value: Data) -> Condition:
        """The key is missing, or has another value."""
        return Condition(5, to_value(value))


NO_CONDITION = Condition(0)


@dataclass(slots=True)
class Command:
    """One step of a pipeline or a transaction. Create one with the static methods."""

    _operation: int
    _key: bytes = b""
    _value: bytes = b""
    _number: int = 0
    _second: int = 0
    _expiry: int = 0
    _condition: Condition = NO_CONDITION
    _flags: int = 0

    @staticmethod
    def check(key: Data, condition: Condition, *, skip: int = 0) -> Command:
        """Tests a condition. If it fails, a transaction skips the next `skip` commands."""
        return Command(
            CHECK, to_key(key), b"", check_integer("skip", skip, 0), _condition=condition
        )

    @staticmethod
    def get(key: Data) -> Command:
        """Reads the value."""
        return Command(GET, to_key(key))

    @staticmethod
    def length(key: Data) -> Command:
        """Reads the length of the value."""
        return Command(LENGTH, to_key(key))

    @staticmethod
    def get_range(key: Data, first: int, last: int) -> Command:
        """Reads the bytes from `first` to `last`, inclusive. Negative ones count from the end."""
        bounds = check_integer("first", first), check_integer("last", last)
        return Command(GET_RANGE, to_key(key), b"", *bounds)

    @staticmethod
    def ttl(key: Data) -> Command:
        """Reads the milliseconds until the key expires, or -1 if it never does."""
        return Command(TTL, to_key(key))

    @staticmethod
    def expire_time(key: Data) -> Command:
        """Reads when the key expires, in Unix milliseconds, or -1 if it never does."""
        return Command(EXPIRE_TIME, to_key(key))

    @staticmethod
    def random_key() -> Command:
        """Reads a random key."""
        return Command(RANDOM_KEY, _number=random.getrandbits(64) - 2**63)

    @staticmethod
    def count() -> Command:
        """Reads the number of keys."""
        return Command(COUNT)

    @staticmethod
    def put(key: Data, value: Data, *, ttl: float | None = None) -> Command:
        """Sets the value. The key expires after `ttl` seconds, or never."""
        if ttl is None:
            return Command(SET, to_key(key), to_value(value))
        return Command(SET, to_key(key), to_value(value), _millis(ttl), _expiry=_EXPIRY_AFTER)

    @staticmethod
    def put_until(key: Data, value: Data, time: float) -> Command:
        """Sets the value. The key expires at this Unix time in seconds."""
        return Command(SET, to_key(key), to_value(value), _millis(time), _expiry=_EXPIRY_AT)

    @staticmethod
    def put_keep_ttl(key: Data, value: Data) -> Command:
        """Sets the value and keeps the expiry."""
        return Command(SET, to_key(key), to_value(value), _expiry=_EXPIRY_KEEP)

    @staticmethod
    def delete(key: Data) -> Command:
        """Deletes the key."""
        return Command(DELETE, to_key(key))

    @staticmethod
    def increment(key: Data, by: int = 1) -> Command:
        """Adds to a 64-bit integer and reads the sum. A missing key counts as 0."""
        return Command(INCREMENT, to_key(key), b"%d" % check_integer("by", by))

    @staticmethod
    def increment_float(key: Data, by: float) -> Command:
        """Adds to a decimal number and reads the sum."""
        if not isinstance(by, (int, float)) or not math.isfinite(by):
            raise bad_argument(f"by must be a finite number, not {by!r}.")
        return Command(INCREMENT_FLOAT, to_key(key), b"%r" % float(by))

    @staticmethod
    def append(key: Data, value: Data) -> Command:
        """Appends to the value and reads the new length. A missing key counts as empty."""
        return Command(APPEND, to_key(key), to_value(value))

    @staticmethod
    def set_range(key: Data, offset: int, value: Data) -> Command:
        """Overwrites the value from `offset` and reads the new length. Zeros fill a gap."""
        return Command(SET_RANGE, to_key(key), to_value(value), check_integer("offset", offset, 0))

    @staticmethod
    def expire(key: Data, ttl: float) -> Command:
        """Makes the key expire after `ttl` seconds."""
        return Command(EXPIRE, to_key(key), b"", _millis(ttl), _expiry=_EXPIRY_AFTER)

    @staticmethod
    def expire_at(key: Data, time: float) -> Command:
        """Makes the key expire at this Unix time in seconds."""
        return Command(EXPIRE, to_key(key), b"", _millis(time), _expiry=_EXPIRY_AT)

    @staticmethod
    def persist(key: Data) -> Command:
        """Removes the expiry."""
        return Command(PERSIST, to_key(key))

    @staticmethod
    def rename(key: Data, target: Data) -> Command:
        """Moves the value and the expiry to `target`, which it overwrites."""
        return Command(RENAME, to_key(key), to_key(target))

    @staticmethod
    def copy(key: Data, target: Data) -> Command:
        """Copies the value and the expiry to `target`, which it overwrites."""
        return Command(COPY, to_key(key), to_key(target))

    @staticmethod
    def flush() -> Command:
        """Deletes all keys."""
        return Command(FLUSH)

    def only(self, flags: Flag) -> Command:
        """The same command, which runs only if the flags allow it."""
        return replace(self, _flags=self._flags | flags)

    def when(self, condition: Condition) -> Command:
        """The same write, which runs only if the condition holds for its key."""
        if self._operation < SET:
            raise bad_argument("Only a command that writes can have a condition.")
        return replace(self, _condition=condition)


def required(command: Command) -> Command:
    """The same command, whose failure undoes its transaction if it is a write."""
    can_fail = INCREMENT <= command._operation <= SET_RANGE
    return replace(command, _flags=command._flags | _REQUIRED) if can_fail else command


def encode(command: Command) -> bytes:
    condition = command._condition
    second = (command._second or condition._revision) % 2**64
    fields = _FIELDS.pack(
        command._operation,
        condition._kind,
        command._expiry,
        command._flags,
        command._number,
        second,
    )
    return b"".join((fields, *map(_wire.string, (command._key, command._value, condition._value))))


def _millis(seconds: float) -> int:
    return max(1, round(min(check_seconds("The expiry", seconds) * 1000, 2**53 - 1)))


def _to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        try:
            return data.encode()
        except UnicodeEncodeError:
            raise bad_argument("The text has a lone surrogate. Pass bytes instead.") from None
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    raise bad_argument(f"Keys and values are str or bytes, not {type(data).__name__}.")


def to_key(data: Data) -> bytes:
    key = _to_bytes(data)
    if len(key) > _wire.KEY_BYTES_MAX:
        raise NotAppliedError("KEY_TOO_LARGE", "The key exceeds 64 KiB. Use a shorter one.")
    return key


def to_value(data: Data) -> bytes:
    value = _to_bytes(data)
    if len(value) > _wire.VALUE_BYTES_MAX:
        raise NotAppliedError(
            "VALUE_TOO_LARGE", "The value exceeds 512 MiB. Split it over several keys."
        )
    return value


def to_text(data: bytes) -> str:
    try:
        return data.decode()
    except UnicodeDecodeError:
        raise NotAppliedError("NOT_TEXT", "The data is not UTF-8. Read it as bytes.") from None
