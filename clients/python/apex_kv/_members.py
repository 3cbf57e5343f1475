"""The addresses of a client: those it was given, and those that nodes list. No I/O."""

from ._options import is_address
from ._ring import Ring

ASK_EVERY_SECONDS = 1.0
"""A connection in use asks for the members again after this long."""
MEMBER_LIST = b"MEMBER", b"LIST"
_ADDRESSES_MAX = 64


class Members:
    def __init__(self, given: list[str]) -> None:
        self.given = given
        self.addresses: tuple[list[str], list[str]] = given, []
        """A round of attempts tries all of the first list, and one of the second: those may be gone
        or out of reach. Threads share the pair without a lock, so it is replaced as a whole."""
        self.is_welcomed = False
        self.ring: Ring | None = None
        """None until a node has named several groups."""

    def note_groups(self, groups: int, rules: bytes = b"") -> None:
        """The first ring stays. Nodes forward whatever it sends astray."""
        if groups and self.ring is None:
            self.ring = Ring(groups, rules)
        self.is_welcomed = True

    def learn(self, source: str, leaves: list[bytes]) -> None:
        """Takes the dialled address, and the leaves of its reply to MEMBER LIST."""
        texts = [leaf.decode(errors="replace") for leaf in leaves]
        rows = [row for row in zip(texts, texts[2:], strict=False) if is_address(row[0])]
        del rows[_ADDRESSES_MAX:]
        if len(rows) < 2:  # A lone node may not know its address. Another server could be there.
            return
        active = [address for address, state in rows if state == "active"]
        # Any other source is removed, or has another name for us. It can only add addresses.
        main, spares = (active, []) if source in active else self.addresses
        known = dict.fromkeys([*active, *self.given, *(address for address, _ in rows), *spares])
        self.addresses = main, [it for it in known if it not in main][: 2 * _ADDRESSES_MAX]
