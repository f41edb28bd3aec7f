"""Runs a queue's synchronous handlers. An executor would refuse them once the main thread has ended."""

import asyncio
import contextlib
import threading
from collections.abc import Callable

from ._thread import LoopThread
from .asyncio._queue import Item, Queue, require_run
from .errors import ClosedError

_Job = tuple[Item, "asyncio.Future[None]"]


class Workers:
    """One call of work. Its threads, which are greenlets under gevent, fetch their items from the event loop."""

    def __init__(self, thread: LoopThread, queue: Queue, handle: Callable[[Item], object], count: int) -> None:
        self._thread, self._queue, self._handle, self._count = thread, queue, handle, count
        self._jobs: asyncio.Queue[_Job | None] = asyncio.Queue()
        self._working: asyncio.Task[None] | None = None
        self._exit: BaseException | None = None

    def run(self) -> None:
        threads = []
        try:
            for _ in range(self._count):
                thread = threading.Thread(target=self._serve, name="coordd-worker")
                thread.start()
                threads.append(thread)
            self._thread.run(self._work())
        except BaseException:
            if not self._working or not self._working.done():  # the caller was interrupted
                self._queue.stop()
                self._thread.run(self._work())
            raise
        finally:
            for thread in threads:
                thread.join()
        if self._exit:
            raise self._exit

    async def _work(self) -> None:
        if not self._working:
            self._working = asyncio.create_task(self._queue._work(self._dispatch, self._count))
            for _ in range(self._count):
                self._working.add_done_callback(lambda _: self._jobs.put_nowait(None))
        await asyncio.shield(self._working)

    async def _dispatch(self, item: Item) -> None:
        handled = asyncio.get_running_loop().create_future()
        self._jobs.put_nowait((item, handled))
        await handled

    async def _next(self, handled: "asyncio.Future[None]", failure: Exception | None) -> _Job | None:
        if failure and not handled.done():
            handled.set_exception(failure)
        elif not handled.done():
            handled.set_result(None)
        return await self._jobs.get()

    def _serve(self) -> None:
        with contextlib.suppress(ClosedError):
            job = self._thread.run(self._jobs.get())
            while job:
                item, handled = job
                job = self._thread.run(self._next(handled, self._call(item)))

    def _call(self, item: Item) -> Exception | None:
        try:
            require_run(self._handle(item))
        except BaseException as error:
            if isinstance(error, Exception) and not isinstance(error, StopIteration):
                return error
            if isinstance(error, KeyboardInterrupt | SystemExit):
                self._exit = error
                self._queue.stop()
            failure = RuntimeError(f"the handler raised {error!r}")  # the error itself would disturb the event loop
            failure.__cause__ = error
            return failure
        return None
