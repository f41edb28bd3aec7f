"""Work queues."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Iterable, Sized
from datetime import datetime

import redis

from .._arguments import FLAG, FUNCTION, TEXT, require, require_counts
from .._protocol import Duration, message_of, millis, text
from .._refusals import denies_command
from .._request import Request
from .._sender import Sender
from ._item import Item
from ._job import Handlers, require_run
from ._schedule import derive_id, timing
from ._slices import TimeSlices
from ._source import Settings, Source
from ._worker import Worker

OnFailure = Callable[[Item, BaseException], object]

_MAX_ROUTED_PUSH = 1 << 20  # a larger push may outlast its attempt at a healthy leader, and be written twice


class Queue(Source):
    """A list with at-least-once delivery: an item is removed only after its handler has returned."""

    def __init__(
        self,
        sender: Sender,
        name: str,
        ttl: Duration,
        max_tries: int | None,
        retry_delay: Duration,
        max_retry_delay: Duration | None = None,
        retry_first: bool = False,
        timeout: Duration | None = None,
        worker: str | None = None,
        on_failure: OnFailure | None = None,
        stop_timeout: Duration | None = None,
    ) -> None:
        require(FUNCTION, on_failure=on_failure)
        settings = Settings(
            name, ttl, max_tries, retry_delay, max_retry_delay, retry_first, timeout, worker, stop_timeout
        )
        super().__init__(sender, settings)
        self._name = name
        self._on_failure = on_failure

    async def push(self, *items: str | bytes) -> None:
        """Adds items to the end of the queue. If the user may run QUEUEPUSH, that also lists the queue."""
        route_key = self._route_key(items)
        if self._sender.refusals.allows("QUEUEPUSH"):
            try:
                await self._sender.result(Request(("QUEUEPUSH", self._name, *items), route_key=route_key))
                return
            except redis.ResponseError as error:
                if denies_command(error):
                    self._sender.refusals.add("QUEUEPUSH")
                elif not message_of(error).startswith("NOPERM"):  # an ACL selector may allow only LPUSH on this key
                    raise
        await self._sender.result(Request(("LPUSH", self._name, *items), route_key=route_key))

    async def push_unique(self, item: str | bytes, *, id: str, window: Duration | None = None) -> bool:
        """Adds an item whose ID the caller chooses, and returns True.

        For window seconds, or a day by default, further calls with this ID add nothing and return False, even if the
        job has finished. So it is safe to call it again after UnknownOutcomeError.
        """
        require(TEXT, id=id)
        options = () if window is None else ("PX", millis("window", window))
        request = Request(("QUEUEPUSHNX", self._name, id, item, *options), route_key=self._route_key([item]))
        return bool(await self._sender.result(request))

    def _route_key(self, items: Iterable[object]) -> str | None:
        size = sum(len(item) for item in items if isinstance(item, Sized))
        return self._name if size <= _MAX_ROUTED_PUSH else None

    async def set_limits(self, *, rate: int | None = None, per: Duration = 1, concurrency: int | None = None) -> None:
        """Replaces the limits that the servers enforce for all workers together. None means no limit.

        At most rate items are delivered in any period of per seconds, and at most concurrency are reserved at a time.
        """
        require_counts(0, rate=rate, concurrency=concurrency)
        limits = "RATE", rate or 0, millis("per", per), "CONCURRENCY", concurrency or 0
        await self._sender.call("QUEUELIMIT", self._name, *limits)

    async def schedule(
        self,
        item: str | bytes,
        *,
        delay: Duration = 0,
        at: datetime | float | None = None,
        every: Duration | None = None,
        id: str | None = None,
        cron: str | None = None,
        tz: str | None = None,
        skip_if_pending: bool = False,
    ) -> str:
        """Has the servers push an item after delay seconds or at a time, and then every so many seconds.

        Returns the ID for unschedule. An ID that exists replaces its entry, but a repeating entry whose item and period
        are unchanged keeps its next push. Without an ID, a repeating entry gets one from its item and times.

        cron is an expression that replaces delay, at and every, in the zone tz or else UTC.
        skip_if_pending skips a repeat while the previous item is queued or reserved.
        """
        require(TEXT, id=id)
        require(FLAG, skip_if_pending=skip_if_pending)
        options = timing(delay, at, every, cron, tz)
        if id is None and (cron is not None or every is not None):
            id = derive_id(bytes(self._sender.nodes.connections.encoder.encode(item)), options)
        if id is not None:
            options += ["ID", id]
        if skip_if_pending:
            options.append("SKIPIFPENDING")
        return text(await self._sender.call("SCHEDULE", self._name, item, *options))

    async def unschedule(self, id: str) -> bool:
        """Cancels a scheduled entry, and returns whether it existed."""
        return bool(await self._sender.call("UNSCHEDULE", self._name, id))

    def stop(self) -> None:
        """Makes work return at most 7 s after its running handlers have, or after stop_timeout.

        A stopped queue does not work again.
        """
        self._stopped = True
        for stop_worker in self._on_stop.copy():
            self._sender.nodes.soon(stop_worker)

    async def work(self, handle: Callable[[Item], Awaitable[object]], concurrency: int = 1) -> None:
        """Calls handle for each item, up to concurrency at a time, until stop.

        If handle raises, the error is logged and the item returns later; see also PermanentError, RetryAfterError and
        PostponeError. It is cancelled at the timeout, at the stop_timeout, or if its item is lost. Cancelling work
        cancels the handlers, and hands back their items without using a try.

        An item whose worker dies returns after the ttl, and from the second time in a row after a further random delay.
        At the twelfth it is dead-lettered, and on_failure gets CrashError.
        """
        require_counts(1, concurrency=concurrency)
        slices = TimeSlices()

        async def call(item: Item) -> bool:
            slices.take()
            try:
                result: object = handle(item)
                if inspect.isawaitable(result):
                    await item.run(result)
                else:
                    require_run(result)
            except Exception:
                if not item.lost:
                    raise
            return not item.lost

        async def on_failure(item: Item, error: BaseException) -> None:
            if self._on_failure and inspect.isawaitable(result := self._on_failure(item, error)):
                await result

        def start(item: Item) -> "asyncio.Future[bool]":
            """In a task of its own, a handler cannot cancel its worker."""
            return asyncio.create_task(call(item))

        def abandon(task: "asyncio.Future[bool]") -> "asyncio.Future[bool]":
            """Its result is never true, since a handler that was cancelled may have given up."""
            task.cancel()
            return task

        await self._work(Handlers(start, abandon, on_failure if self._on_failure else None), concurrency)

    async def _work(self, handlers: Handlers, concurrency: int) -> None:
        await Worker(self, handlers, concurrency).run()
