"""The RESERVE commands of a worker, and their replies. Nothing here does I/O."""

import dataclasses
import math
import time
from typing import Any

import redis

from .._log import log
from .._names import process_name
from .._protocol import millis
from .._refusals import lacks_option
from .._request import Request
from ._item import Item
from ._source import Source

_OPTIONS_OF_7 = "RESERVE CONCURRENT BACK"  # as Refusals knows the options of a feature version
_OPTIONS_OF_8 = "RESERVE SUSPECTS"
_MAX_REPLY_BYTES = 1 << 20  # the server keeps each reply for ONCE
_MAX_COUNT = 10_000  # the server's limit


@dataclasses.dataclass(slots=True)
class Reserve:
    """One RESERVE command."""

    request: Request
    count: int
    shared: bool  # handlers of the client could overlap when it was sent
    newest_options: str | None  # the first to be left out after a refusal
    sent: float


class Reserver:
    """Fits the commands to the cluster's feature version and to the size of the items."""

    def __init__(self, queue: Source) -> None:
        settings = queue._settings
        self._queue, self._settings = queue, settings
        self._command: tuple[Any, ...] = (
            *("RESERVE", settings.name, settings.worker or process_name(), "PX", millis("ttl", settings.ttl)),
            *(() if settings.max_tries is None else ("MAXTRIES", settings.max_tries)),
        )
        self._max_count = 1
        self._refusals = queue._sender.refusals

    def command(self, wanted: int, *options: Any) -> Reserve:
        """Returns a command for at most so many items."""
        count = min(wanted, self._max_count)
        if count > 1:
            options = (*options, "COUNT", count)
        shared = self._queue._sender.gate.is_shared
        newer, newest = self._newer_options(shared)
        request = Request((*self._command, *options, *newer), ordered=False)
        return Reserve(request, count, shared, newest, time.monotonic())

    def commands(self, wanted: int) -> list[Reserve]:
        """Returns commands for so many items in all."""
        return [self.command(rest) for rest in range(wanted, 0, -self._max_count)]

    def items(self, reserve: Reserve) -> list[Item]:
        """Returns what a command has reserved. Raises its error, unless a simpler command may succeed."""
        reply = reserve.request.reply
        if isinstance(reply, redis.ResponseError) and self._simplify(reserve, reply):
            return []
        if isinstance(reply, Exception):
            raise reply
        if not reply:
            return []
        rows = reply if reserve.count > 1 else [reply]
        items = [Item(self._queue, *row, requested_at=reserve.sent) for row in rows]
        for item in items:
            item._sole = not reserve.shared and item.tries >= float(self._settings.max_tries or math.inf)
            if item._is_report:
                message = "an item in %r has crashed its worker, and is given up (ticket %d, try %d)"
                log.error(message, item._list, item.ticket, item.tries)
        largest = max(len(item._value) for item in items) or 1
        self._max_count = min(_MAX_REPLY_BYTES // largest or 1, _MAX_COUNT)
        return items

    def _simplify(self, refused: Reserve, error: redis.ResponseError) -> bool:
        """Leaves out of the next commands what may have caused an error. Returns whether there was anything."""
        if refused.newest_options and lacks_option(error):
            self._refusals.add(refused.newest_options)
            return True
        if refused.count > 1:
            self._max_count = 1
            return True
        return False

    def _newer_options(self, shared: bool) -> tuple[list[str], str | None]:
        """Returns the options that need feature version 7 or 8, and the name of the newest among them."""
        if not self._refusals.allows(_OPTIONS_OF_7):
            return [], None
        options = ["CONCURRENT"] if shared else []
        if not self._settings.retry_first:
            options.append("BACK")
        if self._refusals.allows(_OPTIONS_OF_8):
            return [*options, "SUSPECTS"], _OPTIONS_OF_8
        return options, _OPTIONS_OF_7 if options else None
