"""When to stop asking nodes that reject the client's login or TLS. No I/O.

During a rotation one node may reject what the others accept.
"""

from ._errors import ApexError

_BY_NODES = {
    *("AUTH_REQUIRED", "AUTH_FAILED", "TLS_REQUIRED", "TLS_FAILED"),
    *("FEATURE_LEVEL_TOO_LOW", "WATCH_DISABLED", "PROTECTED_MODE"),
}
_BY_FILES = {"BAD_CERTIFICATE", "BAD_ARGUMENT"}
# One address may stand for several nodes.
_REJECTIONS_MIN = 3


class Rejections:
    def __init__(self, addresses: list[str]) -> None:
        self.latest: ApexError | None = None
        """Until a connection opens, or its node fails otherwise."""
        self._latest_address = ""
        self._addresses = set(addresses)
        self._failed: dict[str, bool] = {}
        """For each address that failed: whether it was by a rejection."""
        self._count = 0
        self._was_open = False
        self._accepted = False
        """A connection has opened since the last failure."""

    def opened(self) -> None:
        self.latest, self._was_open, self._accepted = None, True, True

    def clear(self) -> None:
        """Starts a new round."""
        self._failed.clear()
        self._count = 0

    def note(self, address: str, cause: ApexError | None) -> bool:
        """Notes why a node did not serve. Returns whether to give up with `latest`."""
        code = cause.code if cause else ""
        if code in _BY_NODES or code in _BY_FILES:
            self.latest, self._latest_address = cause, address
        elif address == self._latest_address:
            self.latest = None
        if self._accepted and code not in _BY_NODES:
            self.clear()
        self._accepted = False
        # Files that worked before are probably being replaced.
        counts = code in _BY_NODES or (code in _BY_FILES and not self._was_open)
        self._failed[address] = counts
        self._count += counts
        if not counts or self._count < _REJECTIONS_MIN or self._addresses - self._failed.keys():
            return False
        if 2 * sum(self._failed[it] for it in self._addresses) <= len(self._addresses):
            return False
        self.clear()
        return True
