"""One call of a pool, by the rules of the Go client's Transport."""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from typing import Any

import redis

from .._arguments import FLAG, require, require_counts
from .._fallback import FALLBACK_AFTER
from .._faults import Fault, fault_of
from .._log import log
from .._protocol import Duration, fields, millis, text
from .._sender import Sender


class Call:
    """Decides after each failure whether to try another member. Create it on the caller's thread."""

    def __init__(
        self,
        sender: Sender,
        pool: str,
        pick: Callable[..., Awaitable[str]],
        idempotent: bool,
        attempts: int,
        down_for: Duration,
    ) -> None:
        require(FLAG, idempotent=idempotent)
        require_counts(1, attempts=attempts)
        self._sender, self._pool, self._pick = sender, pool, pick
        self._idempotent, self._attempts, self._down_ms = idempotent, attempts, millis("down_for", down_for)
        self._tried: list[str] = []
        self._handled = sys.exception()  # Python makes it the context of the errors to come

    async def next_member(self) -> str:
        self._tried.append(await self._pick(exclude=self._tried, fallback=True))
        return self._tried[-1]

    async def member_after(self, error: Exception) -> str | None:
        """Returns the member to try next, or None if the caller gets the error."""
        member = self._tried[-1]
        if not (fault := fault_of(member, error, self._handled)):
            return None
        if not self._sender.fallbacks.of(self._pool).mark_down(member, self._down_ms / 1000):
            await asyncio.wait([self._sender.nodes.spawn(self._mark_down(member, fault))], timeout=FALLBACK_AFTER)
        if len(self._tried) >= self._attempts or (fault.received and not self._idempotent):
            return None
        try:
            return await self.next_member()
        except redis.RedisError:
            return None

    async def _mark_down(self, member: str, fault: Fault) -> None:
        """Leaves an existing mark alone, which may be an operator's that must not expire."""
        mark = "PICKMARK", self._pool, member
        try:
            members = await self._members()
            if text(members.get(member, {}).get("state")) != "up" or not _leaves_enough(members, 1, fault):
                return
            await self._sender.call(*mark, "DOWN", "PX", self._down_ms, "REASON", fault.reason)
            members = await self._members()  # other clients may have marked the rest meanwhile
            if members.get(member, {}).get("up-in", 0) > 0 and not _leaves_enough(members, 0, fault):
                await self._sender.call(*mark, "UP")
        except redis.RedisError as error:
            log.warning("marking down %r in the pool %r failed: %s", member, self._pool, error)

    async def _members(self) -> dict[str, dict[str, Any]]:
        return {name: fields(about) for name, about in fields(await self._sender.call("PICKINFO", self._pool)).items()}


def _leaves_enough(members: dict[str, dict[str, Any]], marks: int, fault: Fault) -> bool:
    """Half stay if the request itself may be faulty. Otherwise one does, since this client's network may be."""
    up = sum(text(about["state"]) == "up" for about in members.values())
    marked = sum(about["up-in"] > 0 for about in members.values())
    return up > marks and (not fault.received or 2 * (up - marks) >= up + marked)
