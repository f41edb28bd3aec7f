"""The RESERVE commands of a worker, and their replies. Nothing here does I/O."""

import dataclasses
import time
from typing import Any

import redis

from .._log import log
from .._names import process_name
from .._protocol import TOO_OLD, message_of, millis
from .._refusals import Refusals
from .._request import Request
from ..errors import ServerTooOldError
from ._item import Item
from ._source import Source

_MAX_REPLY_BYTES = 1 << 20  # the server keeps each reply for ONCE
_MAX_COUNT = 10_000  # the server's limit
_UNLIMITED_TRIES = 2**53  # without MAXTRIES, the server would not give up a job that keeps crashing


@dataclasses.dataclass(slots=True)
class Reserve:
    """One RESERVE command."""

    request: Request
    count: int
    has_max_tries: bool
    sent: float


class Reserver:
    """Fits the commands to the size of the items."""

    def __init__(self, queue: Source) -> None:
        settings = queue._settings
        self._queue = queue
        self._refusals = Refusals()
        self._command: tuple[Any, ...] = (
            *("RESERVE", settings.name, settings.worker or process_name(), "PX", millis("ttl", settings.ttl)),
            *(() if settings.retry_first else ("BACK",)),
            *("CONCURRENT", "CRASHES", "WITHID"),
        )
        self._max_count = 1

    def command(self, wanted: int, *options: Any) -> Reserve:
        """Returns a command for at most so many items."""
        count = min(wanted, self._max_count)
        if count > 1:
            options = (*options, "COUNT", count)
        has_max_tries = self._refusals.allows("MAXTRIES")
        if has_max_tries:
            tries = self._queue._settings.max_tries
            options = (*options, "MAXTRIES", _UNLIMITED_TRIES if tries is None else tries)
        request = Request((*self._command, *options), ordered=False)
        return Reserve(request, count, has_max_tries, time.monotonic())

    def commands(self, wanted: int) -> list[Reserve]:
        """Returns commands for so many items in all."""
        return [self.command(rest) for rest in range(wanted, 0, -self._max_count)]

    def items(self, reserve: Reserve) -> list[Item]:
        """Returns what a command has reserved. Raises its error, unless asking for less may succeed."""
        reply = reserve.request.reply
        if isinstance(reply, redis.ResponseError) and self._drop_max_tries(reserve):
            return []
        if isinstance(reply, redis.ResponseError) and reserve.count > 1:
            self._max_count = 1
            return []
        if message_of(reply).startswith("ERR syntax error"):  # the cluster does not allow CRASHES yet
            raise ServerTooOldError(TOO_OLD) from reply
        if isinstance(reply, Exception):
            raise reply
        if not reply:
            return []
        rows = reply if reserve.count > 1 else [reply]
        items = [Item(self._queue, *row, requested_at=reserve.sent) for row in rows]
        for item in items:
            if item._is_report:
                message = "an item in %r has crashed its worker, and is given up (job %r, ticket %d, try %d)"
                log.error(message, item._list, item.id, item.ticket, item.tries)
        largest = max(len(item._value) for item in items) or 1
        self._max_count = min(_MAX_REPLY_BYTES // largest or 1, _MAX_COUNT)
        return items

    def _drop_max_tries(self, reserve: Reserve) -> bool:
        """Returns whether the reply has refused a command's default MAXTRIES, which later ones then leave out."""
        settings, message = self._queue._settings, message_of(reserve.request.reply)
        lacks_dead_letters = message.startswith(("NOPERM", "ERR a queue with MAXTRIES"))
        if not lacks_dead_letters or not reserve.has_max_tries or settings.requires_dead_letters:
            return False
        self._refusals.add("MAXTRIES")
        log.warning("%r cannot have dead letters, so its jobs are retried without a limit: %s", settings.name, message)
        return True
