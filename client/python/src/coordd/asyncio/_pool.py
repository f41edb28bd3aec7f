"""Pools of servers."""

import contextlib
from collections.abc import AsyncIterator, Iterable
from typing import Any

import redis

from .._log import log
from .._protocol import Duration, millis, text
from .._request import Request
from .._sender import Sender
from ..errors import NoMemberError
from ._held import Opening
from ._lease import Lease
from ._member import Member
from ._view import PoolView


class Pool:
    """A set of live members, usually server addresses, with one rotation for all clients."""

    def __init__(self, sender: Sender, name: str) -> None:
        self._sender, self._name = sender, name

    def register(
        self, member: str, *, weight: float | None = None, ttl: Duration | None = None, lease: Lease | None = None
    ) -> Opening[Member]:
        """Adds a member. If this process dies, it is removed after ttl (by default 10) or with the lease."""
        return Opening(Member(self._sender, self._name, member, weight, ttl, lease)._join())

    async def _pick(
        self, strategy: tuple[Any, ...], subject: str | None, exclude: Iterable[str], fallback: bool
    ) -> tuple[str, int]:
        """Returns a member and its ticket, which is 0 if it has none."""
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
