"""Runs the asyncio implementation on a thread, for the synchronous interface."""

import asyncio
import concurrent.futures
import contextlib
import os
import selectors
import threading
import weakref
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from typing import Any, TypeVar

from ._nodes import Nodes
from ._sender import Sender
from .errors import ClosedError

T = TypeVar("T")


class LoopThread:
    """An event loop with the Sender that uses it. It belongs to the process that made it."""

    def __init__(self, sender: Sender) -> None:
        self.sender = sender
        self._pid = os.getpid()
        # Unlike epoll, poll has no kernel state that a forked child could disturb.
        self._loop = asyncio.SelectorEventLoop(getattr(selectors, "PollSelector", selectors.SelectSelector)())
        self._stop = asyncio.Event()
        self._lock = threading.RLock()  # guards closed, so that nothing is submitted after the stop
        self.closed = False
        self._thread = threading.Thread(target=self._serve, name="coordd", daemon=True)
        self._thread.start()

    @property
    def inherited(self) -> bool:
        """Whether this process is a forked child, in which the thread does not exist."""
        return self._pid != os.getpid()

    def _serve(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._stop.wait())
            runner.run(self.sender.nodes.close())

    def stop(self) -> None:
        with contextlib.nullcontext() if self.inherited else self._lock:
            if not self.closed and not self.inherited:
                self._loop.call_soon_threadsafe(self._stop.set)
            self.closed = True

    def close(self) -> None:
        self.stop()
        if not self.inherited and threading.current_thread() is not self._thread:
            self._thread.join()

    def check_owner(self) -> None:
        if self.inherited:
            raise ClosedError("this object was made before a fork, and belongs to the parent process")

    def submit(self, work: Coroutine[Any, Any, T]) -> "concurrent.futures.Future[T]":
        try:
            self.check_owner()
            if threading.current_thread() is self._thread:
                raise RuntimeError("a predicate or log handler that the client calls cannot use the client")
            with self._lock:
                if self.closed:
                    raise ClosedError("the client is closed")
                return asyncio.run_coroutine_threadsafe(work, self._loop)
        except (ClosedError, RuntimeError):
            work.close()
            raise

    def result(self, future: "concurrent.futures.Future[T]") -> T:
        try:
            return future.result()
        except concurrent.futures.CancelledError:
            raise ClosedError("the client was closed during the call") from None

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Waits for work, and cancels it if the caller is interrupted, as by Ctrl-C."""
        future = self.submit(work)
        try:
            return self.result(future)
        finally:
            future.cancel()

    def open(self, opening: Callable[[], contextlib.AbstractAsyncContextManager[T]]) -> T:
        """Like run, but also releases what was acquired just as the caller was interrupted."""
        stack = contextlib.AsyncExitStack()

        async def enter() -> T:
            return await stack.enter_async_context(opening())

        try:
            return self.run(enter())
        except BaseException:
            with contextlib.suppress(ClosedError):
                self.submit(stack.aclose())
            raise

    def iterate(self, endless: AsyncIterator[T]) -> Iterator[T]:
        async def step() -> T:
            return await anext(endless)

        while True:
            yield self.run(step())


class Background:
    """Gives each process that uses a client its own LoopThread, and stops it when nothing refers to the client."""

    def __init__(self, new_nodes: Callable[[], Nodes], timeout: float) -> None:
        self._new_nodes, self._timeout = new_nodes, timeout
        self._threads: dict[int, LoopThread] = {}  # by process ID
        self._latest = self._start(new_nodes())

    def _start(self, nodes: Nodes) -> LoopThread:
        thread = LoopThread(Sender(nodes, self._timeout))
        weakref.finalize(self, thread.stop).atexit = False  # type: ignore[misc]  # exit handlers may need it
        if self._threads.setdefault(os.getpid(), thread) is not thread:  # another thread was faster
            thread.stop()
        return self._threads[os.getpid()]

    @property
    def thread(self) -> LoopThread:
        latest = self._latest
        if latest.inherited and not latest.closed:
            nodes = self._new_nodes()
            nodes.inherit(latest.sender.nodes)
            latest = self._latest = self._start(nodes)
        return latest

    def close(self) -> None:
        self._latest.close()
