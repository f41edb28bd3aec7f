"""Work queues."""

import asyncio
import contextlib
import inspect
import math
import secrets
import time
from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Any

import redis

from .._log import log
from .._pressure import is_pressure, wait_out
from .._protocol import GRACE, Duration, millis, seconds, text
from .._renewer import Forms
from .._request import Request
from .._sender import Sender
from ..errors import UnavailableError, UnknownOutcomeError
from ._held import Held

_BLOCK_MS = 1000  # also how long an idle worker takes to stop


class NotRunError(TypeError):
    """Calling a function did not run its body."""


def require_run(result: object) -> None:
    """Raises if a callback returned work that nothing is going to run."""
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        if inspect.iscoroutine(result):
            result.close()
        raise NotRunError(f"the function returned {result!r} instead of running; async def needs coordd.asyncio")


class Item(Held):
    """An item that stays reserved while its handler runs. If it is lost, another worker may have it."""

    def __init__(self, queue: "Queue", ticket: int, value: bytes, tries: int) -> None:
        super().__init__(queue._sender, f"the reservation of an item in {queue._name!r}", queue._ttl)
        self._list, self._ticket, self._value = queue._name, ticket, value
        self.tries = tries
        """The number of deliveries, including this one."""

    @property
    def value(self) -> Any:
        """A str with decode_responses, and otherwise bytes."""
        return self._sender.decode(self._value)

    def _renewal(self) -> Forms:
        command = "EXTEND", self._list, self._ticket, "PX", self._ttl_ms
        return {5: command, 1: command}

    async def _settle(self, command: str, *options: Any) -> None:
        try:
            if not await self._sender.release(command, self._list, self._ticket, *options):
                log.warning("%s was lost", self._what)
        except redis.RedisError as error:
            if options == ("UNTRIED",) and isinstance(error, redis.ResponseError):  # an older server
                await self._settle(command)
            else:
                log.warning("ending %s failed: %s", self._what, error)


class Queue:
    """A list with at-least-once delivery: an item is removed only after its handler has returned."""

    def __init__(self, sender: Sender, name: str, ttl: Duration, max_tries: int | None, retry_delay: Duration) -> None:
        self._sender, self._name, self._ttl = sender, name, seconds(ttl)
        self._delay_ms = millis("retry_delay", retry_delay)
        self._reserve = ("RESERVE", name, secrets.token_hex(8), "PX", millis("ttl", ttl))
        self._limit = () if max_tries is None else ("MAXTRIES", max_tries)
        self._stopped = False

    async def push(self, *items: str | bytes) -> None:
        """Adds items to the end of the queue."""
        await self._sender.call("LPUSH", self._name, *items)

    async def schedule(
        self,
        item: str | bytes,
        *,
        delay: Duration = 0,
        at: datetime | None = None,
        every: Duration | None = None,
        id: str | None = None,
        cron: str | None = None,
        tz: str | None = None,
        skip_if_pending: bool = False,
    ) -> str:
        """Has the servers push an item after delay seconds or at a time, and then every so many seconds.

        Returns the ID for unschedule. An ID that exists replaces its entry, but a repeating entry whose item and period
        are unchanged keeps its next push. It needs feature version 3.

        From feature version 4, cron is an expression that replaces delay, at and every, in the zone tz or else UTC.
        skip_if_pending skips a repeat while the previous item is queued or reserved.
        """
        if cron is not None:
            if delay or at or every:
                raise ValueError("cron excludes delay, at and every")
            options: list[Any] = ["CRON", cron]
        elif at is None:
            options = ["DELAY", millis("delay", delay) if delay else 0]
        elif delay:
            raise ValueError("give either delay or at, not both")
        else:
            options = ["AT", math.ceil(at.timestamp() * 1000)]
        if every is not None:
            options += ["EVERY", millis("every", every)]
        if id is not None:
            options += ["ID", id]
        if tz is not None:
            options += ["TZ", tz]
        if skip_if_pending:
            options.append("SKIPIFPENDING")
        return text(await self._sender.call("SCHEDULE", self._name, item, *options))

    async def unschedule(self, id: str) -> bool:
        """Cancels a scheduled entry, and returns whether it existed."""
        return bool(await self._sender.call("UNSCHEDULE", self._name, id))

    def stop(self) -> None:
        """Makes work return once its running handlers have. A stopped queue does not work again."""
        self._stopped = True

    async def work(self, handle: Callable[[Item], Awaitable[object]], concurrency: int = 1) -> None:
        """Calls handle for each item, up to concurrency at a time, until stop.

        If handle raises, the error is logged and the item returns after retry_delay. It is cancelled if its item is
        lost. Cancelling work cancels the handlers, and returns their items without using up a try.
        """

        async def call(item: Item) -> None:
            result: object = handle(item)
            if inspect.isawaitable(result):
                await item.run(result)
            else:
                require_run(result)

        # In a task of its own, a handler cannot cancel its worker.
        await self._work(lambda item: asyncio.create_task(call(item)), concurrency)

    async def _work(self, handle: Callable[[Item], Awaitable[object]], concurrency: int) -> None:
        if concurrency < 1:
            raise ValueError(f"concurrency must be at least 1, not {concurrency!r}")
        errors: list[Exception] = []
        waiting = asyncio.Lock()  # only one idle worker blocks at the server
        reserving: set[asyncio.Timeout] = set()

        def running() -> bool:
            return not self._stopped and not errors

        async def give_up_after_stop() -> None:
            while running():
                await asyncio.sleep(_BLOCK_MS / 1000)
            await asyncio.sleep(GRACE)
            for scope in reserving:
                scope.reschedule(0)

        async def reserve(*options: Any) -> Item | None:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(None) as scope:
                    reserving.add(scope)
                    try:
                        return await self._next(*options)
                    except redis.RedisError as error:
                        if not isinstance(error, UnavailableError | UnknownOutcomeError) and not is_pressure(error):
                            raise
                        await wait_out(f"a worker of {self._name!r}", error)
                    finally:
                        reserving.remove(scope)
            return None

        async def worker() -> None:
            item = None
            while running():
                try:
                    if item:
                        item = await reserve()
                    else:
                        async with waiting:
                            item = await reserve("BLOCK", _BLOCK_MS) if running() else None
                    if item:
                        await self._handle(item, handle)
                except (redis.RedisError, NotRunError) as error:
                    errors.append(error)

        watchdog = asyncio.create_task(give_up_after_stop())
        try:
            async with asyncio.TaskGroup() as workers:
                for _ in range(concurrency):
                    workers.create_task(worker())
        finally:
            watchdog.cancel()
        if errors:
            raise errors[0]

    async def _next(self, *options: Any) -> Item | None:
        sent = time.monotonic()
        reply = await self._sender.result(Request((*self._reserve, *self._limit, *options)))
        if reply is None:
            return None
        item = Item(self, *reply)
        accepted = await item._accept(sent, lambda: item._renew(early=False))
        return item if accepted else None

    async def _handle(self, item: Item, handle: Callable[[Item], Awaitable[object]]) -> None:
        outcome: tuple[Any, ...] = ("NACK", "UNTRIED")
        try:
            if not self._stopped:
                await handle(item)
                outcome = ("ACK",)
        except NotRunError:
            raise
        except (Exception, asyncio.CancelledError, BaseExceptionGroup):
            if (worker := asyncio.current_task()) and worker.cancelling():
                raise asyncio.CancelledError from None
            log.exception("the handler of an item in %r failed", self._name)
            outcome = ("NACK", "DELAY", self._delay_ms)
        finally:
            settling = self._sender.nodes.spawn(item._settle(*outcome))
            settling.add_done_callback(lambda _: item._end(lost=False))
            hurried = outcome[0] == "NACK" and (self._stopped or outcome[1] == "UNTRIED")  # its TTL returns it too
            await asyncio.wait([settling], timeout=GRACE if hurried else None)
