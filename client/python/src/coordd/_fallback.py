"""Picks that continue while the cluster does not answer. Use it on the event loop."""

import asyncio
import contextlib
import dataclasses
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, TypeVar

import redis

from . import _rendezvous
from ._log import log
from ._nodes import Nodes
from ._pressure import is_pressure
from ._protocol import code_of, fields, text
from .errors import ClosedError, NoMemberError, UnavailableError, UnknownOutcomeError

T = TypeVar("T")

Call = Callable[[str, str], Awaitable[object]]
"""Runs a command on a key, and returns its undecoded reply."""

FALLBACK_AFTER = 1.0  # it outlasts most failovers
_PROBE_PAUSE = 0.25  # after a pick that has not ended an outage
_MIN_REFRESH = 0.5
_REFRESH_PER_MEMBER = 0.001
_IDLE_REFRESH_RATIO = 10  # an unused pool is read ten times less often than it has been unused
_REFUSAL_PAUSE = 60.0
_FORGET_AFTER = 24 * 3600.0  # without a pick


def _is_unavailable(error: BaseException) -> bool:
    return isinstance(error, UnavailableError | UnknownOutcomeError) or is_pressure(error)


@dataclasses.dataclass
class _Member:
    raw_name: bytes
    name_hash: int
    weight: float
    down_until: float
    credit: float  # of the smooth weighted round robin


async def _abandon(asking: "asyncio.Task[T]", discard: Callable[[T], Awaitable[object]]) -> None:
    """Awaits a pick that no caller waits for."""
    with contextlib.suppress(redis.RedisError):
        await discard(await asking)


class Fallback:
    """The members of one pool as they were last seen, and whether picks have to make do with them."""

    def __init__(self, nodes: Nodes, call: Call, name: str, forget: Callable[[], object]) -> None:
        """forget is called when the pool has been unused for so long that its members are no longer read."""
        self._nodes, self._call, self._name = nodes, call, name
        self._forget = forget
        self._members: list[_Member] = []  # without those that are out of rotation until further notice
        self._last_pick = time.monotonic()
        self._picked = asyncio.Event()
        self._outage = False
        self._refreshing = nodes.spawn(self._refresh())

    async def _refresh(self) -> None:
        while (idle := time.monotonic() - self._last_pick) < _FORGET_AFTER:
            pause = await self._read()
            await asyncio.sleep(pause)
            if idle / _IDLE_REFRESH_RATIO > pause:
                self._picked.clear()
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(idle / _IDLE_REFRESH_RATIO - pause):
                        await self._picked.wait()
        self._forget()

    async def _read(self) -> float:
        """Returns the pause before the next read."""
        try:
            info = fields(await self._call("PICKINFO", self._name))
        except redis.RedisError as error:
            if not _is_unavailable(error):
                self._members = []
            return _REFUSAL_PAUSE if code_of(error) == "NOPERM" else _MIN_REFRESH
        known = {member.raw_name: member for member in self._members}
        members = []
        for name in sorted(info):
            about = fields(info[name])
            weight, up_in = float(about["weight"]), about["up-in"]
            if text(about["state"]) != "drained" and up_in >= 0 and weight > 0:
                raw_name = name.encode(errors="surrogateescape")
                earlier = known.get(raw_name)
                name_hash = earlier.name_hash if earlier else _rendezvous.hash_name(raw_name)
                credit = earlier.credit if earlier else 0.0
                members.append(_Member(raw_name, name_hash, weight, time.monotonic() + up_in / 1000, credit))
        self._members = members
        return max(_MIN_REFRESH, len(info) * _REFRESH_PER_MEMBER)

    async def pick(
        self,
        ask: Callable[[], Coroutine[Any, Any, T]],
        discard: Callable[[T], Awaitable[object]],
        subject: str | None,
        exclude: list[str],
    ) -> T | str:
        """Returns the result of ask, or a member of its own choice. discard gets the results that come too late."""
        self._last_pick = time.monotonic()
        self._picked.set()
        if not self._members:
            return await ask()
        if self._outage:
            return self._choose(subject, exclude)
        # The request outlives a caller with a shorter deadline, or the outage would never be noticed.
        asking = self._nodes.spawn(ask())
        waiting = self._nodes.spawn(self._is_answered(asking, lambda: self._probe(ask, discard)))
        answered = False
        try:
            await asyncio.wait([waiting])
            self._nodes.bind()  # the client may have been closed
            answered = waiting.result()
        finally:
            if not answered:
                self._nodes.spawn(_abandon(asking, discard))
        return asking.result() if answered else self._choose(subject, exclude)

    async def _is_answered(self, asking: "asyncio.Task[Any]", probe: Callable[[], Coroutine[Any, Any, None]]) -> bool:
        """Waits for the cluster, and begins the outage if it does not answer in time."""
        await asyncio.wait([asking], timeout=FALLBACK_AFTER)
        error = asking.exception() if asking.done() else UnavailableError("no node answered within a second")
        if not error or not _is_unavailable(error):
            return True
        if not self._outage:
            self._outage = True
            message = "the pool %r is balanced over the members last seen until the cluster answers: %s"
            log.warning(message, self._name, error)
            self._nodes.spawn(probe())
        return False

    async def _probe(
        self, ask: Callable[[], Coroutine[Any, Any, T]], discard: Callable[[T], Awaitable[object]]
    ) -> None:
        """Repeats the pick that has begun the outage until it is answered. A read would not show that writes work."""
        while not self._refreshing.done():  # or the pool is forgotten
            asking = self._nodes.spawn(ask())
            await asyncio.wait([asking])
            error = asking.exception()
            if isinstance(error, ClosedError):
                return
            if not error or not _is_unavailable(error):
                self._outage = False
                log.warning("the fallback has ended: the cluster answers picks from the pool %r again", self._name)
                await _abandon(asking, discard)
                return
            await asyncio.sleep(_PROBE_PAUSE)

    def mark_down(self, name: str, duration: float) -> bool:
        """Keeps a member from being chosen for so many seconds. Returns whether there is an outage."""
        for member in self._members:
            if text(member.raw_name) == name:
                member.down_until = max(member.down_until, time.monotonic() + duration)
        return self._outage

    def _choose(self, subject: str | None, exclude: list[str]) -> str:
        """Takes a member that is down for a while only if there is no other."""
        now = time.monotonic()
        encode = self._nodes.connections.encoder.encode
        excluded = {bytes(encode(name)) for name in exclude}
        allowed = [member for member in self._members if member.raw_name not in excluded]
        members = [member for member in allowed if member.down_until <= now] or allowed
        if not members:
            raise NoMemberError(f"the cluster does not answer, and the pool {self._name!r} had no member to pick")
        if subject is not None:
            return text(_rendezvous.choose(members, bytes(encode(subject))).raw_name)
        for member in members:
            member.credit += member.weight
        best = max(members, key=lambda member: member.credit)
        best.credit -= sum(member.weight for member in members)
        return text(best.raw_name)


class Fallbacks:
    """One Fallback for each pool in use, shared by all Pool objects of a client."""

    def __init__(self, nodes: Nodes, call: Call) -> None:
        self._nodes, self._call = nodes, call
        self._by_pool: dict[str, Fallback] = {}

    def of(self, name: str) -> Fallback:
        self._nodes.bind()
        if name not in self._by_pool:
            self._by_pool[name] = Fallback(self._nodes, self._call, name, lambda: self._by_pool.pop(name))
        return self._by_pool[name]
