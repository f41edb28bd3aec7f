"""Limits the lock waiters that block at the server, because each occupies a connection."""

import asyncio
import weakref
from collections.abc import Awaitable, Callable

_MAX_BLOCKED = 64
_MIN_PAUSE = 0.05
_PAUSE_PER_LOCK = 0.002  # limits the polls of all locks together

_Attempt = Callable[[], Awaitable[int | None]]


class Waiters:
    """Those beyond the limit queue here for each lock, and the first of them polls. Use it on the event loop."""

    def __init__(self) -> None:
        self._blocked = 0
        self._queues: weakref.WeakValueDictionary[str, asyncio.Lock] = weakref.WeakValueDictionary()

    async def wait(self, name: str, poll: _Attempt, block: _Attempt) -> int | None:
        """Returns the result of block, or a token from poll."""
        async with self._queues.setdefault(name, asyncio.Lock()):
            while self._blocked >= _MAX_BLOCKED:
                await asyncio.sleep(max(_MIN_PAUSE, _PAUSE_PER_LOCK * len(self._queues)))
                if (token := await poll()) is not None:
                    return token
        self._blocked += 1
        try:
            return await block()
        finally:
            self._blocked -= 1
