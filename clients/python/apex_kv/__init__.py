"""Client for APEX-KV. By default a retried write is applied exactly once."""

from ._asyncio import AsyncApexClient
from ._asyncio_subscription import AsyncSubscription
from ._blocking import ApexClient
from ._blocking_subscription import Subscription
from ._commands import Command, Condition, Data, Flag, Result, Status
from ._errors import ApexError, NotAppliedError, ResultLostError, UnknownOutcomeError
from ._lease import AsyncLease, Lease
from ._locks import Holder
from ._mirror import AsyncMirror, Mirror
from ._options import Event, Options, Tls
from ._ranges import Item, Range, RangePage
from ._requests import Entry, TransactionResult
from ._scripts import Script
from ._subscriber import Gap
from ._topics import Message
from ._watch import Change, Update
from ._wire import Metrics
from ._words import Word

__all__ = [
    "ApexClient",
    "ApexError",
    "AsyncApexClient",
    "AsyncLease",
    "AsyncMirror",
    "AsyncSubscription",
    "Change",
    "Command",
    "Condition",
    "Data",
    "Entry",
    "Event",
    "Flag",
    "Gap",
    "Holder",
    "Item",
    "Lease",
    "Message",
    "Metrics",
    "Mirror",
    "NotAppliedError",
    "Options",
    "Range",
    "RangePage",
    "Result",
    "ResultLostError",
    "Script",
    "Status",
    "Subscription",
    "Tls",
    "TransactionResult",
    "UnknownOutcomeError",
    "Update",
    "Word",
]
