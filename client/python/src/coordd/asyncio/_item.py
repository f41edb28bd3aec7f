"""A reserved job, as its handler sees it."""

import asyncio
import time
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

from .._protocol import Args, text
from ._held import Held
from ._source import Source

_REPORT = 2  # the fourth element of an item in RESERVE's reply


class Item(Held):
    """An item that stays reserved while its handler runs. If it is lost, another worker may have it."""

    def __init__(
        self,
        queue: Source,
        ticket: int,
        value: bytes,
        tries: int,
        mark: int,
        id: bytes,
        enqueued: int,
        *,
        requested_at: float = 0,
    ) -> None:
        sender, settings = queue._sender, queue._settings
        super().__init__(sender, f"the reservation of an item in {settings.name!r}", settings.ttl)
        self._list, self._value = settings.name, value
        self._id, self._enqueued = id, enqueued
        self._requested_at = requested_at
        self._is_report = mark == _REPORT  # of a job that crashes have dead-lettered; nothing is reserved
        self._asking: asyncio.Task[None] | None = None
        self._interrupts: set[Callable[[], None]] = set()  # called at a loss; any thread may change it
        self.tries = tries
        """Its failures so far, plus one."""
        self.ticket = ticket
        """Identifies this delivery in logs and in coordd queue."""

    @property
    def value(self) -> Any:
        """A str with decode_responses, and otherwise bytes."""
        return self._sender.decode(self._value)

    @property
    def id(self) -> str:
        """The same in every delivery of the job."""
        return text(self._id)

    @property
    def enqueued(self) -> datetime:
        """When the job was pushed or its schedule was due, or after LPUSH, first delivered."""
        return datetime.fromtimestamp(self._enqueued / 1000, UTC)

    def _renewal(self) -> Args:
        return "EXTEND", self._list, self.ticket, "PX", self._ttl_ms

    async def _confirm(self) -> bool:
        """Starts renewing it. Returns False if it has expired."""
        return self._is_report or await self._accept(self._requested_at, lambda: self._renew(early=False))

    def _interrupt(self) -> None:
        """Tells the handler that its try has ended."""
        self._lost = True
        for interrupt in self._interrupts.copy():
            interrupt()

    def _end(self, lost: bool) -> None:
        if self._ended.is_set():
            return
        super()._end(lost)
        if not lost:
            return
        self._interrupt()
        if time.monotonic() >= self._deadline and not self._sender.nodes.closed:
            self._asking = self._sender.nodes.spawn(self._keep_asking())

    async def _keep_asking(self) -> None:
        """Goes on renewing after the TTL has passed unanswered: the server keeps a reservation through an outage."""
        while not self._refused:
            sent = time.monotonic()
            attempt = self._begin_attempt(sent)
            await asyncio.wait([attempt], timeout=self._ttl / 3)
            has_failed = attempt.done() and self._failure
            await asyncio.sleep(sent + self._ttl / (12 if has_failed else 3) - time.monotonic())

    def _settled(self) -> None:
        """Stops all renewals."""
        self._end(lost=False)
        if self._asking:
            for task in (self._asking, *self._attempts):
                task.cancel()
