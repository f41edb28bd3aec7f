"""Runs a synchronous health check beside the event loop."""

import asyncio
from collections.abc import Callable

from ._native import start_thread
from ._thread import LoopThread
from .asyncio._job import require_run


class ThreadedCheck:
    """A thread cannot be cancelled, so a check that hangs keeps the next ones from starting."""

    def __init__(self, thread: LoopThread, check: Callable[[], object]) -> None:
        self._thread, self._check = thread, check
        self._outcome: asyncio.Future[tuple[object, Exception | None]] | None = None

    async def __call__(self) -> object:
        if self._outcome:
            await asyncio.wait([self._outcome])
        self._outcome = outcome = asyncio.get_running_loop().create_future()

        def run() -> None:
            result, failure = None, None
            try:
                require_run(result := self._check())
            except BaseException as error:  # SystemExit would stop the event loop
                failure = error if isinstance(error, Exception) else RuntimeError(repr(error))
            self._thread.soon(lambda: outcome.set_result((result, failure)))

        start_thread(run)
        result, failure = await asyncio.shield(outcome)
        if failure:
            raise failure
        return result
