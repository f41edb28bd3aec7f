"""Pipelines early renewals, so that many holds need few connections and system calls."""

import asyncio
from collections.abc import Awaitable, Callable

from ._nodes import Nodes
from ._request import Request

_MIN_PAUSE = 0.04  # a TTL of 2 s has little more to spare when COMMITTED takes a second
_PAUSE_PER_BATCH = 0.002


class Batches:
    """No batch waits for another's reply, but unanswered ones make the next collect requests for longer.

    So the connections grow only with the square root of the reply time. Use it on the event loop.
    """

    def __init__(self, nodes: Nodes, send: Callable[[list[Request]], Awaitable[None]]) -> None:
        self._nodes = nodes
        self._send = send
        self._collecting: tuple[list[Request], asyncio.Task[None]] | None = None
        self._unanswered = 0

    async def send(self, request: Request) -> None:
        """Sets the reply of request."""
        self._nodes.bind()
        if not self._collecting:
            batch: list[Request] = []
            self._collecting = batch, self._nodes.spawn(self._run(batch))
        batch, running = self._collecting
        batch.append(request)
        try:
            await asyncio.wait([running])
        finally:
            if not request.done:  # the caller was cancelled, or the client closed
                request.give_up(self._nodes.closed)

    async def _run(self, batch: list[Request]) -> None:
        if self._unanswered:
            await asyncio.sleep(max(_MIN_PAUSE, _PAUSE_PER_BATCH * self._unanswered))
        self._collecting = None
        self._unanswered += 1
        try:
            if wanted := [request for request in batch if not request.done]:
                await self._send(wanted)
        finally:
            self._unanswered -= 1
