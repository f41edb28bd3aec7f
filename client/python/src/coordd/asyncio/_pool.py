"""Pools of servers."""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import Any, TypeVar

import redis

from .._arguments import FLAG, SUBJECT, TEXTS, require
from .._log import log
from .._protocol import Duration, millis, text
from .._request import Request
from .._sender import Sender
from ..errors import NoMemberError
from ._call import Call
from ._health import Health
from ._held import Opening
from ._lease import Lease
from ._member import Member
from ._view import PoolView

T = TypeVar("T")


class Pool:
    """A set of live members, usually server addresses, with one rotation for all clients."""

    def __init__(self, sender: Sender, name: str) -> None:
        self._sender, self._name = sender, name

    def register(
        self,
        member: str,
        *,
        weight: float | None = None,
        ttl: Duration | None = None,
        lease: Lease | None = None,
        check: Callable[[], object] | None = None,
        check_interval: Duration = 2,
        check_failures: int = 2,
        check_passes: int = 1,
    ) -> Opening[Member]:
        """Adds a member. If this process dies, it is removed after ttl (by default 10) or with the lease.

        check is a health check. It fails if it raises, returns a false value other than None, or outlasts
        check_interval. After check_failures in a row the member is out of the pool and listed as failed, until
        check_passes in a row. The first result decides alone.
        """
        health = Health(check, check_interval, check_failures, check_passes)
        return Opening(Member(self._sender, self._name, member, weight, ttl, lease, health)._start())

    async def call(
        self,
        function: Callable[[str], Awaitable[T]],
        *,
        idempotent: bool = False,
        attempts: int = 3,
        down_for: Duration = 5,
    ) -> T:
        """Calls function with a member, and returns its result. function should send that member one request.

        After a network error the member is marked down for down_for seconds. Another is tried, up to attempts in all,
        if no connection was made or the request is idempotent. Otherwise the error is raised. It picks with fallback.
        """
        call = Call(self._sender, self._name, self.pick, idempotent, attempts, down_for)
        member = await call.next_member()
        while True:
            try:
                return await function(member)
            except Exception as error:
                if (other := await call.member_after(error)) is None:
                    raise
                member = other

    async def _pick(
        self, strategy: tuple[Any, ...], subject: str | None, exclude: Iterable[str], fallback: bool
    ) -> tuple[str, int]:
        """Returns a member and its ticket, which is 0 if it has none."""
        require(SUBJECT, subject=subject)
        require(TEXTS, exclude=exclude)
        require(FLAG, fallback=fallback)
        skipped = [exclude] if isinstance(exclude, str) else list(exclude)
        options = ("EXCLUDE", len(skipped), *skipped) if skipped else ()
        route_key = self._name if subject is None else None  # a pick for a subject only reads

        async def ask() -> tuple[str, int]:
            reply = await self._sender.result(Request(("PICK", self._name, *strategy, *options), route_key=route_key))
            if reply is None:
                raise NoMemberError(f"the pool {self._name!r} has no member to pick")
            return (text(reply[0]), reply[1]) if isinstance(reply, list) else (text(reply), 0)

        if not fallback:
            return await ask()
        last_seen = self._sender.fallbacks.of(self._name)
        picked = await last_seen.pick(ask, lambda late: self._done(late[1]), subject, skipped)
        return (picked, 0) if isinstance(picked, str) else picked

    async def pick(self, *, subject: str | None = None, exclude: Iterable[str] = (), fallback: bool = False) -> str:
        """Returns the next member by weighted round robin, or always the same one for a subject.

        With fallback, it chooses among the members last seen while the cluster does not answer within a second.
        """
        member, _ = await self._pick(() if subject is None else ("HASH", subject), subject, exclude, fallback)
        return member

    @contextlib.asynccontextmanager
    async def pick_least(
        self, *, ttl: Duration = 30, exclude: Iterable[str] = (), fallback: bool = False
    ) -> AsyncIterator[str]:
        """Yields the member with the least load. It counts as load until the block ends, or for at most ttl."""
        member, ticket = await self._take(ttl, exclude, fallback)
        try:
            yield member
        finally:
            await self._done(ticket, fallback)

    async def _take(self, ttl: Duration, exclude: Iterable[str], fallback: bool) -> tuple[str, int]:
        return await self._pick(("LEAST", "PX", millis("ttl", ttl)), None, exclude, fallback)

    async def _done(self, ticket: int, in_background: bool = False) -> None:
        if not ticket:
            return
        if in_background:  # so that an outage delays no caller
            self._sender.nodes.spawn(self._done(ticket))
            return
        request = Request(("PICKDONE", self._name, ticket), wrap=False, idempotent=True, route_key=self._name)
        try:
            await self._sender.result(request)
        except redis.RedisError as error:  # the caller's work is done, and the ticket expires
            log.warning("returning a ticket of %r failed: %s", self._name, error)

    def view(self) -> Opening[PoolView]:
        """Loads the pool and keeps the copy current."""
        return Opening(PoolView(self._sender, self._name)._open())
