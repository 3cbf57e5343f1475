"""A call in progress, and the choice of its lane."""

from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import Any, cast

from ._errors import ApexError
from ._requests import Request
from ._ring import Ring
from ._wire import Answer


@dataclass(slots=True, eq=False)
class Call:
    request: Request[Any]
    started: float
    on_end: Callable[[], object] | None = None
    outcome: Answer | ApexError | None = None
    sequence: int = 0
    attempts: int = 0
    failures: int = 0
    in_flight: bool = False
    in_doubt: bool = False
    sessionless: bool = False
    last_error: ApexError | None = None
    drops: int = 0
    """How often a node said that the write was applied, but sent no result."""
    dropped: ApexError | None = None
    """The latest of those answers. No other error says more."""


def outcomes_of(ended: list[Call]) -> list[Answer | ApexError]:
    return cast("list[Answer | ApexError]", [call.outcome for call in ended])


def by_lane[T](calls: list[Call], lanes: list[T]) -> list[tuple[T, list[Call]]]:
    """Groups the calls by their first key, so that calls on one key keep their order."""
    if len(lanes) == 1:
        return [(lanes[0], calls)]
    batches: dict[int, list[Call]] = {}
    for call in calls:
        key = call.request.key
        batches.setdefault(0 if key is None else _fnv1a(key) % len(lanes), []).append(call)
    return [(lanes[index], batch) for index, batch in batches.items()]


def by_group[T](
    calls: list[Call], first: list[T], lanes: list[T], ring: Ring, early: Container[int] = ()
) -> list[tuple[T, list[Call]]]:
    """`lanes` has one for each group. Keyless calls and early points take a first one."""
    batches: dict[int, list[Call]] = {}
    rest = []
    for call in calls:
        key = call.request.key
        if key is None or (point := ring.point_of(key)) in early:
            rest.append(call)
        else:
            batches.setdefault(ring.owner_of(point), []).append(call)
    routed = [(lanes[owner % len(lanes)], batch) for owner, batch in batches.items()]
    return routed + by_lane(rest, first) if rest else routed


def _fnv1a(key: bytes) -> int:
    hashed = 0x811C9DC5
    for byte in key:
        hashed = (hashed ^ byte) * 0x01000193 & 0xFFFFFFFF
    return hashed
