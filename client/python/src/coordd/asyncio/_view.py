"""Live copies of pools."""

import asyncio
import contextlib
import math
import time
from collections.abc import Callable
from typing import NamedTuple, Self

import redis

from .._arguments import DURATION, require
from .._pressure import is_pressure
from .._protocol import Duration, code_of, fields, seconds, text
from .._sender import Sender
from ..errors import ClosedError, UnavailableError
from ._watch import Update, watch

_REFUSAL_PAUSE = 60.0  # after NOPERM, which fills the ACL log


class _Marking(NamedTuple):
    """What CHANGES does not report of a member."""

    state: str
    is_down: bool  # a drain hides that in state


class PoolView:
    """A local copy of a pool. It always shows a state that the pool has had, including members marked down."""

    def __init__(self, sender: Sender, name: str) -> None:
        self._sender, self._name = sender, name
        self._members: dict[str, float] = {}  # replaced, never changed, so that any thread can read it
        self._weights: dict[str, float] = {}  # as stored
        self._states: dict[str, str] = {}  # replaced like _members
        self._health: dict[str, str] = {}  # replaced like _members
        self._marked: dict[str, _Marking] = {}
        self._refused_at = -math.inf  # when the cluster last refused to list those
        self._error: redis.RedisError | None = None
        self._wrong_type: redis.RedisError | None = None
        self._changed = asyncio.Event()  # set and replaced at each change

    @property
    def members(self) -> dict[str, float]:
        """The members and their weights, which are 1 in a set. A drained member has weight 0."""
        return dict(self._members)

    @property
    def states(self) -> dict[str, str]:
        """Each member's state as in PICKINFO: "up", "down" or "drained". A mark of PICKMARK shows within about 5 s."""
        return dict(self._states)

    @property
    def health(self) -> dict[str, str]:
        """Each member's health, "up" or "down". Unlike in states, a drain does not hide a mark."""
        return dict(self._health)

    @property
    def error(self) -> redis.RedisError | None:
        """Why members is out of date: no node can serve, the key is not a pool, or the view has stopped."""
        return self._error or self._wrong_type or self._sender.nodes.outage

    async def _open(self) -> Self:
        self._follower = self._sender.nodes.spawn(self._follow())
        self._follower.add_done_callback(lambda _: self._fail(self._error or ClosedError("the view is closed")))
        try:
            await self._changed.wait()
            if error := self._error or self._wrong_type:
                raise error
        except BaseException:
            self._follower.cancel()
            raise
        return self

    async def _follow(self) -> None:
        try:
            async for update in watch(self._sender, "KEY", self._name, None, lambda raw: raw, self._fail):
                self._apply(update, await self._read_marks())
        except redis.RedisError as error:
            self._error = error

    async def _read_marks(self) -> dict[str, _Marking]:
        """Follows each update, so that a drained member never appears with its weight."""
        if time.monotonic() < self._refused_at + _REFUSAL_PAUSE:
            return {}
        try:
            info = await self._sender.call("PICKINFO", self._name, "MARKED")
        except redis.RedisError as error:
            if isinstance(error, UnavailableError) or is_pressure(error):
                return self._marked
            if code_of(error) == "NOPERM":
                self._refused_at = time.monotonic()
            return {}
        members = {member: fields(about) for member, about in fields(info).items()}
        return {member: _Marking(text(about["state"]), about["up-in"] != 0) for member, about in members.items()}

    def _fail(self, error: redis.RedisError) -> None:
        self._error = error
        self._notify()

    def _notify(self) -> None:
        self._changed.set()
        self._changed = asyncio.Event()

    def _apply(self, update: Update, marked: dict[str, _Marking]) -> None:
        self._error = None
        if not update.reset and not update.events and marked == self._marked:
            return
        members, wrong_type = ({}, None) if update.reset else (dict(self._weights), self._wrong_type)
        for event in update.events:
            if event.kind not in ("del", "expire"):
                if event.type in ("set", "zset"):
                    members[text(event.member)] = float(event.value or 1)
                else:
                    wrong_type = redis.ResponseError(f"WRONGTYPE the pool {self._name!r} is a {event.type}")
            elif event.member is None:
                members, wrong_type = {}, None
            else:
                members.pop(text(event.member), None)
        self._weights, self._marked, self._wrong_type = members, marked, wrong_type
        states = {m: marking.state for m, marking in marked.items()}
        self._health = {m: "down" if m in marked and marked[m].is_down else "up" for m in members}
        self._members = {m: 0.0 if states.get(m) == "drained" else weight for m, weight in members.items()}
        self._states = {m: states.get(m, "up" if weight > 0 else "drained") for m, weight in members.items()}
        self._notify()

    async def wait_for(self, ready: Callable[[dict[str, float]], object], timeout: Duration | None = None) -> bool:
        """Waits until ready(members) is true. Returns False after timeout, and raises error if the view stops."""
        require(DURATION, timeout=timeout)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if timeout is None else seconds(timeout)):
                while not ready(self.members):
                    if self._follower.done() and self._error:
                        raise self._error
                    await self._changed.wait()
                return True
        return False

    async def close(self) -> None:
        """Stops following the pool. members keeps the last state."""
        self._follower.cancel()
        await asyncio.wait([self._follower])

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self.close()
