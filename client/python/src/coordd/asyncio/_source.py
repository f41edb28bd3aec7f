"""A queue as its workers and items see it."""

import math
import random
from collections.abc import Callable
from dataclasses import dataclass

from .._arguments import FLAG, require, require_counts
from .._protocol import Duration, millis, seconds
from .._sender import Sender

_JITTER = 0.25  # the most that is added to a growing delay
_DEFAULT_MAX_RETRY_DELAY = 3600.0


class _DefaultTries(int):
    """A limit that the caller has not asked for."""


DEFAULT_TRIES: int = _DefaultTries(30)
"""With the default delays they take about 17 hours, which outlasts a dependency that is down for a night."""


@dataclass(frozen=True)
class Settings:
    """The arguments of Client.queue."""

    name: str
    ttl: Duration
    max_tries: int | None
    retry_delay: Duration
    max_retry_delay: Duration | None
    retry_first: bool
    timeout: Duration | None
    worker: str | None
    stop_timeout: Duration | None

    def __post_init__(self) -> None:
        require_counts(1, max_tries=self.max_tries)
        require(FLAG, retry_first=self.retry_first)
        millis("ttl", self.ttl)
        first = millis("retry_delay", self.retry_delay)
        if self.max_retry_delay is not None and millis("max_retry_delay", self.max_retry_delay) < first:
            raise ValueError(f"max_retry_delay must be at least retry_delay, not {self.max_retry_delay!r}")
        if self.timeout is not None:
            millis("timeout", self.timeout)
        if self.stop_timeout is not None:
            millis("stop_timeout", self.stop_timeout)
        if self.worker is not None and not (isinstance(self.worker, str) and self.worker):
            raise ValueError(f"worker must be a string that is not empty, not {self.worker!r}")

    @property
    def requires_dead_letters(self) -> bool:
        """Whether a worker fails if the queue cannot have any."""
        return self.max_tries is not None and self.max_tries is not DEFAULT_TRIES

    @property
    def may_abandon_handlers(self) -> bool:
        return self.timeout is not None or self.stop_timeout is not None

    def delay_after(self, tries: int) -> float:
        """Returns how many seconds an item waits after the failure of its nth try."""
        first = seconds(self.retry_delay)
        longest = _DEFAULT_MAX_RETRY_DELAY if self.max_retry_delay is None else seconds(self.max_retry_delay)
        grown = min(math.ldexp(first, min(tries - 1, 64)), longest / (1 + _JITTER))
        return max(first, grown * (1 + _JITTER * random.random()))


class Source:
    """Where a worker gets its items, and whether it should take more.

    It is the base of Queue rather than a field, because the public constructor of Item accepts a Queue.
    """

    def __init__(self, sender: Sender, settings: Settings) -> None:
        self._sender = sender
        self._settings = settings
        self._stopped = False  # any thread or signal handler may set it
        self._on_stop: set[Callable[[], None]] = set()  # of its workers, to be called on the event loop
