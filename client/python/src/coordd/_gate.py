"""Isolation of a queue item that may kill its process."""

import asyncio
from collections.abc import Callable


class Gate:
    """Lets one handler run without the other queue handlers of its client.

    If the process then dies, that item is the cause.
    """

    def __init__(self) -> None:
        self.slots = 0  # the sum over all calls of work; above 1 if handlers can overlap
        self._closed: asyncio.Future[None] | None = None  # done when the handler that runs alone has left
        self._running: set[asyncio.Future[None]] = set()

    @property
    def is_open(self) -> bool:
        return self._closed is None

    async def wait_open(self, stopping: "asyncio.Future[None]") -> None:
        """Returns when no handler runs alone or waits to, or when stopping is done."""
        while self._closed and not stopping.done():
            await asyncio.wait([self._closed, stopping], return_when=asyncio.FIRST_COMPLETED)

    async def enter(self, alone: bool, stopping: "asyncio.Future[None]") -> Callable[[], None]:
        """Waits for a handler's turn, or until stopping is done. Returns the function by which it leaves."""
        await self.wait_open(stopping)
        left = asyncio.get_running_loop().create_future()

        def leave() -> None:
            if self._closed is left:
                self._closed = None
            self._running.discard(left)
            if not left.done():
                left.set_result(None)

        if not alone or stopping.done():
            self._running.add(left)
            return leave
        self._closed = left
        try:
            while self._running and not stopping.done():
                await asyncio.wait([*self._running, stopping], return_when=asyncio.FIRST_COMPLETED)
        except BaseException:
            leave()
            raise
        return leave
