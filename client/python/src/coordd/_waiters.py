"""Limits the lock waiters that block at the server, because each occupies a connection."""

import asyncio
import contextlib
import dataclasses
import weakref
from collections.abc import Awaitable, Callable

from ._turns import Turns

_MAX_BLOCKED = 64
_MIN_PAUSE = 0.05
_PAUSE_PER_LOCK = 0.002  # limits the polls of all locks together
_PAUSE_GROWTH = 4  # the first polls come sooner, to find out whether the lock is busy
_MIN_TURN = 1.0
_CHECK_TURN_EVERY = 0.1

_Request = Callable[[], Awaitable[int | None]]


@dataclasses.dataclass
class Waiter:
    """The requests and state of one acquisition."""

    poll: _Request  # also finds a grant that a cancelled block has missed
    block: _Request
    newest_token: _Request  # of any holder; None if the user may not ask
    turn: asyncio.Event = dataclasses.field(default_factory=asyncio.Event)
    queued_turns: int = 0


class Waiters:
    """Those beyond the limit queue here for each lock. Use it on the event loop.

    The first of each queue polls. A poll never passes the server's wait queue, so it also takes turns at blocking.
    """

    def __init__(self) -> None:
        self._blocked = 0
        self._queues: weakref.WeakValueDictionary[str, asyncio.Lock] = weakref.WeakValueDictionary()
        self._turns = Turns()

    async def wait(self, name: str, waiter: Waiter) -> int | None:
        """Returns a token, or None if the server has ended the wait."""
        async with self._queues.setdefault(name, asyncio.Lock()):
            while self._blocked >= _MAX_BLOCKED:
                try:
                    token = await self._poll(waiter)
                    if token is None and waiter.turn.is_set():
                        token = await self._take_turn(waiter)
                finally:
                    self._turns.leave(waiter.turn)
                if token is not None:
                    return token
        self._blocked += 1
        try:
            return await waiter.block()
        finally:
            self._blocked -= 1

    async def _poll(self, waiter: Waiter) -> int | None:
        """Returns a token, or None when the waiter may block.

        It queues for a turn only once it has been passed, so that waiters for idle locks leave the turns to others.
        """
        seen = None
        pause = _MIN_PAUSE
        while self._blocked >= _MAX_BLOCKED and not waiter.turn.is_set():
            if self._turns.free:
                self._turns.request(waiter.turn)
                return None
            if waiter.turn not in self._turns.queued:
                newest = await waiter.newest_token()
                if newest is None or seen not in (None, newest):
                    waiter.queued_turns += 1
                    self._turns.request(waiter.turn)
                seen = newest
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(pause):
                    await waiter.turn.wait()
            if (token := await waiter.poll()) is not None:
                return token
            longest = max(_MIN_PAUSE, _PAUSE_PER_LOCK * len(self._queues))
            pause = min(_PAUSE_GROWTH * pause, longest)
        return None

    async def _take_turn(self, waiter: Waiter) -> int | None:
        """Blocks until the turn has lasted its length and another waiter wants it."""

        async def give_way(scope: asyncio.Timeout) -> None:
            await asyncio.sleep(_MIN_TURN * 2**waiter.queued_turns)  # so that it eventually outlasts any wait queue
            while not self._turns.queued:
                await asyncio.sleep(_CHECK_TURN_EVERY)
            self._turns.leave(waiter.turn)  # at once, so that no other turn ends for the same waiter
            scope.reschedule(0)

        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None) as scope:
                giving_way = asyncio.create_task(give_way(scope))
                try:
                    return await waiter.block()
                finally:
                    giving_way.cancel()
        return None
