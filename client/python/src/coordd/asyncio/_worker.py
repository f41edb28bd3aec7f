"""The loops that run a queue's items."""

import asyncio
import contextlib

import redis

from .._log import log
from .._protocol import GRACE, seconds
from ._dispatcher import Claim, Dispatcher, wait_out_or_raise
from ._item import Item
from ._job import Handlers, Job, NotRunError, Workplace
from ._source import Source


class Worker:
    """One call of work. Each of its loops claims an item from the Dispatcher, and gives it to a Job."""

    def __init__(self, queue: Source, handlers: Handlers, concurrency: int) -> None:
        self._concurrency = concurrency
        sender, settings = queue._sender, queue._settings
        self._queue, self._sender, self._settings = queue, sender, settings
        self._errors: list[BaseException] = []
        stopping = asyncio.get_running_loop().create_future()
        stop_deadline = asyncio.get_running_loop().create_future()
        self._dispatcher = Dispatcher(queue, concurrency, self._is_stopped, self._fail)
        self._place = Workplace(
            sender, settings, handlers, self._dispatcher.settle, self._is_stopped, stopping, stop_deadline
        )
        self._receiving: set[asyncio.Timeout] = set()
        self._receive_until: float | None = None  # in the event loop's time; set at the stop

    async def run(self) -> None:
        concurrency = self._concurrency
        self._sender.nodes.bind()  # so that stop finds the event loop
        self._queue._on_stop.add(self._stop)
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
            self._queue._on_stop.discard(self._stop)
        if tickets := self._place.interrupted:
            message = "the worker of %r reached its stop timeout, and handed back its running jobs (tickets %s)"
            log.warning(message, self._settings.name, ", ".join(map(str, tickets)))
        if self._errors:
            raise self._errors[0]

    def _is_stopped(self) -> bool:
        return self._queue._stopped or bool(self._errors)

    def _fail(self, error: BaseException) -> None:
        self._errors.append(error)
        self._stop()

    def _stop(self) -> None:
        """Starts the time limits of a stop. The first call counts."""
        if self._place.stopping.done():
            return
        self._place.stopping.set_result(None)
        loop = asyncio.get_running_loop()
        if self._settings.stop_timeout is not None:
            loop.call_later(seconds(self._settings.stop_timeout), self._place.stop_deadline.set_result, None)
        self._receive_until = loop.time() + GRACE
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
                    self._fail(error)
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
