"""The health check of a registration, by the rules of "coordd register"."""

import asyncio
import inspect
import time
from collections.abc import Callable

from .._arguments import FUNCTION, require, require_counts
from .._protocol import Duration, millis
from ._verdict import Verdict


class Health:
    """Turns the results of a check into a service's health. Without a check, it is always healthy."""

    def __init__(self, check: Callable[[], object] | None, interval: Duration, failures: int, passes: int) -> None:
        require(FUNCTION, check=check)
        require_counts(1, check_failures=failures, check_passes=passes)
        self.check = check
        self._interval = millis("check_interval", interval) / 1000
        self._failures, self._passes = failures, passes
        self._due = 0.0
        self._contrary = 0  # results in a row that contradict the health
        self.problem: str | None = None
        """Why the service is unhealthy."""

    async def begin(self) -> None:
        """The first result decides alone."""
        self.problem, self._contrary = await self._probe(), 0

    async def update(self) -> None:
        """Waits until a check is due, and runs it."""
        await asyncio.sleep(self._due - time.monotonic())
        result = await self._probe()
        self._contrary += 1
        if bool(result) == bool(self.problem) or self._contrary >= (self._failures if result else self._passes):
            self.problem, self._contrary = result, 0

    async def _probe(self) -> str | None:
        self._due = time.monotonic() + self._interval
        try:
            async with asyncio.timeout(self._interval) as limit:
                result = self.check and self.check()
                if inspect.isawaitable(result):
                    result = await result
                if result is None or result:
                    return None
            cause = f"it returned {result!r}"
        except (Exception, asyncio.CancelledError) as error:
            if (task := asyncio.current_task()) and task.cancelling():  # and not only something that the check awaits
                raise
            cause = f"no response within {self._interval:g} s" if limit.expired() else Verdict.of(error).reason
        return f"health check failed: {cause}"
