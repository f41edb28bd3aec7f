"""Leader election."""

import contextlib
import secrets
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator
from typing import NamedTuple, TypeVar

import redis

from .._arguments import TEXT, require
from .._names import process_name
from .._pressure import is_pressure, wait_out
from .._protocol import Duration, fields, millis, text
from .._sender import Sender
from ..errors import FencedError, LostError, UnavailableError, UnknownOutcomeError
from ._held import Opening
from ._lock import Lock
from ._watch import watch

T = TypeVar("T")


class Leader(NamedTuple):
    candidate: str
    token: int


def _leader(owner: bytes, token: bytes | int) -> Leader:
    return Leader(text(owner).rsplit("/", 1)[0], int(token))


@contextlib.contextmanager
def outage_ends_term() -> Iterator[None]:
    try:
        yield
    except (UnavailableError, UnknownOutcomeError) as error:
        raise LostError(f"the term ended in an outage: {error}") from error


class Election:
    """A candidate. At most one of those that use the same name leads at a time."""

    def __init__(self, sender: Sender, name: str, candidate: str | None, ttl: Duration) -> None:
        require(TEXT, candidate=candidate)
        millis("ttl", ttl)
        self._sender, self._name, self._ttl = sender, name, ttl
        self._candidate = candidate or process_name()

    def campaign(self) -> Opening[Lock]:
        """Waits until elected, also through outages. The term is a lock: release it to resign."""
        return Opening(self._campaign())

    async def _campaign(self) -> Lock:
        while True:
            try:
                # Each term has its own owner, so that a restarted process does not share its predecessor's token.
                owner = f"{self._candidate}/{secrets.token_hex(16)}"
                term = Lock(self._sender, self._name, self._ttl, owner, unique=True)
                term._role = f"the leadership of {self._name!r}"
                return await term._acquire(None)
            except redis.RedisError as error:
                if not isinstance(error, UnavailableError) and not is_pressure(error):
                    raise
                await wait_out(f"the election {self._name!r}", error)

    async def run(self, lead: Callable[[Lock], Awaitable[T]]) -> T:
        """Calls lead once elected, and returns its result. If the term is lost, cancels lead and campaigns again.

        It also campaigns again if lead fails because of an outage.
        """
        while True:
            with contextlib.suppress(LostError, FencedError):
                async with self.campaign() as term:
                    with outage_ends_term():
                        return await term.run(lead(term))

    async def leader(self) -> Leader | None:
        """Returns the current leader."""
        info = fields(await self._sender.call("LOCKINFO", self._name) or [])
        return _leader(info["owner"], info["token"]) if "owner" in info else None

    async def leaders(self) -> AsyncGenerator[Leader, None]:
        """Yields the current leader, if there is one, and then each new one."""
        last = None
        async for update in watch(self._sender, "KEY", self._name, None, lambda raw: raw):
            for event in update.events:
                if event.kind == "set" and event.type == "lock" and _leader(event.member, event.value) != last:
                    last = _leader(event.member, event.value)
                    yield last
