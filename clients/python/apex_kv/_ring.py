"""Which group owns a key, as every node computes it. clients/conformance/ring.json has examples."""

import re
import struct
from bisect import bisect_left
from collections.abc import Sequence

_POINTS_PER_GROUP = 150
_HOME = 1
"""The point of all keys of the home group, which is owner 0."""
_S0, _S1 = 0x2D358DCCAA6C78A5, 0x8BB84B93962EACC9
_S2, _S3 = 0x4B33A62ED433D4A3, 0x4D5A2DA51DE1AA47
_LOW = (1 << 64) - 1
_PAIR = struct.Struct("<QQ")
_BRACES = re.compile(rb"\{([^}]*)(\}?)")


def _mix(left: int, right: int) -> int:
    product = left * right
    return (product & _LOW) ^ (product >> 64)


_SEED = _mix(_S0, _S1)


def _fold(data: bytes, at: int, secret: int, state: int) -> int:
    first, second = _PAIR.unpack_from(data, at)
    return _mix(first ^ secret, second ^ state)


def wyhash(data: bytes) -> int:
    """Final version 4.2, with seed 0."""
    length, seed, first, second = len(data), _SEED, 0, 0
    if length > 16:
        wide, other, third = length - length % 48, seed, seed
        for at in range(0, wide, 48):
            seed = _fold(data, at, _S1, seed)
            other = _fold(data, at + 16, _S2, other)
            third = _fold(data, at + 32, _S3, third)
        seed ^= other ^ third
        for at in range(wide, length - 16, 16):
            seed = _fold(data, at, _S1, seed)
        first, second = _PAIR.unpack_from(data, length - 16)
    elif length >= 4:
        step = length >> 3 << 2
        first = int.from_bytes(data[step : step + 4] + data[:4], "little")
        second = int.from_bytes(data[length - 4 - step : length - step] + data[-4:], "little")
    elif length > 0:
        first = data[0] << 16 | data[length >> 1] << 8 | data[-1]
    product = (first ^ _S1) * (second ^ seed)
    return _mix((product & _LOW) ^ _S0 ^ length, (product >> 64) ^ _S1)


def _match_in(head: bytes, texts: list[bytes]) -> int:
    """The length of the pattern's match at the start of `head`, or 0."""
    end = 0
    for number, text in enumerate(texts):
        at = head.find(text, end)
        if at < 0 or (number == 0 and at > 0):
            return 0
        end = at + len(text)
    return end


def point_of(key: bytes, patterns: Sequence[list[bytes]] = ()) -> int:
    """The hash of the key's tag, or else of the whole key."""
    if patterns:
        head = key.partition(b"{")[0]
        if ends := [end for texts in patterns if (end := _match_in(head, texts))]:
            return wyhash(head[: min(ends)])
    for tag, end in _BRACES.findall(key):
        if tag and end:
            return wyhash(tag)
    return wyhash(key)


class Ring:
    def __init__(self, groups: int, rules: bytes = b"") -> None:
        """`rules` has the tag patterns, and after a comma the spread prefixes."""
        tag_patterns, _, prefixes = rules.partition(b",")
        self.has_rules = bool(rules)
        self._prefixes = tuple(prefixes.split())
        points = sorted(
            (wyhash(struct.pack("<II", owner, number)), owner)
            for owner in range(1 if prefixes else 0, groups)
            for number in range(_POINTS_PER_GROUP)
        )
        self.groups = groups
        self.patterns = [pattern.split(b"*") for pattern in tag_patterns.split()]
        """For each tag pattern, the texts around its stars."""
        self._places = [place for place, _ in points]
        self._owners = [owner for _, owner in points]

    def point_of(self, key: bytes) -> int:
        """Keys with the same point keep their order."""
        if self._prefixes and not key.startswith(self._prefixes):
            return _HOME
        return point_of(key, self.patterns)

    def owner_of(self, point: int) -> int:
        """The owner of the first point at or after this one, from 0."""
        if point == _HOME and self._prefixes:
            return 0
        return self._owners[bisect_left(self._places, point) % len(self._owners)]
