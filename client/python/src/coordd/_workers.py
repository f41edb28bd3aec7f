"""Runs a queue's synchronous handlers. An executor would refuse them once the main thread has ended."""

import asyncio
import contextlib
import threading
from collections.abc import Callable
from dataclasses import dataclass, field

from ._log import log
from ._thread import LoopThread
from .asyncio._item import Item
from .asyncio._job import HOOK_WAIT, Handlers, require_run
from .asyncio._queue import Queue
from .errors import ClosedError


@dataclass
class _Call:
    """A handler or hook for a thread to run."""

    function: Callable[[], object]
    done: "asyncio.Future[object]" = field(default_factory=lambda: asyncio.get_running_loop().create_future())


class Workers:
    """One call of work. Its threads, which are greenlets under gevent, fetch their calls from the event loop."""

    def __init__(
        self,
        thread: LoopThread,
        queue: Queue,
        handle: Callable[[Item], bool],
        on_failure: Callable[[Item, BaseException], object] | None,
        count: int,
    ) -> None:
        """handle returns whether the handler has ended unaware of any loss of its item."""
        self._thread, self._queue, self._count = thread, queue, count
        self._handle, self._on_failure = handle, on_failure
        self._calls: asyncio.Queue[_Call | None] = asyncio.Queue()
        self._wanted: asyncio.Queue[bool] = asyncio.Queue()  # true for each thread to replace, and false at the end
        self._late_ends: dict[asyncio.Future[object], asyncio.Future[object]] = {}  # by done of an abandoned handler
        self._working: asyncio.Task[None] | None = None
        self._exit: BaseException | None = None

    def run(self) -> None:
        threads = []
        may_abandon = self._queue._settings.may_abandon_handlers or self._on_failure is not None
        try:
            for _ in range(self._count):
                threads.append(self._start_thread(may_abandon))
            self._supervise()
        except BaseException:
            if not self._working or not self._working.done():  # the caller was interrupted
                self._queue.stop()
                self._supervise()
            raise
        finally:
            if not may_abandon:
                for thread in threads:
                    thread.join()
        if self._exit:
            raise self._exit

    def _start_thread(self, may_be_abandoned: bool) -> threading.Thread:
        """A thread that is abandoned must not keep the process from exiting."""
        thread = threading.Thread(target=self._serve, name="coordd-worker", daemon=may_be_abandoned or None)
        thread.start()
        return thread

    def _supervise(self) -> None:
        """Returns when the work has ended. It starts threads here, because the event loop cannot start greenlets."""
        while self._thread.run(self._work()):
            self._start_thread(may_be_abandoned=True)

    async def _work(self) -> bool:
        """Returns true when a thread is wanted, and otherwise ends like the work."""
        if not self._working:
            on_failure = self._dispatch_hook if self._on_failure else None
            handlers = Handlers(self._dispatch_handler, self._abandon_handler, on_failure)
            self._working = asyncio.create_task(self._queue._work(handlers, self._count))
            self._working.add_done_callback(self._end)
        if not self._working.done() and await self._wanted.get():
            return True
        await self._working
        return False

    def _end(self, _: object) -> None:
        self._wanted.put_nowait(False)
        for _ in range(self._count):
            self._calls.put_nowait(None)

    def _dispatch_handler(self, item: Item) -> "asyncio.Future[object]":
        return self._dispatch(lambda: self._handle(item))

    def _abandon_handler(self, done: "asyncio.Future[object]") -> "asyncio.Future[object]":
        done.cancel()
        self._late_ends[done] = asyncio.get_running_loop().create_future()
        return self._late_ends[done]

    async def _dispatch_hook(self, item: Item, error: BaseException) -> None:
        done = self._dispatch(lambda: self._call_hook(item, error))
        await asyncio.wait([done], timeout=HOOK_WAIT)
        if not done.cancel():
            done.result()

    def _call_hook(self, item: Item, error: BaseException) -> None:
        """Logs its own error, because the worker may no longer wait for it."""
        try:
            if self._on_failure:
                require_run(self._on_failure(item, error))
        except Exception:
            log.exception("on_failure of %r failed", self._queue._name)

    def _dispatch(self, function: Callable[[], object]) -> "asyncio.Future[object]":
        call = _Call(function)

        def replace_if_abandoned(done: "asyncio.Future[object]") -> None:
            if done.cancelled():
                self._wanted.put_nowait(True)

        call.done.add_done_callback(replace_if_abandoned)
        self._calls.put_nowait(call)
        return call.done

    async def _next(self, call: _Call, result: object) -> _Call | None:
        """Takes what a call has returned or raised. Returns the thread's next call."""
        done = self._late_ends.pop(call.done, call.done)
        if not done.cancelled():
            if isinstance(result, Exception):
                done.set_exception(result)
            else:
                done.set_result(result)
        if call.done.cancelled():  # it was abandoned, and another thread has taken this one's place
            return None
        return await self._calls.get()

    def _serve(self) -> None:
        with contextlib.suppress(ClosedError):
            call = self._thread.run(self._calls.get())
            while call:
                result = None if call.done.cancelled() else self._run(call.function)
                call = self._thread.run(self._next(call, result))

    def _run(self, function: Callable[[], object]) -> object:
        """Returns the function's result or its exception."""
        try:
            return function()
        except BaseException as error:
            if isinstance(error, Exception) and not isinstance(error, StopIteration):
                return error
            if isinstance(error, KeyboardInterrupt | SystemExit):
                self._exit = error
                self._queue.stop()
            failure = RuntimeError(f"the handler raised {error!r}")  # the error itself would disturb the event loop
            failure.__cause__ = error
            return failure
