"""What locks, leases and reserved items share: renewal, and knowing of a loss in time."""

import asyncio
import contextlib
import inspect
import time
import weakref
from collections.abc import Awaitable, Callable, Coroutine, Generator
from typing import Any, Generic, Protocol, Self, TypeVar

import redis

from .._arguments import DURATION, require
from .._log import log
from .._protocol import GRACE, Args, Duration, millis, seconds
from .._sender import Sender
from ..errors import LostError, UnavailableError

T = TypeVar("T")

DEFAULT_TTL = 10.0
GONE = "the server no longer has it: it expired, or another client removed it"
_PROMPT_REPLY = 0.1  # asking again would not help a TTL that is too short for this


async def clean_up(release: Callable[[], Awaitable[None]], error: BaseException | None) -> None:
    """Ends a with block. Its exception takes precedence, and does not wait for an outage to end."""
    if error is None:
        await release()
        return
    with contextlib.suppress(redis.RedisError, TimeoutError):
        async with asyncio.timeout(GRACE):
            await release()


class End(asyncio.Event):
    """Set when a Held is released or lost. Waiting for it does not keep the Held referenced."""

    lost = False

    def __init__(self) -> None:
        super().__init__()
        self.callbacks: set[asyncio.Task[None]] = set()  # the event loop has only weak references to tasks


class _Keeper:
    """Renews a Held for as long as the application can still release it, and ends it when the client closes.

    Its task starts only with the first renewal, which most holds do not live to see.
    """

    def __init__(self, held: "Held", due: float) -> None:
        self._ref = weakref.ref(held)
        self._nodes, self._what, self._ended = held._sender.nodes, held._what, held._ended
        self._pending: asyncio.TimerHandle | asyncio.Task[None]
        self._pending = asyncio.get_running_loop().call_later(due - time.monotonic(), self._begin)
        self._nodes.on_close.add(self._lose)

    def cancel(self) -> None:
        self._pending.cancel()
        self._nodes.on_close.discard(self._lose)

    def _begin(self) -> None:
        self._pending = self._nodes.spawn(self._keep())
        self._pending.add_done_callback(lambda _: self._lose())

    async def _keep(self) -> None:
        while True:
            held = self._ref()
            if held is None or (held._block and held._block() is None):
                log.warning("%s was abandoned without a release, and will expire", self._what)
                return
            due = await held._renew_in_time()
            del held
            if due is None:
                return
            await asyncio.sleep(due - time.monotonic())

    def _lose(self) -> None:
        self.cancel()
        if held := self._ref():
            held._end(lost=True)
        elif not self._ended.is_set():
            self._ended.lost = True
            self._ended.set()


class Held:
    """Something that the server grants for a TTL, and that is renewed every third of it."""

    def __init__(self, sender: Sender, what: str, ttl: Duration, parent: "Held | None" = None) -> None:
        self._sender = sender
        self._what = what  # for messages
        self._role: str | None = None  # for the log of its loss, if that is wanted
        self._cause = ""  # of a loss that a reply has shown
        self._failure = ""  # of the last renewal
        self._ttl, self._ttl_ms = seconds(ttl), millis("ttl", ttl)
        self._parent = parent  # ends this too when it ends
        self._children: set[Held] = set()
        self._deadline = 0.0
        self._lost = False
        self._ended = End()
        self._block: weakref.ref[Any] | None = None  # dies when the with statement is left
        self._keeper: _Keeper | None = None
        self._scopes: set[asyncio.Timeout] = set()  # of the calls of run, which a loss interrupts
        self._attempts: set[asyncio.Task[bool]] = set()  # the unanswered renewals
        self._refused = False  # the server has answered a renewal with its loss

    def _renewal(self) -> Args:
        raise NotImplementedError

    async def _renew(self, early: bool = True) -> bool:
        """Returns whether it is still held."""
        return bool(await self._sender.renewer.renew(self._renewal(), early))

    async def _accept(self, sent: float, confirm: Callable[[], Awaitable[bool]]) -> bool:
        """Starts renewing what a request that was sent at that time has granted. Returns False if it has expired.

        After a late reply too little of the TTL is certain, so it calls confirm until that answers in time.
        """
        in_time = self._ttl / 3
        give_up_at = time.monotonic() + self._sender.nodes.config.timeout
        while time.monotonic() - sent > in_time:
            sent = time.monotonic()
            if sent > give_up_at:
                raise UnavailableError(f"no node confirmed {self._what} within its TTL")
            if not await confirm():
                return False
            in_time = max(2 / 3 * self._ttl, _PROMPT_REPLY)  # slow commands may delay every reply
        self._start(sent)
        return True

    def _lose(self, cause: str) -> None:
        """Follows a reply that shows the loss. Any thread may call it."""
        self._cause = cause
        self._lost |= not self._ended.is_set()
        self._sender.nodes.soon(lambda: self._end(lost=True))

    def _start(self, sent: float) -> None:
        self._deadline = sent + 0.9 * self._ttl
        self._keeper = _Keeper(self, sent + self._ttl / 3)
        if self._parent:
            self._parent._children.add(self)
            if self._parent._ended.is_set():
                self._end(lost=True)

    async def _renew_in_time(self) -> float | None:
        """Returns when to renew next, or None if it is lost. An unanswered renewal continues beside the next."""
        if self.lost:
            return None
        sent = time.monotonic()
        due = sent + self._ttl / 3
        attempt = self._begin_attempt(sent)
        await asyncio.wait([attempt], timeout=min(due, self._deadline) - sent)
        if attempt.done() and not attempt.result():
            due = time.monotonic() + self._ttl / 12
        return min(due, self._deadline)

    def _begin_attempt(self, sent: float) -> "asyncio.Task[bool]":
        attempt = self._sender.nodes.spawn(self._attempt(sent))
        self._attempts.add(attempt)
        attempt.add_done_callback(self._attempts.discard)
        return attempt

    async def _attempt(self, sent: float) -> bool:
        """Renews once, and returns whether that succeeded."""
        try:
            if not await self._renew():
                self._refused, self._cause = True, GONE
        except redis.RedisError as error:
            self._failure = str(error)
            log.warning("renewing %s failed: %s", self._what, self._failure)
            return False
        self._failure = ""
        if self._refused or self.lost:
            self._end(lost=True)
            return False
        self._deadline = max(self._deadline, sent + 0.9 * self._ttl)
        return True

    def _end(self, lost: bool) -> None:
        """Stops renewing. The first call counts."""
        if self._ended.is_set():
            return
        self._lost = self._ended.lost = self.lost or lost
        self._ended.set()
        if self._lost and self._role and not self._sender.nodes.closed and (cause := self._cause_of_loss()):
            log.warning("lost %s: %s", self._role, cause)
        if self._lost:
            for scope in self._scopes:
                scope.reschedule(0)
        if self._keeper:
            self._keeper.cancel()
        for task in self._attempts:
            task.cancel()
        if self._parent:
            self._parent._children.discard(self)
        for child in list(self._children):
            child._end(lost=True)

    def _cause_of_loss(self) -> str:
        """Returns "" if it has only been abandoned."""
        if self._cause:
            return self._cause
        if self._parent and self._parent._over:
            return "its lease has ended"
        if time.monotonic() < self._deadline:
            return ""
        failure = self._failure or self._sender.nodes.outage or "no node answered, or this process was paused"
        return f"no renewal was confirmed within its TTL of {self._ttl:g} s: {failure}"

    @property
    def lost(self) -> bool:
        """Whether it was lost, or 90% of the TTL has passed since the last confirmed renewal was sent."""
        # It reads the clock, because a process that was suspended resumes before its timers fire.
        if not self._ended.is_set() and (time.monotonic() >= self._deadline or (self._parent and self._parent.lost)):
            self._lost = True
        return self._lost

    def _lost_error(self) -> LostError:
        return LostError(f"{self._what} was {'lost' if self.lost else 'released'}")

    @property
    def _over(self) -> bool:
        return self.lost or self._ended.is_set()

    def _check(self) -> None:
        if self._over:
            raise self._lost_error()

    async def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Waits until it is lost or released, or for timeout seconds. Returns lost."""
        require(DURATION, timeout=timeout)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if timeout is None else seconds(timeout)):
                await self._ended.wait()
        return self.lost

    def on_lost(self, callback: Callable[[], object]) -> None:
        """Calls callback once if this is lost before its release, and awaits the result if it can be awaited."""
        ended, what = self._ended, self._what

        async def notify() -> None:
            await ended.wait()
            try:
                if ended.lost and inspect.isawaitable(result := callback()):
                    await result
            except Exception:
                log.exception("the on_lost callback of %s failed", what)

        ended.callbacks.add(asyncio.create_task(notify()))

    async def run(self, work: Awaitable[T]) -> T:
        """Awaits work. If this is lost meanwhile, it cancels work and raises LostError."""
        scope = asyncio.timeout_at(0 if self._ended.is_set() and self._lost else None)
        try:
            async with scope:
                self._scopes.add(scope)
                try:
                    return await work
                finally:
                    self._scopes.remove(scope)
        except TimeoutError:
            if scope.expired():
                raise self._lost_error() from None
            raise


class Releasable(Held):
    """A Held that the caller gives back, usually by leaving a with block."""

    _releasing: "asyncio.Task[bool] | None" = None

    async def _give_back(self) -> bool:
        """Returns whether the server still had it."""
        raise NotImplementedError

    async def release(self) -> None:
        """Gives it back. Raises LostError if it was lost before, so that work may have overlapped another holder's."""
        if self._releasing is None:
            self._end(lost=False)
            self._releasing = self._sender.nodes.spawn(self._give_back())
            self._releasing.add_done_callback(lambda task: task.cancelled() or task.exception())
        if not self._lost:  # otherwise no node may be in reach, and the caller need not wait for one
            await asyncio.wait([self._releasing])  # it continues if the caller is cancelled
            self._lost = self._releasing.cancelled() or not self._releasing.result()
            if self._lost and not self._releasing.cancelled():
                log.warning("lost %s: %s", self._role, GONE)
        if self._lost:
            raise self._lost_error()

    def _enter(self) -> None:
        """It is one acquisition, so it can protect only one block."""
        self._check()
        entry = object()
        if vars(self).setdefault("_entry", entry) is not entry:  # atomic, for threads
            raise RuntimeError(f"{self._what} is already in a with block; acquire it anew for each block")

    async def __aenter__(self) -> Self:
        self._enter()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await clean_up(self.release, error)


class _Resource(Protocol):
    async def __aenter__(self) -> Any: ...

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None: ...


R = TypeVar("R", bound=_Resource)


class Opening(Generic[R]):
    """Await it to get the object, or use it in async with to also release the object."""

    def __init__(self, opening: Coroutine[Any, Any, R]) -> None:
        self._opening = opening

    def __await__(self) -> Generator[Any, None, R]:
        return self._opening.__await__()

    async def __aenter__(self) -> R:
        self._resource = await self._opening
        await self._resource.__aenter__()
        return self._resource

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self._resource.__aexit__(kind, error, traceback)
