"""Locks with fencing tokens."""

import asyncio
import contextlib
import secrets
import time
from typing import Any, Self

import redis

from .._protocol import Duration, millis, seconds, split_name
from .._request import Request
from .._sender import Sender
from ..errors import HeldError, UnavailableError
from ._held import DEFAULT_TTL, Releasable
from ._lease import Lease

_MIN_REPLY_TIMEOUT = 1.0  # however little of wait is left
_TRY_TIMEOUT = 3.0  # for wait=0; long enough for a failover


class Lock(Releasable):
    """An acquired lock that renews itself until it is released or lost."""

    token: int
    """The fencing token, which exceeds those of all earlier holders."""

    def __init__(
        self,
        sender: Sender,
        name: str,
        ttl: Duration | None,
        owner: str | None = None,
        shared: bool = False,
        permits: int | None = None,
        lease: Lease | None = None,
        unique: bool = False,
    ) -> None:
        if lease and ttl is not None:
            raise ValueError("ttl and lease cannot both be given")
        if ttl is None:
            ttl = lease._ttl if lease else DEFAULT_TTL
        super().__init__(sender, f"the lock {name!r}", ttl, lease)
        self.name = name
        self.owner = owner or secrets.token_hex(16)
        self._unique = unique or not owner  # no other holder has this owner
        self._lease = lease
        self._mode = (*(("SHARED",) if shared else ()), *(() if permits is None else ("PERMITS", permits)))

    async def _lock(self, *options: Any, renewal: bool = False) -> int | None:
        # ONCE keeps a delayed copy of an acquisition from taking the lock again after its release.
        args = ("LOCK", self.name, self.owner, self._ttl_ms, *self._mode, *options)
        request = Request(args, wrap=not renewal, idempotent=True)
        send = self._lease._attach if self._lease else self._sender.result
        token: int | None = await send(request, renewal)
        return token

    async def _lock_by(self, deadline: float | None, renewal: bool = False) -> int | None:
        try:
            async with asyncio.timeout(deadline and max(deadline - time.monotonic(), _MIN_REPLY_TIMEOUT)):
                return await self._lock(renewal=renewal)
        except TimeoutError:
            raise UnavailableError(f"no node answered while waiting for {self._what}") from None

    async def _acquire(self, wait: Duration | None) -> Self:
        if wait:
            millis("wait", wait)
        wait = None if wait is None else seconds(wait)
        sent = time.monotonic()
        deadline = None if wait is None else sent + (wait or _TRY_TIMEOUT)
        try:
            token = await self._lock_by(deadline)
            if token is None and wait != 0:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(deadline and deadline - time.monotonic()):
                        token = await (self._lease.run(self._wait()) if self._lease else self._wait())
            if token is not None and time.monotonic() - sent > self._ttl / 3:  # part of the TTL may be over
                sent = time.monotonic()
                token = await self._lock_by(deadline, renewal=True)
                if token is None and wait is None:
                    return await self._acquire(wait)
        except (asyncio.CancelledError, UnavailableError):
            self._sender.nodes.spawn(self._abandon())
            raise
        if token is None:
            if wait != 0:
                self._sender.nodes.spawn(self._abandon())
            raise HeldError(f"{self._what} is held by another owner")
        self.token = token
        self._start(sent)
        return self

    async def _wait(self) -> int:
        while (token := await self._lock("WAIT", 0)) is None:
            pass  # CLIENT UNBLOCK
        return token

    async def _abandon(self) -> None:
        """Releases a grant whose reply was not read. If that fails, the grant expires."""
        if self._unique:
            with contextlib.suppress(redis.RedisError):
                await self._give_back()

    async def _renew(self) -> bool:
        token = await self._lock(renewal=True)
        if token not in (None, self.token):  # it was free, so another owner may have held it
            self._sender.nodes.spawn(self._abandon())
        return token == self.token

    async def _give_back(self) -> bool:
        if self._lost and not self._unique:  # the owner may have acquired it again
            return False
        return await self._sender.release("UNLOCK", self.name, self.owner)

    async def fence(self, *command: Any) -> Any:
        """Runs a write under the token. Raises FencedError if another owner has acquired the lock since."""
        if self.lost:
            raise self._lost_error()
        return self._sender.decode(await self._sender.call("FENCE", self.name, self.token, *split_name(command)))
