"""Lets ACKs and renewals go out between handlers that block the event loop, since one reply can bring many items."""

import asyncio
import time

_SLICE = 0.01  # for which handlers may start one after another
_PAUSE = 0.001  # sending an ACK takes several iterations of the event loop


class SliceEndedError(Exception):
    """A handler was not called. It can be started again once next_slice is set."""

    def __init__(self, next_slice: asyncio.Event) -> None:
        self.next_slice = next_slice


class TimeSlices:
    def __init__(self) -> None:
        self._began: float | None = None  # when the first handler of this iteration of the event loop started
        self._next_slice = asyncio.Event()

    def take(self) -> None:
        """Raises SliceEndedError unless a handler may start now."""
        if self._began is None:
            self._began = time.monotonic()
            asyncio.get_running_loop().call_soon(self._end)
        elif time.monotonic() - self._began > _SLICE:
            raise SliceEndedError(self._next_slice)

    def _end(self) -> None:
        if self._began is not None and time.monotonic() - self._began > _SLICE:
            asyncio.get_running_loop().call_later(_PAUSE, self._begin_next)
        else:
            self._began = None

    def _begin_next(self) -> None:
        self._began = None
        self._next_slice.set()
        self._next_slice = asyncio.Event()
