"""Runs the asyncio implementation for the synchronous interface.

Commands run on the caller's thread. Renewals, probes and waits for locks run on a background thread.
"""

import asyncio
import atexit
import contextlib
import os
import sys
import threading
import weakref
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Generic, TypeVar

from ._config import Config
from ._native import EventLoop, Wakeup, is_this_thread, require_threads, start_thread
from ._protocol import GRACE
from ._sender import Sender
from .errors import ClosedError

T = TypeVar("T")
R = TypeVar("R", bound=contextlib.AbstractAsyncContextManager[Any])


def _closing_generator() -> bool:
    """The garbage collector closes generators at any point, even under a lock that the event loop needs."""
    return isinstance(sys.exception(), GeneratorExit)


class _Call(Generic[T]):
    """A coroutine that another thread waits for. Its methods run on the event loop."""

    def __init__(self, work: Coroutine[Any, Any, T]) -> None:
        self.work = work
        self.done = Wakeup()
        self.task: asyncio.Task[T] | None = None

    def start(self) -> None:
        self.task = asyncio.create_task(self.work)
        self.task.add_done_callback(self._finish)

    def _finish(self, task: "asyncio.Task[T]") -> None:
        if not task.cancelled():
            task.exception()  # not to be logged if the caller has gone
        self.done.set()

    def cancel(self) -> None:
        if self.task:
            self.task.cancel()


class LoopThread:
    """An event loop with the Sender that uses it. It belongs to the process that made it."""

    def __init__(self, sender: Sender) -> None:
        require_threads()
        self.sender = sender
        self._is_current: Callable[[], bool] = lambda: False
        self._pid = os.getpid()
        self._loop = sender.nodes.loop = EventLoop()
        sender.nodes.threaded = True
        self._stop = asyncio.Event()
        self._waiters: set[Wakeup] = set()  # woken when the thread ends
        self.closed = False
        atexit.register(self.acknowledge)
        start_thread(self._serve)
        if self._loop.deferred_logs:
            threading.Thread(target=self._write_logs, args=[self._loop.deferred_logs], daemon=True).start()

    def _write_logs(self, logs: asyncio.Queue[Callable[[], None]]) -> None:
        with contextlib.suppress(ClosedError):
            while True:
                self.run(logs.get())()

    @property
    def inherited(self) -> bool:
        """Whether this process is a forked child, in which the thread does not exist."""
        return self._pid != os.getpid()

    def _serve(self) -> None:
        self._is_current = is_this_thread()
        try:
            self._loop.run_until_complete(self._run_until_stopped())
        finally:
            atexit.unregister(self.acknowledge)
            self._loop.close()
            for waiter in self._waiters.copy():
                waiter.set()

    async def _run_until_stopped(self) -> None:
        await self._stop.wait()
        await self.sender.close()
        while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
        await self._loop.shutdown_asyncgens()

    def soon(self, callback: Callable[[], object]) -> None:
        if not self.inherited:
            self.sender.nodes.soon(callback)

    def acknowledge(self) -> None:
        with contextlib.suppress(ClosedError):
            self.clean_up(self.sender.sessions.acknowledge_all(), inline=True)

    def stop(self) -> None:
        self.closed = True
        self.soon(self._stop.set)

    def close(self) -> None:
        self.stop()
        if not self.inherited and not self._is_current() and not sys.is_finalizing():
            self._wait(Wakeup(), GRACE if _closing_generator() else None)
            self.sender.nodes.connections.close_blocking()

    def _wait(self, wakeup: Wakeup, timeout: float | None = None) -> None:
        try:
            self._waiters.add(wakeup)
            if self._loop.is_closed():
                wakeup.set()
            wakeup.wait(timeout)
        finally:
            self._waiters.discard(wakeup)

    def check_owner(self) -> None:
        if self.inherited:
            raise ClosedError("this object was made before a fork, and belongs to the parent process")

    def _admit(self, work: Coroutine[Any, Any, T], needs_thread: bool) -> None:
        try:
            self.check_owner()
            if self.closed:
                raise ClosedError("the client is closed")
            if needs_thread:
                require_threads()
            if self._is_current():
                raise RuntimeError("a predicate, log handler or finalizer on the client's thread cannot use the client")
        except BaseException:
            work.close()
            raise

    def inline(self, work: Coroutine[Any, Any, T]) -> T:
        """Runs work on the calling thread. It may await only the Sender, which blocks there instead of suspending."""
        self._admit(work, needs_thread=False)
        try:
            work.send(None)
        except StopIteration as returned:
            result: T = returned.value
            return result
        raise AssertionError("the coroutine needs an event loop")

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Runs work on the event loop, and cancels it if the caller is interrupted, as by Ctrl-C."""
        self._admit(work, needs_thread=True)
        call = _Call(work)
        try:
            self.soon(call.start)
            self._wait(call.done)
        except BaseException:
            self.soon(call.cancel)
            raise
        task, call.task = call.task, None
        if not task or not task.done() or task.cancelled():
            work.close()
            raise ClosedError("the client was closed during the call")
        try:
            return task.result()
        finally:
            del task  # a cycle through its exception would keep the caller's locks referenced

    def clean_up(self, work: Coroutine[Any, Any, None], inline: bool = False) -> None:
        """Like run or inline, for work that gives something back. A finalizer may call it, on any thread."""
        if sys.is_finalizing():
            work.close()  # what is held expires
        elif self._is_current() or _closing_generator():
            self._detach(work)
        elif inline:
            self.inline(work)
        else:
            self.run(work)

    def _detach(self, work: Coroutine[Any, Any, None]) -> None:
        """Starts work on the event loop. A caller on another thread waits a short time for its outcome."""
        if self.closed or self.inherited:
            work.close()
            return
        call = _Call(work)
        self.soon(call.start)
        if self._is_current():
            return
        self._wait(call.done, GRACE)
        if call.task and call.task.done() and not call.task.cancelled():
            call.task.result()

    def open(self, opening: Callable[[], Awaitable[R]]) -> R:
        """Like run, but also releases what was acquired just as the caller was interrupted."""
        stack = contextlib.AsyncExitStack()

        async def enter() -> R:
            return stack.push_async_exit(await opening())

        try:
            return self.run(enter())
        except BaseException:
            self.soon(lambda: self.sender.nodes.spawn(stack.aclose()))
            raise


class Background:
    """Gives each process that uses a client its own LoopThread, and stops it when nothing refers to the client."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._threads: dict[int, LoopThread] = {}  # by process ID
        self._latest = self._start(Sender(config))

    def _start(self, sender: Sender) -> LoopThread:
        thread = LoopThread(sender)
        weakref.finalize(self, thread.stop).atexit = False  # type: ignore[misc]  # exit handlers may need it
        if self._threads.setdefault(os.getpid(), thread) is not thread:  # another thread was faster
            thread.stop()
        return self._threads[os.getpid()]

    @property
    def thread(self) -> LoopThread:
        latest = self._latest
        if latest.inherited and not latest.closed:
            sender = Sender(self._config)
            sender.nodes.inherit(latest.sender.nodes)
            latest = self._latest = self._start(sender)
        return latest

    def close(self) -> None:
        self._latest.close()
