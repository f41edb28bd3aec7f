"""Pipelines early renewals, so that many holds need few connections and system calls."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from ._nodes import Nodes
from ._protocol import Args
from ._request import Request

_MIN_PAUSE = 0.04  # a TTL of 2 s has little more to spare when COMMITTED takes a second
_PAUSE_PER_BATCH = 0.002
_LATE = 0.75  # more than COMMITTED usually takes, and less than a TTL of 2 s can spare
_MAX_ALONE = 64


class Batches:
    """No batch waits for another's reply, but unanswered ones make the next collect requests for longer.

    So the connections grow only with the square root of the reply time. Use it on the event loop.
    """

    def __init__(self, nodes: Nodes, send: Callable[[list[Request]], Awaitable[None]]) -> None:
        self._nodes = nodes
        self._send = send
        self._collecting: tuple[list[Request], asyncio.Task[None]] | None = None
        self._unanswered = 0
        self._alone = asyncio.Semaphore(_MAX_ALONE)

    async def send(self, args: Args) -> Any:
        """Returns the reply, which may be an exception.

        A group without a leader holds up a whole pipeline. So if its batch is late, the renewal is also sent alone.
        """
        self._nodes.bind()
        if not self._collecting:
            batch: list[Request] = []
            self._collecting = batch, self._nodes.spawn(self._run(batch))
        batch, running = self._collecting
        requests = [Request(args, wrap=False, idempotent=True)]
        batch.append(requests[0])
        sending = [running]
        try:
            await asyncio.wait(sending, timeout=_LATE)
            if not running.done() and len(batch) > 1:
                requests.append(Request(args, wrap=False, idempotent=True))
                sending.append(self._nodes.spawn(self._send_alone(requests[1])))
            if not running.done():
                await asyncio.wait(sending, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for alone in sending[1:]:
                alone.cancel()
            for request in requests:
                if not request.done:  # the other was answered, the caller was cancelled, or the client closed
                    request.give_up(self._nodes.closed)
        return requests[0 if running.done() else 1].reply

    async def _send_alone(self, request: Request) -> None:
        async with self._alone:
            await self._send([request])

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
