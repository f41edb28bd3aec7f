"""The options of a worker's RESERVE that can be refused. Nothing here does I/O."""

import math
import time
from typing import Any

from .._log import log
from .._protocol import Args, message_of
from .._refusals import Refusals
from ._source import Settings

_OLD_SERVER_TIME = 1.0  # without the options of feature version 9; short, since the jobs have no IDs meanwhile
_UNLIMITED_TRIES = 2**53  # without MAXTRIES, the server would not give up a job that keeps crashing


class Options:
    """Leaves out for a while what the server or the ACL has refused."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._refusals = Refusals()
        self._old_server_until = -math.inf

    def choose(self) -> Args:
        rules = ("SUSPECTS",) if time.monotonic() < self._old_server_until else ("CRASHES", "WITHID")
        if not self._refusals.allows("MAXTRIES"):
            return "CONCURRENT", *rules
        tries = self._settings.max_tries
        return "MAXTRIES", _UNLIMITED_TRIES if tries is None else tries, "CONCURRENT", *rules

    def adapt(self, sent: Args, reply: Any) -> bool:
        """Returns whether reply has refused one of the options that were sent."""
        message = message_of(reply)
        if "CRASHES" in sent and message.startswith("ERR syntax error"):
            self._old_server_until = time.monotonic() + _OLD_SERVER_TIME
            return True
        lacks_dead_letters = message.startswith(("NOPERM", "ERR a queue with MAXTRIES"))
        if "MAXTRIES" in sent and lacks_dead_letters and not self._settings.requires_dead_letters:
            self._refusals.add("MAXTRIES")
            name = self._settings.name
            log.warning("%r cannot have dead letters, so its jobs are retried without a limit: %s", name, message)
            return True
        return False
