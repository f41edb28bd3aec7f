"""Ends the waits of a synchronous queue handler with its try. Its thread cannot be cancelled."""

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass

from .asyncio._item import Item
from .errors import LostError


@dataclass
class Try:
    """One call of a handler."""

    item: Item
    knows_of_loss: bool = False  # it may then return without having done the work

    @property
    def may_have_given_up(self) -> bool:
        return self.knows_of_loss and self.item.lost

    def require_running(self) -> None:
        """Raises LostError after the time limit, the stop timeout or the loss of the item."""
        if self.item.lost:
            self.knows_of_loss = True
            raise LostError(f"the try of this job has ended, with {self.item._what}") from None


current: ContextVar[Try | None] = ContextVar("coordd.current_try", default=None)
"""That of the calling thread or greenlet."""


@contextlib.contextmanager
def running(attempt: Try) -> Iterator[None]:
    token = current.set(attempt)
    try:
        yield
    finally:
        current.reset(token)


def require_running() -> None:
    """Is Try.require_running, if the caller is a handler."""
    if attempt := current.get():
        attempt.require_running()
