"""The schedule of a pool member's heartbeats."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable

import redis

from ._lease import Lease

_MAX_INTERVAL = 5.0


class Heartbeat:
    """Starts each beat on time, even if the last one is unanswered, and reports its error or None."""

    def __init__(
        self, ttl: float, beat: Callable[[], Awaitable[object]], report: Callable[[redis.RedisError | None], None]
    ) -> None:
        self._interval = min(ttl / 3, _MAX_INTERVAL)
        self._timeout = 0.9 * ttl - self._interval
        self._beat = beat
        self._report = report
        self._succeeded_at = -math.inf  # when the newest successful beat began

    async def run(self, joined: float, lease: Lease | None) -> None:
        """Returns when the lease has ended."""
        due = joined + self._interval
        async with asyncio.TaskGroup() as beats:
            while True:
                if not lease:
                    await asyncio.sleep(due - time.monotonic())
                elif await lease.wait_lost(due - time.monotonic()) or lease._over:
                    return
                due = time.monotonic() + self._interval
                beat = beats.create_task(self._attempt())
                await asyncio.wait([beat], timeout=self._interval)
                if beat.done() and not beat.result():
                    due = min(due, time.monotonic() + self._interval / 4)

    async def _attempt(self) -> bool:
        began = time.monotonic()
        try:
            async with asyncio.timeout(self._timeout):
                await self._beat()
        except TimeoutError:
            if began > self._succeeded_at:
                self._report(redis.TimeoutError("no node answered"))
            return False
        except redis.RedisError as error:
            self._report(error)
            return False
        self._succeeded_at = max(self._succeeded_at, began)
        self._report(None)
        return True
