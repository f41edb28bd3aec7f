"""Limits the attempts to connect to a node that has failed."""

import time

import redis

from ._config import Address

_REDIAL_AFTER = 0.1


class NotDialedError(redis.ConnectionError):
    """Repeats a known failure, so it is no reason to probe the nodes again."""


class Redials:
    """Lets one call try for all, so that an event loop has time to find another node. Any thread may use it."""

    def __init__(self) -> None:
        self._failures: dict[Address, tuple[float, str]] = {}  # when to try next, and the last error

    def failed(self, address: Address, why: str) -> None:
        self._failures[address] = time.monotonic() + _REDIAL_AFTER, why

    def answered(self, address: Address) -> None:
        self._failures.pop(address, None)

    def admit(self, address: Address) -> None:
        """Raises the node's last error, unless the caller may connect to it."""
        if failure := self._failures.get(address):
            retry_at, why = failure
            if time.monotonic() < retry_at:
                raise NotDialedError(why)
            self.failed(address, why)
