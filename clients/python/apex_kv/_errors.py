"""Errors. The class says what happened to the call, and the code says why."""

from typing import ClassVar, Literal


class ApexError(Exception):
    """The base of all errors. `code` is stable; `message` is for people."""

    outcome: ClassVar[Literal["not-applied", "unknown", "applied"]]

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class NotAppliedError(ApexError):
    """The call changed nothing. Repeating it is safe."""

    outcome = "not-applied"


class UnknownOutcomeError(ApexError):
    """The write may have been applied, or may still be. Read the key before you repeat it."""

    outcome = "unknown"


class ResultLostError(ApexError):
    """The write was applied, but its result is lost. Do not repeat it."""

    outcome = "applied"


def bad_argument(message: str) -> ApexError:
    return NotAppliedError("BAD_ARGUMENT", message)


def uncertain(cause: object) -> ApexError:
    return UnknownOutcomeError(
        "UNCERTAIN", f"The write may have been applied; read the key before you retry ({cause})."
    )
