"""Locks with fencing tokens."""

import asyncio
import contextlib
import functools
import math
import secrets
import time
from collections.abc import Awaitable
from typing import Any, Self

import redis

from .._arguments import DURATION, FLAG, TEXT, require, require_counts, require_lease
from .._connection import NoReplyError
from .._leader import ATTEMPT_TIMEOUT, MIN_TIME_LEFT
from .._pressure import is_pressure, wait_out
from .._protocol import Args, Duration, fields, millis, seconds, split_name
from .._request import Request
from .._sender import Sender
from .._sessions import Session
from .._waiters import Waiter
from ..errors import FencedError, HeldError, LostError, UnavailableError
from ._held import DEFAULT_TTL, Releasable
from ._lease import Lease

_MIN_REPLY_TIMEOUT = 1.0  # however little of wait is left
_MIN_CONFIRM_TIMEOUT = 2.0  # the same, for confirming a late grant
_TRY_TIMEOUT = 3.0  # for wait=0; long enough for a failover
_MIN_WAIT = 1.0  # of one request; it leaves time to send the next, whatever the TTL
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
        require(TEXT, owner=owner)
        require(FLAG, shared=shared)
        require_counts(1, permits=permits)
        require_lease(lease, Lease)
        if lease and ttl is not None:
            raise ValueError("ttl and lease cannot both be given")
        if ttl is None:
            ttl = lease._ttl if lease else DEFAULT_TTL
        super().__init__(sender, f"the lock {name!r}", ttl, lease)
        self._role = self._what
        self.name = name
        self.owner = owner or secrets.token_hex(16)
        self._unique = unique or not owner  # no other holder has this owner
        self._lease = lease
        self._mode = (*(("SHARED",) if shared else ()), *(() if permits is None else ("PERMITS", permits)))
        self._fenced = False

    async def _lock(self, session: Session, *options: Any, routed: bool = False) -> int | None:
        # ONCE keeps a delayed copy of an acquisition from taking the lock again after its release.
        args = ("LOCK", self.name, self.owner, self._ttl_ms, *self._mode, *options)
        send = self._lease._attach if self._lease else self._sender.result
        route_key = self.name if routed else None
        token: int | None = await send(Request(args, idempotent=True, route_key=route_key, lent=session))
        return token

    async def _try(self, session: Session, routed: bool = False) -> bool:
        self.token = await self._lock(session, routed=routed) or 0
        return bool(self.token)

    async def _answer_by(self, deadline: float | None, min_timeout: float, answer: Awaitable[bool]) -> bool:
        try:
            async with asyncio.timeout(deadline and max(deadline - time.monotonic(), min_timeout)):
                return await answer
        except TimeoutError:
            raise UnavailableError(f"no node answered while waiting for {self._what}") from None

    async def _acquire(self, wait: Duration | None) -> Self:
        require(DURATION, wait=wait)
        if wait:
            millis("wait", wait)
        session = self._sender.sessions.take()
        try:
            acquired = await self._acquire_in(session, None if wait is None else seconds(wait))
        except (asyncio.CancelledError, UnavailableError, LostError):
            await self._withdraw(session)
            raise
        if not acquired and wait:
            await self._withdraw(session)
        else:
            self._sender.sessions.put(session)
        if not acquired:
            raise HeldError(f"{self._what} is held by another owner")
        return self

    async def _acquire_in(self, session: Session, wait: float | None) -> bool:
        sent = time.monotonic()
        deadline = None if wait is None else sent + (wait or _TRY_TIMEOUT)
        routed = not wait or wait >= MIN_TIME_LEFT
        min_timeout = _MIN_REPLY_TIMEOUT + (ATTEMPT_TIMEOUT if routed else 0)
        granted = await self._answer_by(deadline, min_timeout, self._try(session, routed))
        confirm = functools.partial(self._try, session)
        while True:
            if granted and await self._answer_by(deadline, _MIN_CONFIRM_TIMEOUT, self._accept(sent, confirm)):
                return True
            if wait == 0:
                return False
            sent = time.monotonic()
            try:
                async with asyncio.timeout(deadline and deadline - sent):
                    waiting = self._wait(session, deadline or math.inf)
                    granted = await (self._lease.run(waiting) if self._lease else waiting)
            except TimeoutError:
                return False

    async def _wait(self, session: Session, deadline: float) -> bool:
        """Returns False if the server ends the wait, as for CLIENT UNBLOCK, has no room for it or is silent."""

        async def poll() -> int | None:
            return await self._lock(session, routed=deadline - time.monotonic() >= MIN_TIME_LEFT)

        waiter = Waiter(poll, functools.partial(self._block_in_queue, session), self._newest_token)
        try:
            self.token = await self._sender.waiters.wait(self.name, waiter) or 0
        except redis.ResponseError as error:
            if not is_pressure(error):
                raise
            await wait_out(self._what, error)
            return False
        except UnavailableError as error:
            if not isinstance(error.__cause__, NoReplyError):
                raise
            return False
        return bool(self.token)

    async def _block_in_queue(self, session: Session) -> int | None:
        """Waits at the server, with requests that each last 1.5 TTLs. So a process that falls silent leaves the queue.

        They overlap by two thirds of a TTL, which keeps the owner's position through any stall that a holder survives.
        Each acknowledges the one before it, which then cannot be granted, so only the last reply counts.
        """
        wait = max(1.5 * self._ttl, _MIN_WAIT)
        requests: list[asyncio.Task[int | None]] = []  # the latest, and the one before it
        try:
            while True:
                requests.append(latest := asyncio.create_task(self._lock(session, "WAIT", millis("ttl", wait))))
                await asyncio.wait([latest], timeout=wait * 5 / 9)
                if len(requests) > 1 and not latest.done():
                    await asyncio.wait(requests, return_when=asyncio.FIRST_COMPLETED)
                    if not latest.done() and isinstance(outage := requests.pop(0).exception(), UnavailableError):
                        raise outage
                if latest.done():
                    return latest.result()
        finally:
            for request in requests:
                request.cancel()
                request.add_done_callback(lambda task: task.cancelled() or task.exception())

    async def _newest_token(self) -> int | None:
        try:
            info = await self._sender.call("LOCKINFO", self.name)
        except redis.ResponseError:
            return None
        holders = fields(info or []).get("holders", [])
        return max((int(fields(holder)["token"]) for holder in holders), default=0)

    async def _withdraw(self, session: Session) -> None:
        """Waits a while for _abandon, which continues if the caller is cancelled."""
        abandoning = self._sender.nodes.spawn(self._abandon(session))
        abandoning.add_done_callback(lambda _: self._sender.sessions.put(session))
        await asyncio.wait([abandoning], timeout=_WITHDRAW_TIMEOUT)

    async def _abandon(self, session: Session) -> None:
        """Releases a grant whose reply was not read, unless others may share its owner. If that fails, it expires.

        In the session of an acquisition, UNLOCK also acknowledges its requests, which then never run.
        """
        owner = self.owner if self._unique else secrets.token_hex(16)
        with contextlib.suppress(redis.RedisError):
            await self._sender.release("UNLOCK", self.name, owner, session=session, route_key=self.name)

    def _renewal(self) -> Args:
        by_token = "LOCK", self.name, self.owner, self._ttl_ms, "TOKEN", self.token
        return by_token if self._mode else (*by_token, "EXCLUSIVE")

    async def _give_back(self) -> bool:
        if self._refused:  # after a downgrade, the owner and token are those of the shared hold
            return False
        unlock = functools.partial(self._sender.release, "UNLOCK", self.name, self.owner, route_key=self.name)
        if self._unique:
            return await unlock()
        if self._lost:  # the owner may have acquired it again
            return False
        return await unlock("TOKEN", self.token)

    async def fence(self, *command: Any) -> Any:
        """Runs a write under the token. If another owner has had the lock since, it is lost and raises FencedError."""
        if self.lost and not self._fenced:
            raise self._lost_error()
        try:
            return self._sender.decode(await self._sender.call("FENCE", self.name, self.token, *split_name(command)))
        except FencedError as error:
            if str(error).startswith(f"FENCED token {self.token} "):
                self._fenced = True
                self._lose("a write under its token was fenced")
            raise
