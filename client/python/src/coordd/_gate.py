"""Isolation of a suspect: a job that may have crashed its earlier workers."""

import asyncio
import math
import time

MAX_WAIT = 60.0  # for a handler without a time limit, which may hang and must not stop all others


class Gate:
    """Knows the running queue handlers of a client, and keeps new ones from starting beside a suspect."""

    def __init__(self) -> None:
        self.slots = 0  # the sum over all calls of work; above 1 if handlers can overlap
        self.running: dict[object, float] = {}  # by job, until when a suspect waits for its handler
        self._closed: asyncio.Future[None] | None = None  # done when it opens again
        self._changed: asyncio.Future[None] | None = None  # wakes the suspect that waits

    @property
    def is_open(self) -> bool:
        return self._closed is None

    @property
    def is_shared(self) -> bool:
        """Whether another handler could run beside one that is about to start."""
        return self.slots > 1 or bool(self.running)

    def enter(self, job: object, has_time_limit: bool) -> None:
        self.running[job] = math.inf if has_time_limit else time.monotonic() + MAX_WAIT

    def abandon(self, job: object) -> None:
        """Says that a job's handler still runs, but is not worth waiting for."""
        self.running[job] = -math.inf
        self._wake()

    def leave(self, job: object) -> None:
        del self.running[job]
        self._wake()

    def close(self) -> "asyncio.Future[None]":
        """Closes a gate that is open. Returns the argument for open."""
        self._closed = asyncio.get_running_loop().create_future()
        return self._closed

    def open(self, closed: "asyncio.Future[None]") -> None:
        """Undoes one call of close. A repeat does nothing."""
        if self._closed is closed:
            self._closed = None
            closed.set_result(None)

    async def wait_open(self, stopping: "asyncio.Future[None]") -> None:
        """Returns when no suspect waits or runs, or when stopping is done."""
        while self._closed and not stopping.done():
            await asyncio.wait([self._closed, stopping], return_when=asyncio.FIRST_COMPLETED)

    async def wait_for_handlers(self, stopping: "asyncio.Future[None]") -> None:
        """Returns when no handler is worth waiting for, or when stopping is done."""
        while not stopping.done():
            left = max(self.running.values(), default=-math.inf) - time.monotonic()
            if left <= 0:
                return
            self._changed = asyncio.get_running_loop().create_future()
            timeout = None if left == math.inf else left
            await asyncio.wait([self._changed, stopping], timeout=timeout, return_when=asyncio.FIRST_COMPLETED)

    def _wake(self) -> None:
        if self._changed:
            self._changed.set_result(None)
            self._changed = None
