"""A reserved job, as its handler sees it."""

from typing import Any

from .._protocol import Args
from ._held import Held
from ._source import Source

# The fourth element of an item in RESERVE's reply.
_SUSPECT = 1
_REPORT = 2


class Item(Held):
    """An item that stays reserved while its handler runs. If it is lost, another worker may have it."""

    def __init__(
        self, queue: Source, ticket: int, value: bytes, tries: int, alone: int = 0, *, requested_at: float = 0
    ) -> None:
        sender, settings = queue._sender, queue._settings
        super().__init__(sender, f"the reservation of an item in {settings.name!r}", settings.ttl)
        self._list, self._value = settings.name, value
        self._requested_at = requested_at
        self._is_suspect = alone == _SUSPECT
        self._is_report = alone == _REPORT  # of a job that crashes have dead-lettered; nothing is reserved
        # No other handler could run when it was reserved, and this is its last try. A crash would dead-letter it.
        self._sole = False
        self.tries = tries
        """The number of deliveries, including this one."""
        self.ticket = ticket
        """Identifies this delivery in logs and in coordd queue."""

    @property
    def value(self) -> Any:
        """A str with decode_responses, and otherwise bytes."""
        return self._sender.decode(self._value)

    def _renewal(self) -> Args:
        return "EXTEND", self._list, self.ticket, "PX", self._ttl_ms

    async def _confirm(self) -> bool:
        """Starts renewing it. Returns False if it has expired."""
        return self._is_report or await self._accept(self._requested_at, lambda: self._renew(early=False))
