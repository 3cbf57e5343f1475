"""Lua scripts, and the requests that run them. No I/O."""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from . import _wire, _words
from ._commands import Data, to_key, to_value
from ._errors import NotAppliedError, bad_argument
from ._requests import Request
from ._words import Word


@dataclass(frozen=True, slots=True)
class Script:
    """A Lua script for `eval`. Any client can run it."""

    source: str
    read_only: bool = field(default=False, kw_only=True)
    """It cannot write. It needs no session, and may be `stale`."""
    sha: str = field(init=False)

    def __post_init__(self) -> None:
        digest = hashlib.sha1(to_value(self.source), usedforsecurity=False)
        object.__setattr__(self, "sha", digest.hexdigest())


@dataclass(frozen=True, slots=True)
class Evaluation:
    script: Script
    keys: Sequence[Data]
    args: Sequence[Word]
    db: int
    stale: bool
    as_text: bool

    def request(self, *, with_source: bool) -> Request[Any]:
        script, keys, args = self.script, self.keys, self.args
        if not isinstance(script, Script) or any(isinstance(it, Data) for it in (keys, args)):
            raise bad_argument("eval takes a Script, a list of keys and a list of arguments.")
        name = ("EVAL" if with_source else "EVALSHA") + ("_RO" if script.read_only else "")
        words = [name, script.source if with_source else script.sha, len(keys), *keys, *args]
        return replace(
            _words.call(words, self.db, self.stale, self.as_text),
            operation="eval",
            command=_wire.READ_CALL if script.read_only else _wire.CALL,
            key=to_key(keys[0]) if keys else None,
        )


def lacks_script(error: NotAppliedError) -> bool:
    """A script that gives this error itself after a write raises a `ResultLostError`."""
    return error.code == "COMMAND_FAILED" and error.message.startswith("NOSCRIPT")
