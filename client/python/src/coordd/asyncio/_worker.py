"""The loops that reserve a queue's items."""

import asyncio
import contextlib
import math
import time
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

import redis

from .._names import process_name
from .._pressure import is_pressure, wait_out
from .._protocol import GRACE, millis
from .._request import Request
from ..errors import UnavailableError, UnknownOutcomeError
from ._job import Item, Job, NotRunError, Workplace

if TYPE_CHECKING:
    from ._queue import Queue

_BLOCK_MS = 1000  # also how long an idle worker takes to stop
_OPTIONS_RETRY = 60.0  # how long it does without the options that a cluster has refused


class Worker:
    """One call of work. It reserves items, and gives each to a Job."""

    def __init__(
        self,
        queue: "Queue",
        start: Callable[[Item], "asyncio.Future[Any]"],
        on_failure: Callable[[Item, BaseException], Awaitable[object]] | None,
    ) -> None:
        sender, settings = queue._sender, queue._settings
        self._queue, self._sender, self._settings = queue, sender, settings
        self._errors: list[Exception] = []
        stopping = asyncio.get_running_loop().create_future()
        self._place = Workplace(
            sender, settings, start, on_failure, lambda: queue._stopped or bool(self._errors), stopping
        )
        self._command: tuple[Any, ...] = (
            *("RESERVE", settings.name, settings.worker or process_name(), "PX", millis("ttl", settings.ttl)),
            *(() if settings.max_tries is None else ("MAXTRIES", settings.max_tries)),
        )
        self._waiting = asyncio.Lock()  # only one idle loop blocks at the server
        self._reserving: set[asyncio.Timeout] = set()
        self._refused_at = -math.inf  # when the cluster last refused the options of feature version 7

    async def run(self, concurrency: int) -> None:
        if concurrency < 1:
            raise ValueError(f"concurrency must be at least 1, not {concurrency!r}")
        watchdog = asyncio.create_task(self._watch_for_stop())
        slots = concurrency + 1 if self._settings.timeout else concurrency  # an overdue handler runs beside the next
        self._sender.gate.slots += slots
        try:
            async with asyncio.TaskGroup() as loops:
                for _ in range(concurrency):
                    loops.create_task(self._loop())
        finally:
            self._sender.gate.slots -= slots
            watchdog.cancel()
        if self._errors:
            raise self._errors[0]

    async def _watch_for_stop(self) -> None:
        """Polls, because a signal handler or another thread may call stop."""
        while not self._place.is_stopped():
            await asyncio.sleep(_BLOCK_MS / 1000)
        self._place.stopping.set_result(None)
        await asyncio.sleep(GRACE)
        for scope in self._reserving:
            scope.reschedule(0)

    async def _loop(self) -> None:
        item = None
        while not self._place.is_stopped():
            try:
                if item:
                    item = await self._reserve()
                else:
                    async with self._waiting:
                        item = await self._reserve("BLOCK", _BLOCK_MS)
                if item:
                    await Job(self._place, item).run()
            except (redis.RedisError, NotRunError) as error:
                self._errors.append(error)

    async def _reserve(self, *options: Any) -> Item | None:
        await self._sender.gate.wait_open(self._place.stopping)
        if self._place.is_stopped():
            return None
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None) as scope:
                self._reserving.add(scope)
                try:
                    return await self._request((*self._command, *options))
                except redis.RedisError as error:
                    if not isinstance(error, UnavailableError | UnknownOutcomeError) and not is_pressure(error):
                        raise
                    await wait_out(f"a worker of {self._settings.name!r}", error)
                finally:
                    self._reserving.remove(scope)
        return None

    async def _request(self, command: tuple[Any, ...]) -> Item | None:
        shared = self._sender.gate.slots > 1
        sent, options = time.monotonic(), self._newer_options(shared)
        try:
            reply = await self._sender.result(Request((*command, *options)))
        except redis.ResponseError as error:
            if not options or not str(error).startswith("syntax error"):
                raise
            self._refused_at = time.monotonic()
            reply = await self._sender.result(Request(command))
        if reply is None:
            return None
        item = Item(self._queue, *reply)
        item._sole = not shared and item.tries >= float(self._settings.max_tries or math.inf)
        accepted = await item._accept(sent, lambda: item._renew(early=False))
        return item if accepted else None

    def _newer_options(self, shared: bool) -> list[str]:
        """Returns the options of RESERVE that need feature version 7."""
        if time.monotonic() - self._refused_at < _OPTIONS_RETRY:
            return []
        options = ["CONCURRENT"] if shared else []
        return options if self._settings.retry_first else [*options, "BACK"]
