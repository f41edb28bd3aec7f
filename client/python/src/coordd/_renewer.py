"""Sends every renewal."""

from collections.abc import Awaitable, Callable
from typing import Any

import redis

from ._batches import Batches
from ._protocol import Args, code_of
from .errors import NoLeaseError

COMMITTED = b"COMMITTED"


class Renewer:
    """Use it on the event loop."""

    def __init__(self, batches: Batches, call: Callable[..., Awaitable[Any]]) -> None:
        self._batches = batches
        self._call = call  # for what a slow command delays

    async def renew(self, command: Args, early: bool = True) -> Any:
        """Returns the reply, which is false if the hold is lost.

        If early, it may be COMMITTED, which confirms only what was certainly still held when it arrived.
        """
        try:
            return await (self._send_early(command) if early else self._call(*command))
        except redis.ResponseError as error:
            if isinstance(error, NoLeaseError) or code_of(error) == "WRONGTYPE":
                return None
            raise

    async def _send_early(self, command: Args) -> Any:
        reply = await self._batches.send((*command, "EARLY"))
        if isinstance(reply, Exception):
            raise reply
        return reply
