"""Runs a suspect alone, so that the server can blame it if the process crashes."""

import asyncio
from typing import Any

import redis

from .. import _gate
from .._log import log
from .._request import Request
from ..errors import UnavailableError
from ._item import Item


class Isolation:
    """Keeps the client's gate closed until end is called. The gate must be open."""

    def __init__(self, item: Item) -> None:
        self._item, self._sender, self._gate = item, item._sender, item._sender.gate
        self._closed = self._gate.close()
        self._limit: asyncio.Task[None] | None = None

    async def begin(self, has_time_limit: bool, stopping: "asyncio.Future[None]") -> bool:
        """Waits for the client's other handlers. Returns whether the suspect's may start."""
        suspect = f"ticket {self._item.ticket} in {self._item._list!r}"
        log.warning("%s may have crashed earlier workers, so it runs alone", suspect)
        await self._gate.wait_for_handlers(stopping)
        if stopping.done():
            return False
        if others := len(self._gate.running):
            log.warning("%s is not blamed for a crash, because other handlers still run: %d", suspect, others)
        else:
            confirming: asyncio.Future[Any] = self._sender.nodes.spawn(self._confirm_alone())
            await asyncio.wait([confirming, stopping], return_when=asyncio.FIRST_COMPLETED)
            if not confirming.done() or confirming.cancelled() or not confirming.result():
                return False
        if not has_time_limit:
            self._limit = self._sender.nodes.spawn(self._admit_others_later())
        return True

    def end(self) -> None:
        if self._limit:
            self._limit.cancel()
        self._gate.open(self._closed)

    async def _confirm_alone(self) -> bool:
        """Returns whether the handler may start."""
        try:
            return bool(await self._extend("ALONE"))
        except redis.RedisError as error:
            return isinstance(error, redis.ResponseError)

    async def _admit_others_later(self) -> None:
        """Withdraws ALONE first, or another job's crash would be blamed on the suspect."""
        await asyncio.sleep(_gate.MAX_WAIT)
        while not self._item.lost:
            try:
                await self._extend("CONCURRENT")
            except UnavailableError:
                continue
            except redis.RedisError:
                pass  # a suspect that hangs must not stop the others even then
            break
        self._gate.open(self._closed)

    async def _extend(self, mode: str) -> Any:
        item = self._item
        command = "EXTEND", item._list, item.ticket, mode, item._ttl_ms
        return await self._sender.result(Request(command, idempotent=True))
