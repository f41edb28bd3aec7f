"""The loops that run a queue's items."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from typing import Any

import redis

from .._protocol import GRACE
from ._dispatcher import BLOCK_MS, Claim, Dispatcher, wait_out_or_raise
from ._job import Item, Job, NotRunError, Workplace
from ._source import Source


class Worker:
    """One call of work. Each of its loops claims an item from the Dispatcher, and gives it to a Job."""

    def __init__(
        self,
        queue: Source,
        start: Callable[[Item], "asyncio.Future[Any]"],
        on_failure: Callable[[Item, BaseException], Awaitable[object]] | None,
        concurrency: int,
    ) -> None:
        if concurrency < 1:
            raise ValueError(f"concurrency must be at least 1, not {concurrency!r}")
        self._concurrency = concurrency
        sender, settings = queue._sender, queue._settings
        self._queue, self._sender, self._settings = queue, sender, settings
        self._errors: list[BaseException] = []
        stopping = asyncio.get_running_loop().create_future()
        self._dispatcher = Dispatcher(queue, concurrency, self._is_stopped, stopping, self._errors.append)
        self._place = Workplace(
            sender, settings, start, on_failure, self._dispatcher.settle, self._is_stopped, stopping
        )
        self._receiving: set[asyncio.Timeout] = set()
        self._receive_until: float | None = None  # in the event loop's time; set at the stop

    async def run(self) -> None:
        concurrency = self._concurrency
        watchdog = asyncio.create_task(self._watch_for_stop())
        slots = concurrency + 1 if self._settings.timeout else concurrency  # an overdue handler runs beside the next
        self._sender.gate.slots += slots
        try:
            async with asyncio.TaskGroup() as loops:
                for _ in range(concurrency):
                    loops.create_task(self._loop())
        except asyncio.CancelledError:
            self._dispatcher.stop_waiting()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(GRACE):
                    await self._dispatcher.drain()
            raise
        finally:
            self._dispatcher.stop_waiting()
            self._sender.gate.slots -= slots
            watchdog.cancel()
        if self._errors:
            raise self._errors[0]

    def _is_stopped(self) -> bool:
        return self._queue._stopped or bool(self._errors)

    async def _watch_for_stop(self) -> None:
        """Polls, because a signal handler or another thread may call stop."""
        while not self._is_stopped():
            await asyncio.sleep(BLOCK_MS / 1000)
        self._place.stopping.set_result(None)
        self._receive_until = asyncio.get_running_loop().time() + GRACE
        for scope in self._receiving:
            scope.reschedule(self._receive_until)

    async def _loop(self) -> None:
        ahead: list[Claim] = []  # the claim that went out with the last job's settlement, if any

        def claim_next() -> None:
            ahead.append(self._dispatcher.claim_next())

        try:
            while ahead or not self._is_stopped():
                try:
                    if item := await self._receive(ahead.pop() if ahead else self._dispatcher.claim_idle()):
                        await Job(self._place, item).run(claim_next)
                except (redis.RedisError, NotRunError) as error:
                    self._errors.append(error)
        finally:
            if ahead:
                self._dispatcher.withdraw(ahead.pop())

    async def _receive(self, claim: Claim) -> Item | None:
        """Returns the claim's item once it is being renewed."""
        try:
            async with asyncio.timeout_at(self._receive_until) as scope:
                self._receiving.add(scope)
                try:
                    item = await claim
                    return item if item and await item._confirm() else None
                except BaseException:
                    self._dispatcher.withdraw(claim)
                    raise
                finally:
                    self._receiving.remove(scope)
        except TimeoutError:
            pass
        except redis.RedisError as error:
            await wait_out_or_raise(self._settings.name, error)
        return None
