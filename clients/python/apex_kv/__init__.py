"""Client for APEX-KV. By default a retried write is applied exactly once."""

from ._asyncio import AsyncApexClient
from ._blocking import ApexClient
from ._commands import Command, Condition, Data, Flag, Result, Status
from ._errors import ApexError, NotAppliedError, ResultLostError, UnknownOutcomeError
from ._options import Event, Options
from ._requests import Entry, TransactionResult
from ._wire import Metrics
from ._words import Word

__all__ = [
    "ApexClient",
    "ApexError",
    "AsyncApexClient",
    "Command",
    "Condition",
    "Data",
    "Entry",
    "Event",
    "Flag",
    "Metrics",
    "NotAppliedError",
    "Options",
    "Result",
    "ResultLostError",
    "Status",
    "TransactionResult",
    "UnknownOutcomeError",
    "Word",
]
