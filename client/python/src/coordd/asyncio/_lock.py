"""Locks with fencing tokens."""

import asyncio
import contextlib
import functools
import secrets
import time
from typing import Any, Self

import redis

from .._protocol import Duration, millis, seconds, split_name
from .._request import Request
from .._sender import Sender
from .._sessions import Session
from ..errors import FencedError, HeldError, LostError, UnavailableError
from ._held import DEFAULT_TTL, Releasable
from ._lease import Lease

_MIN_REPLY_TIMEOUT = 1.0  # however little of wait is left
_TRY_TIMEOUT = 3.0  # for wait=0; long enough for a failover
_WITHDRAW_TIMEOUT = 2.0  # how long an acquisition that has failed waits for its withdrawal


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
        self._fenced = False

    async def _lock(self, session: Session | None, *options: Any) -> int | None:
        """Without a session it is the renewal for an older cluster."""
        # ONCE keeps a delayed copy of an acquisition from taking the lock again after its release.
        args = ("LOCK", self.name, self.owner, self._ttl_ms, *self._mode, *options)
        request = Request(args, wrap=bool(session), idempotent=True, lent=session)
        send = self._lease._attach if self._lease else self._sender.result
        token: int | None = await send(request, not session)
        return token

    async def _lock_by(self, session: Session, deadline: float | None) -> int | None:
        try:
            async with asyncio.timeout(deadline and max(deadline - time.monotonic(), _MIN_REPLY_TIMEOUT)):
                return await self._lock(session)
        except TimeoutError:
            raise UnavailableError(f"no node answered while waiting for {self._what}") from None

    async def _acquire(self, wait: Duration | None) -> Self:
        if wait:
            millis("wait", wait)
        wait = None if wait is None else seconds(wait)
        sent, session = time.monotonic(), self._sender.sessions.take()
        deadline = None if wait is None else sent + (wait or _TRY_TIMEOUT)
        try:
            token = await self._lock_by(session, deadline)
            if token is None and wait != 0:
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(deadline and deadline - time.monotonic()):
                        token = await (self._lease.run(self._wait(session)) if self._lease else self._wait(session))
            if token is not None and time.monotonic() - sent > self._ttl / 3:  # part of the TTL may be over
                sent = time.monotonic()
                token = await self._lock_by(session, deadline)
        except (asyncio.CancelledError, UnavailableError, LostError):
            await self._withdraw(session)
            raise
        if token is None and wait:
            await self._withdraw(session)
        else:
            self._sender.sessions.put(session)
        if token is None and wait is None:
            return await self._acquire(wait)
        if token is None:
            raise HeldError(f"{self._what} is held by another owner")
        self.token = token
        self._start(sent)
        return self

    async def _wait(self, session: Session) -> int:
        poll = functools.partial(self._lock, session)
        while (token := await self._sender.waiters.wait(self.name, poll, functools.partial(poll, "WAIT", 0))) is None:
            pass  # CLIENT UNBLOCK
        return token

    async def _withdraw(self, session: Session) -> None:
        """Waits a while for _abandon, which continues if the caller is cancelled."""
        abandoning = self._sender.nodes.spawn(self._abandon(session))
        abandoning.add_done_callback(lambda _: self._sender.sessions.put(session))
        await asyncio.wait([abandoning], timeout=_WITHDRAW_TIMEOUT)

    async def _abandon(self, session: Session | None = None) -> None:
        """Releases a grant whose reply was not read, unless others may share its owner. If that fails, it expires.

        In the session of an acquisition, UNLOCK also acknowledges its requests, which then never run.
        """
        owner = self.owner if self._unique else secrets.token_hex(16)
        with contextlib.suppress(redis.RedisError):
            await self._sender.release("UNLOCK", self.name, owner, session=session)

    def _renewal(self) -> tuple[Any, ...]:
        return "LOCK", self.name, self.owner, self._ttl_ms, "TOKEN", self.token

    async def _renew(self) -> bool:
        token = await self._lock(None)
        if token not in (None, self.token):  # it was free, so another owner may have held it
            self._sender.nodes.spawn(self._abandon())
        return token == self.token

    async def _give_back(self) -> bool:
        unlock = functools.partial(self._sender.release, "UNLOCK", self.name, self.owner)
        if self._unique:
            return await unlock()
        # The owner may acquire it again.
        return not self._lost and await self._either(lambda: unlock("TOKEN", self.token), unlock)

    async def fence(self, *command: Any) -> Any:
        """Runs a write under the token. If another owner has had the lock since, it is lost and raises FencedError."""
        if self.lost and not self._fenced:
            raise self._lost_error()
        try:
            return self._sender.decode(await self._sender.call("FENCE", self.name, self.token, *split_name(command)))
        except FencedError as error:
            if str(error).startswith(f"FENCED token {self.token} "):
                self._fenced = True
                self._lose()
            raise
