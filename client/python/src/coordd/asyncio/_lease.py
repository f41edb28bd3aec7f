"""Leases."""

import time
from typing import Any, Self

from .._protocol import Duration, split_name, text
from .._request import Request
from .._sender import Sender
from ..errors import NoLeaseError
from ._held import Releasable


class Lease(Releasable):
    """A lease that renews itself. Everything attached to it is removed when it is released or lost."""

    id: str

    def __init__(self, sender: Sender, ttl: Duration) -> None:
        super().__init__(sender, "the lease", ttl)

    async def _grant(self, name: str | None) -> Self:
        sent = time.monotonic()
        args = ("LEASE", "GRANT", self._ttl_ms, *(("NAME", name) if name else ()))
        self.id = text(await self._sender.result(Request(args, wrap=False, idempotent=True)))  # a duplicate expires
        if time.monotonic() - sent > self._ttl / 3:  # a failover has used up part of the TTL
            sent = time.monotonic()
            await self._renew()
        self._start(sent)
        return self

    def _renewal(self) -> tuple[Any, ...]:
        return "LEASE", "RENEW", self.id

    async def _give_back(self) -> bool:
        return await self._sender.release("LEASE", "REVOKE", self.id)

    async def _attach(self, request: Request, reserved: bool = False) -> Any:
        self._check()
        request.args = ("LEASE", "DO", self.id, *request.args)
        try:
            return await self._sender.result(request, reserved)
        except NoLeaseError:
            self._lose()
            raise

    async def do(self, *command: Any) -> Any:
        """Runs SET, SADD, ZADD, HSET or the like, and attaches its result to the lease."""
        return self._sender.decode(await self._attach(Request(split_name(command))))
