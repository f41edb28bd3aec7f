"""The connections on which lock waiters beyond the limit take turns in the server's wait queues."""

import asyncio

_CONNECTIONS = 16


class Turns:
    """Gives out turns in order of request. A waiter is known by an event, which is set while it has a turn."""

    def __init__(self) -> None:
        self.free = _CONNECTIONS
        self.queued: dict[asyncio.Event, None] = {}  # an ordered set

    def request(self, turn: asyncio.Event) -> None:
        if self.free:
            self.free -= 1
            turn.set()
        else:
            self.queued[turn] = None

    def leave(self, turn: asyncio.Event) -> None:
        """Ends a turn, or withdraws the request for it."""
        self.queued.pop(turn, None)
        if not turn.is_set():
            return
        turn.clear()
        self.free += 1
        if first := next(iter(self.queued), None):
            del self.queued[first]
            self.request(first)
