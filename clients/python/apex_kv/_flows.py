"""Work of several steps, written once for the blocking and the asyncio client.

A flow is a generator. It yields what a method of its `Host` returns, and gets the result back. A
blocking host returns the result itself, and an asyncio host returns something to await.
"""

from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass
from typing import Any

from ._options import Options
from ._requests import Request
from ._watch import WatchFeed

type Flow[T] = Generator[Any, Any, T]


@dataclass(frozen=True, slots=True)
class Host:
    options: Options
    is_closed: Callable[[], bool]
    call: Callable[[Request[Any], float | None], Any]
    run: Callable[[Sequence[Request[Any]], float | None], Any]
    """Gives an answer or an error for each request."""
    listen: Callable[[WatchFeed, float | None], Any]
    """Gives a subscription."""
    sleep: Callable[[float], Any]


def run_blocking[T](flow: Flow[T]) -> T:
    result = None
    try:
        while True:
            result = flow.send(result)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    finally:
        flow.close()


async def run_async[T](flow: Flow[T]) -> T:
    try:
        step = next(flow)
        while True:
            try:
                result = await step
            except Exception as error:
                step = flow.throw(error)
            else:
                step = flow.send(result)
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    finally:
        flow.close()
