"""Leases."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Any, Self

from .._arguments import TEXT, require
from .._names import process_name
from .._protocol import Args, Duration, split_name, text
from .._request import Request
from .._sender import Sender
from ..errors import NoLeaseError
from ._failure import failure_of
from ._held import GONE, Releasable


class Lease(Releasable):
    """A lease that renews itself. Everything attached to it is removed when it is released or lost."""

    id: str

    def __init__(self, sender: Sender, ttl: Duration) -> None:
        super().__init__(sender, "the lease", ttl)
        self._on_failure: set[Callable[[str], Awaitable[None]]] = set()  # the fail of each member under it

    async def _grant(self, name: str | None) -> Self:
        require(TEXT, name=name)
        name = name or process_name()
        self._role = f"the lease {name!r}"

        async def grant() -> None:
            args = ("LEASE", "GRANT", self._ttl_ms, "NAME", name)
            self.id = text(await self._sender.result(Request(args, wrap=False, idempotent=True)))  # a duplicate expires

        async def confirm() -> bool:
            if not await self._renew(early=False):
                await grant()
            return True

        sent = time.monotonic()
        await grant()
        await self._accept(sent, confirm)
        return self

    def _renewal(self) -> Args:
        return "LEASE", "RENEW", self.id

    async def _give_back(self) -> bool:
        return await self._sender.release("LEASE", "REVOKE", self.id)

    async def _attach(self, request: Request) -> Any:
        self._check()
        request.args = ("LEASE", "DO", self.id, *request.args)
        try:
            return await self._sender.result(request)
        except NoLeaseError:
            self._lose(GONE)
            raise

    async def do(self, *command: Any) -> Any:
        """Runs SET, SADD, ZADD, HSET or the like, and attaches its result to the lease."""
        return self._sender.decode(await self._attach(Request(split_name(command))))

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        try:
            if self._on_failure and (reason := failure_of(error)):
                await asyncio.gather(*[fail(reason) for fail in self._on_failure])
        finally:
            await super().__aexit__(kind, error, traceback)
