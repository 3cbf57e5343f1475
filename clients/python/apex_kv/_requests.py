"""Each call of the API as a request and the function that reads its answer. No I/O."""

import math
import struct
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from . import _commands, _wire
from ._commands import Command, Condition, Data, Result, Status, to_key, to_value
from ._errors import ApexError, NotAppliedError, ResultLostError, bad_argument
from ._wire import Answer, Metrics

Outcome = Result | ApexError

_SCAN_PAGE_KEYS = 1000
_READS = frozenset((_wire.GET, _wire.READ, _wire.READ_CALL, _wire.PING, _wire.METRICS))
_PLAIN = {
    _commands.GET: ("get", _wire.GET),
    _commands.SET: ("put", _wire.PUT),
    _commands.DELETE: ("delete", _wire.DEL),
    _commands.INCREMENT: ("increment", _wire.INCREMENT),
    _commands.APPEND: ("append", _wire.APPEND),
}


@dataclass(frozen=True, slots=True)
class Entry:
    """A value and its revision."""

    value: bytes
    revision: int
    staleness: float
    """The value was current at most this many seconds ago. Infinite if the node cannot tell."""


@dataclass(frozen=True, slots=True)
class TransactionResult:
    """What a transaction did."""

    succeeded: bool
    """Whether all conditions held. If not, no command ran."""
    revision: int
    """The transaction's, or 0 if it changed nothing. If a condition failed, that of its key."""
    results: list[Result | ApexError]
    """One for each command. A read of a collection gives an error here."""


@dataclass(slots=True)
class Request[T]:
    operation: str
    command: int
    key: bytes | None
    payload: bytes
    read: Callable[[Answer], T]
    stale: bool = False

    @property
    def writes(self) -> bool:
        """True for every CALL that is not stale, since only the node knows its command."""
        return not self.stale and self.command not in _READS

    def only_read(self, answer: Answer) -> bool:
        return not self.writes or (self.command == _wire.CALL and answer.revision == 0)

    def finish(self, outcome: Answer | ApexError) -> T:
        if isinstance(outcome, ApexError):
            raise outcome
        try:
            return self.read(outcome)
        except (_wire.WireError, ValueError, RecursionError) as error:
            kind = ResultLostError if self.writes else NotAppliedError
            raise kind("MALFORMED", f"The result cannot be read: {error}.") from None

    def settle(self, outcome: Answer | ApexError) -> T | ApexError:
        """Like `finish`, but returns the error."""
        try:
            return self.finish(outcome)
        except ApexError as error:
            return error


def check_payload(payload: bytes) -> bytes:
    if len(payload) > _wire.TRANSACTION_BYTES_MAX:
        raise NotAppliedError("TRANSACTION_TOO_LARGE", "The request exceeds 528 MiB. Split it.")
    return payload


def _checked(outcome: Outcome) -> Result:
    if isinstance(outcome, ApexError):
        raise outcome
    return outcome


def _rows(answer: Answer, count: int) -> list[Outcome]:
    reader = _wire.Reader(answer.value)
    return [
        _commands.result(reader.take(4)[0], reader.number(8), reader.string()) for _ in range(count)
    ]


def _transaction[T](
    name: str,
    steps: Sequence[Command],
    read: Callable[[Answer], T],
    stale: bool = False,
    checks: int = 0,
) -> Request[T]:
    """The first `checks` steps are the conditions."""
    payload = struct.pack(">II", checks, len(steps) - checks)
    payload += b"".join(map(_commands.encode, steps))
    check_payload(payload)
    key = next((step._key for step in steps if step._operation not in _commands.KEYLESS), None)
    if any(step._operation >= _commands.SET for step in steps):
        return Request(name, _wire.TRANSACTION, key, payload, read)
    return Request(name, _wire.READ, key, payload, read, stale)


def _single[T](
    name: str | None, command: Command, read: Callable[[Result], T], stale: bool = False
) -> Request[T]:
    """Uses the command's own frame if it has one."""
    plain = _PLAIN.get(command._operation)
    if plain is None or command._expiry or command._flags or command._condition._kind:
        return _transaction(
            name or "transaction", [command], lambda answer: read(_checked(_rows(answer, 1)[0]))
        )
    payload = _wire.string(command._key)
    if plain[1] not in (_wire.GET, _wire.DEL):
        payload += _wire.string(command._value)
    return Request(
        name or plain[0],
        plain[1],
        command._key,
        payload,
        lambda answer: read(
            _checked(_commands.result(answer.status, answer.revision, answer.value))
        ),
        stale and plain[1] == _wire.GET,
    )


def _is_ok(result: Result) -> bool:
    return result.status is Status.OK


def _integer(result: Result) -> int:
    return int(result.value or b"")


def pipelined(command: Command, stale: bool) -> Request[Result]:
    return _single(None, command, lambda result: result, stale)


def get(key: Data, stale: bool) -> Request[str | None]:
    return _single("get", Command.get(key), lambda result: result.text, stale)


def get_bytes(key: Data, stale: bool) -> Request[bytes | None]:
    return _single("get", Command.get(key), lambda result: result.value, stale)


def get_entry(key: Data, stale: bool) -> Request[Entry | None]:
    def read(answer: Answer) -> Entry | None:
        if answer.status != Status.VALUE:
            return None
        staleness = math.inf if answer.stale_ms == 0xFFFFFFFF else answer.stale_ms / 1000
        return Entry(answer.value, answer.revision, staleness)

    key = to_key(key)
    return Request("get", _wire.GET, key, _wire.string(key), read, stale)


def get_many(keys: Iterable[Data], stale: bool) -> Request[list[str | None]] | None:
    if isinstance(keys, (str, bytes)):
        raise bad_argument("get_many takes a list of keys. Use get for one key.")
    steps = [Command.get(key) for key in keys]

    def read(answer: Answer) -> list[str | None]:
        return [_checked(row).text for row in _rows(answer, len(steps))]

    return _transaction("get_many", steps, read, stale) if steps else None


def put(key: Data, value: Data, ttl: float | None) -> Request[int]:
    return _single("put", Command.put(key, value, ttl=ttl), lambda result: result.revision)


def put_if(key: Data, value: Data, condition: Condition, ttl: float | None) -> Request[int | None]:
    command = Command.put(key, value, ttl=ttl).when(condition)
    return _single("put_if", command, lambda result: result.revision if _is_ok(result) else None)


def delete(key: Data) -> Request[bool]:
    return _single("delete", Command.delete(key), _is_ok)


def delete_if(key: Data, condition: Condition) -> Request[bool]:
    return _single("delete_if", Command.delete(key).when(condition), _is_ok)


def compare_and_swap(key: Data, expected: Data | None, value: Data) -> Request[bool]:
    key = to_key(key)
    payload = _wire.swap(key, None if expected is None else to_value(expected), to_value(value))
    return Request(
        "compare_and_swap", _wire.COMPARE_AND_SWAP, key, payload, lambda a: a.status == Status.OK
    )


def increment(key: Data, by: int) -> Request[int]:
    return _single("increment", Command.increment(key, by), _integer)


def increment_float(key: Data, by: float) -> Request[float]:
    command = Command.increment_float(key, by)
    return _single("increment_float", command, lambda result: float(result.value or b""))


def append(key: Data, value: Data) -> Request[int]:
    return _single("append", Command.append(key, value), _integer)


def expire(key: Data, ttl: float) -> Request[bool]:
    return _single("expire", Command.expire(key, ttl), _is_ok)


def persist(key: Data) -> Request[bool]:
    return _single("persist", Command.persist(key), _is_ok)


def ttl(key: Data) -> Request[float | None]:
    def read(result: Result) -> float | None:
        if result.value is None:
            return None
        return math.inf if _integer(result) < 0 else _integer(result) / 1000

    return _single("ttl", Command.ttl(key), read)


def count() -> Request[int]:
    return _single("count", Command.count(), _integer)


def scan(cursor: int, prefix: Data, pattern: Data, stale: bool) -> Request[tuple[int, list[bytes]]]:
    """One page: the next cursor, which is 0 at the end, and the keys."""

    def read(answer: Answer) -> tuple[int, list[bytes]]:
        page = _wire.Reader(_checked(_rows(answer, 1)[0]).value or b"")
        following = int.from_bytes(page.take(8), "big", signed=True)
        return following, [page.string() for _ in range(page.number(4))]

    # The prefix travels in the field of a condition's value.
    only = Condition(0, to_key(prefix))
    step = Command(_commands.SCAN, b"", to_value(pattern), cursor, _SCAN_PAGE_KEYS, 0, only)
    return _transaction("scan", [step], read, stale)


Conditions = Mapping[str, Condition] | Mapping[bytes, Condition] | Iterable[tuple[Data, Condition]]


def unchanged(keys: Iterable[Data]) -> Request[list[tuple[bytes, Condition]]] | None:
    if isinstance(keys, (str, bytes)):
        raise bad_argument("unchanged takes a list of keys.")
    names = [to_key(key) for key in keys]
    steps = [Command.check(key, Condition.revision(_commands.NO_SUCH_REVISION)) for key in names]

    def read(answer: Answer) -> list[tuple[bytes, Condition]]:
        revisions = [_checked(row).revision for row in _rows(answer, len(steps))]
        return list(zip(names, map(Condition.revision, revisions), strict=True))

    return _transaction("unchanged", steps, read) if steps else None


def transaction(
    commands: Iterable[Command], when: Conditions, stale: bool
) -> Request[TransactionResult]:
    pairs = when.items() if isinstance(when, Mapping) else when
    checks = [Command.check(key, it) for key, it in pairs]
    steps = list(commands)
    if not checks and not steps:
        raise bad_argument("A transaction needs a condition or a command.")

    def read(answer: Answer) -> TransactionResult:
        succeeded = answer.status == Status.VALUE
        rows = _rows(answer, len(steps)) if succeeded else []
        return TransactionResult(succeeded, answer.revision, rows)

    required = [_commands.required(step) for step in steps]
    return _transaction("transaction", checks + required, read, stale, len(checks))


def ping() -> Request[None]:
    return Request("ping", _wire.PING, None, b"", lambda _: None)


def metrics() -> Request[Metrics]:
    return Request("metrics", _wire.METRICS, None, b"", _wire.metrics)
