"""Waits of the synchronous interface that another thread can end."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterator
from typing import Any, Self, TypeVar

from . import _tries
from ._sender import Sender
from ._thread import Background, LoopThread
from .errors import StoppedError

T = TypeVar("T")
Work = Callable[[], Coroutine[Any, Any, T]]


class Stopper:
    def __init__(self, background: Background) -> None:
        self._background = background
        self._scopes: dict[asyncio.Timeout, asyncio.AbstractEventLoop] = {}
        self.stopped = False

    def stop(self) -> None:
        self.stopped = True
        self._background.thread.soon(self._interrupt)

    def _interrupt(self) -> None:
        for scope, loop in self._scopes.items():
            if loop is asyncio.get_running_loop() and not scope.expired():  # not the parent process's
                scope.reschedule(0)

    async def run(self, work: Callable[[], Awaitable[T]]) -> T:
        """Awaits work, or raises StoppedError."""
        scope = asyncio.timeout(None)
        try:
            async with scope:
                self._scopes[scope] = asyncio.get_running_loop()
                if not self.stopped:
                    return await work()
        except TimeoutError:
            if not scope.expired():
                raise
        finally:
            del self._scopes[scope]
        raise StoppedError("stop was called")


def within_try(background: Background, work: Work[T]) -> Work[T]:
    """Returns work that raises LostError when the try ends whose handler runs on this thread, if there is one."""
    attempt = _tries.current.get()
    if attempt is None:
        return work

    async def limited() -> T:
        stopper = Stopper(background)
        attempt.item._interrupts.add(stopper.stop)
        try:
            attempt.require_running()
            return await stopper.run(work)
        except StoppedError:
            attempt.require_running()
            raise
        finally:
            attempt.item._interrupts.discard(stopper.stop)

    return limited


class Watch(Iterator[T]):
    """An iterator that continues until it is closed."""

    def __init__(self, background: Background, start: Callable[[Sender], AsyncIterator[T]]) -> None:
        self._background, self._start = background, start
        self._stopper = Stopper(background)
        self._started: tuple[LoopThread, AsyncIterator[T]] | None = None

    def __next__(self) -> T:
        if self._stopper.stopped:
            raise StopIteration
        if not self._started:
            self._started = self._background.thread, self._start(self._background.thread.sender)
        thread, values = self._started
        try:
            return thread.run(within_try(self._background, lambda: self._stopper.run(values.__anext__))())
        except StoppedError:
            raise StopIteration from None
        except BaseException:
            self.close()  # a value may have been dropped
            raise

    def close(self) -> None:
        """Ends the iteration, also while it waits. Any thread or signal handler may call it."""
        self._stopper.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.close()
