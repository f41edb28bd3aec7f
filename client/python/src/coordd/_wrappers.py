"""The synchronous forms of the classes in coordd.asyncio, which hold the logic."""

import contextlib
import functools
import inspect
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime
from typing import TYPE_CHECKING, Any, Generic, Self, TypeVar

import redis

from . import _tries
from . import asyncio as aio
from ._arguments import require_counts, require_lease
from ._checks import ThreadedCheck
from ._log import log
from ._native import require_threads
from ._protocol import Duration
from ._sender import Sender
from ._stopping import Stopper, Watch, within_try
from ._thread import Background, LoopThread
from ._workers import Workers
from .asyncio import _held
from .asyncio._call import Call
from .asyncio._election import outage_ends_term
from .asyncio._job import require_run
from .errors import ClosedError, FencedError, LostError

T = TypeVar("T")
H = TypeVar("H", bound=_held.Held)
R = TypeVar("R", bound=_held.Releasable)


def _require_synchronous(function: object, name: str = "the callback") -> None:
    if not callable(function):
        raise TypeError(f"{name}, {function!r}, is not a function")
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{name}, {function!r}, is an async def, which needs coordd.asyncio")


class _Owned(Generic[T]):
    """Wraps an object that stays with the process that made it."""

    def __init__(self, background: Background, inner: T) -> None:
        self._background = background  # keeps the thread running
        self._thread = background.thread
        self._inner = inner


class _Named(Generic[T]):
    """Wraps an object that holds nothing at the server, so that a forked child can make its own."""

    def __init__(self, background: Background, make: Callable[[Sender], T]) -> None:
        self._background, self._make = background, make
        self._bound = background.thread, make(background.thread.sender)

    def _bind(self) -> tuple[LoopThread, T]:
        if self._bound[0] is not (thread := self._background.thread):
            self._bound = thread, self._make(thread.sender)
        return self._bound


class _Held(_Owned[H]):
    @property
    def lost(self) -> bool:
        """Whether it was lost or could not be renewed in time. It turns true before the server expires it."""
        return self._thread.inherited or self._inner.lost

    def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Waits until it is lost or released, or for timeout seconds. Returns lost."""
        return self.lost or self._thread.run(self._inner.wait_lost(timeout))

    def on_lost(self, callback: Callable[[], object]) -> None:
        """Calls callback once, on a thread of its own, if this is lost before its release."""
        _require_synchronous(callback)
        require_threads()
        self._thread.check_owner()
        thread, ended, what = self._thread, self._inner._ended, self._inner._what

        def notify() -> None:
            with contextlib.suppress(ClosedError):
                thread.run(ended.wait())
            try:
                if ended.lost or not ended.is_set():
                    require_run(callback())
            except Exception:
                log.exception("the on_lost callback of %s failed", what)

        threading.Thread(target=notify, name="coordd-on-lost", daemon=True).start()


class _TrackedExit:
    """Decorates __exit__, which a signal handler can abort before its first line.

    A with statement looks __exit__ up before it calls __enter__, and drops the result however it is left. So a weak
    reference to that result tells whether the block is still running.
    """

    def __init__(self, method: Callable[..., None]) -> None:
        self._method = method

    def __get__(self, instance: Any, owner: type | None = None) -> Callable[..., None]:
        if instance is None:
            return self._method
        bound = functools.partial(self._method, instance)
        instance._exits[threading.get_ident()] = weakref.ref(bound)
        return bound


class _Releasable(_Held[R]):
    def __init__(self, background: Background, inner: R) -> None:
        super().__init__(background, inner)
        self._exits: dict[int, weakref.ref[Any]] = {}  # by thread

    def release(self) -> None:
        """Gives it back. Raises LostError if it was lost before, so that work may have overlapped another holder's."""
        self._thread.clean_up(self._inner.release())

    def __enter__(self) -> Self:
        block = self._exits.pop(threading.get_ident(), None)
        self._thread.check_owner()
        self._inner._enter()
        if block and block():
            self._inner._block = block
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if not self._thread.inherited:
            with contextlib.suppress(redis.RedisError) if error else contextlib.nullcontext():
                self._thread.clean_up(self._inner.__aexit__(kind, error, traceback))

    if not TYPE_CHECKING:  # type checkers need a plain method to see a context manager
        __exit__ = _TrackedExit(__exit__)


class Lock(_Releasable[aio.Lock]):
    """An acquired lock that renews itself until it is released or lost."""

    @property
    def token(self) -> int:
        """The fencing token, which exceeds those of all earlier holders."""
        return self._inner.token

    @property
    def owner(self) -> str:
        return self._inner.owner

    def fence(self, *command: Any) -> Any:
        """Runs a write under the token. Raises FencedError if another owner has acquired the lock since."""
        return self._thread.inline(self._inner.fence(*command))


class Lease(_Releasable[aio.Lease]):
    """A lease that renews itself. Everything attached to it is removed when it is released or lost."""

    @property
    def id(self) -> str:
        return self._inner.id

    def do(self, *command: Any) -> Any:
        """Runs SET, SADD, ZADD, HSET or the like, and attaches its result to the lease."""
        return self._thread.inline(self._inner.do(*command))


def inner_lease(lease: Lease | None) -> aio.Lease | None:
    require_lease(lease, Lease)
    return lease._inner if lease else None


class Election(_Named[aio.Election]):
    """A candidate. At most one of those that use the same name leads at a time."""

    def __init__(self, background: Background, make: Callable[[Sender], aio.Election]) -> None:
        super().__init__(background, make)
        self._stopper = Stopper(background)

    def stop(self) -> None:
        """Makes campaign and run raise StoppedError instead of waiting. Any thread or signal handler may call it.

        A term that has begun continues until it is released.
        """
        self._stopper.stop()

    def campaign(self) -> Lock:
        """Waits until elected, also through outages. The term is a lock: release it to resign."""
        thread, election = self._bind()
        waiting = within_try(self._background, lambda: self._stopper.run(election.campaign))
        return Lock(self._background, thread.open(waiting))

    def run(self, lead: Callable[[Lock], T]) -> T:
        """Calls lead once elected, and returns its result. If the term is lost, campaigns again when lead ends.

        It also campaigns again if lead fails because of an outage.
        """
        _require_synchronous(lead)
        while True:
            _tries.require_running()
            with contextlib.suppress(LostError, FencedError), self.campaign() as term, outage_ends_term():
                result = lead(term)
                if inspect.iscoroutine(result):
                    require_run(result)
                return result

    def leader(self) -> aio.Leader | None:
        """Returns the current leader."""
        thread, election = self._bind()
        return thread.inline(election.leader())

    def leaders(self) -> Watch[aio.Leader]:
        """Yields the current leader, if there is one, and then each new one."""
        return Watch(self._background, lambda sender: self._make(sender).leaders())


class Item(_Held[aio.Item]):
    """An item that stays reserved while its handler runs. If it is lost, another worker may have it."""

    def __init__(self, background: Background, inner: aio.Item) -> None:
        super().__init__(background, inner)
        self._try = _tries.Try(inner)

    @property
    def lost(self) -> bool:
        """Whether it was lost, or its handler has reached the timeout or the stop_timeout."""
        lost = super().lost
        if lost:
            self._try.knows_of_loss = True
        return lost

    def wait_lost(self, timeout: Duration | None = None) -> bool:
        """Waits until it is lost or released, or for timeout seconds. Returns lost."""
        super().wait_lost(timeout)
        return self.lost

    def on_lost(self, callback: Callable[[], object]) -> None:
        """Calls callback once, on a thread of its own, if this is lost before its release."""
        super().on_lost(callback)
        self._try.knows_of_loss = True  # any loss will be reported

    @property
    def value(self) -> Any:
        """A str with decode_responses, and otherwise bytes."""
        return self._inner.value

    @property
    def tries(self) -> int:
        """Its failures so far, plus one."""
        return self._inner.tries

    @property
    def id(self) -> str:
        """The same in every delivery of the job."""
        return self._inner.id

    @property
    def enqueued(self) -> datetime:
        """When the job was pushed or its schedule was due, or after LPUSH, first delivered."""
        return self._inner.enqueued

    @property
    def ticket(self) -> int:
        """Identifies this delivery in logs and in coordd queue."""
        return self._inner.ticket


class Queue(_Named[aio.Queue]):
    """A list with at-least-once delivery: an item is removed only after its handler has returned."""

    def __init__(
        self,
        background: Background,
        make: Callable[[Sender], aio.Queue],
        on_failure: Callable[[Item, BaseException], object] | None = None,
    ) -> None:
        super().__init__(background, make)
        if on_failure is not None:
            _require_synchronous(on_failure, "on_failure")
        self._on_failure = on_failure

    def push(self, *items: str | bytes) -> None:
        """Adds items to the end of the queue. If the user may run QUEUEPUSH, that also lists the queue."""
        thread, queue = self._bind()
        thread.inline(queue.push(*items))

    def push_unique(self, item: str | bytes, *, id: str, window: Duration | None = None) -> bool:
        """Adds an item whose ID the caller chooses, and returns True.

        For window seconds, or a day by default, further calls with this ID add nothing and return False, even if the
        job has finished. So it is safe to call it again after UnknownOutcomeError.
        """
        thread, queue = self._bind()
        return thread.inline(queue.push_unique(item, id=id, window=window))

    def set_limits(self, *, rate: int | None = None, per: Duration = 1, concurrency: int | None = None) -> None:
        """Replaces the limits that the servers enforce for all workers together. None means no limit.

        At most rate items are delivered in any period of per seconds, and at most concurrency are reserved at a time.
        """
        thread, queue = self._bind()
        thread.inline(queue.set_limits(rate=rate, per=per, concurrency=concurrency))

    def schedule(
        self,
        item: str | bytes,
        *,
        delay: Duration = 0,
        at: datetime | float | None = None,
        every: Duration | None = None,
        id: str | None = None,
        cron: str | None = None,
        tz: str | None = None,
        skip_if_pending: bool = False,
    ) -> str:
        """Has the servers push an item after delay seconds or at a time, and then every so many seconds.

        Returns the ID for unschedule. An ID that exists replaces its entry, but a repeating entry whose item and period
        are unchanged keeps its next push. Without an ID, a repeating entry gets one from its item and times.

        cron is an expression that replaces delay, at and every, in the zone tz or else UTC.
        skip_if_pending skips a repeat while the previous item is queued or reserved.
        """
        thread, queue = self._bind()
        return thread.inline(
            queue.schedule(
                item, delay=delay, at=at, every=every, id=id, cron=cron, tz=tz, skip_if_pending=skip_if_pending
            )
        )

    def unschedule(self, id: str) -> bool:
        """Cancels a scheduled entry, and returns whether it existed."""
        thread, queue = self._bind()
        return thread.inline(queue.unschedule(id))

    def stop(self) -> None:
        """Makes work return at most 7 s after its running handlers have, or after stop_timeout.

        Any thread or signal handler may call it.
        """
        self._bind()[1].stop()

    def work(self, handle: Callable[[Item], object], concurrency: int = 1) -> None:
        """Calls handle for each item, on up to concurrency threads, until stop.

        If handle raises, the error is logged and the item returns later; see also PermanentError, RetryAfterError and
        PostponeError. KeyboardInterrupt and SystemExit stop the queue, and are raised when the work has ended.

        An item whose worker dies returns after the ttl, and from the second time in a row after a further random delay.
        At the twelfth it is dead-lettered, and on_failure gets CrashError.

        When a try ends early, the waits of its handler for locks, elections, watches and views raise LostError.
        """
        thread, queue = self._bind()
        _require_synchronous(handle)
        require_counts(1, concurrency=concurrency)
        require_threads()
        background, hook = self._background, self._on_failure
        on_failure = (lambda item, error: hook(Item(background, item), error)) if hook else None

        def call(inner: aio.Item) -> bool:
            item = Item(background, inner)
            try:
                with _tries.running(item._try):
                    require_run(handle(item))
            except Exception:
                if not item._try.may_have_given_up:
                    raise
            return not item._try.may_have_given_up

        Workers(thread, queue, call, on_failure, concurrency).run()


class Member(_Owned[aio.Member]):
    """A registration that is kept alive until leave."""

    @property
    def error(self) -> redis.RedisError | None:
        """Why the member may be out of the pool."""
        return self._inner.error

    def leave(self) -> None:
        """Removes the member, unless a successor has registered the same name. If that fails, it expires."""
        self._thread.clean_up(self._inner.leave())

    def fail(self, reason: str) -> None:
        """Leaves, and has the pool list the member as failed. A with block that ends by an error does so by itself.

        It raises no RedisError, and waits at most 2 s for an outage. The member then expires.
        """
        with contextlib.suppress(ClosedError):
            self._thread.clean_up(self._inner.fail(reason))

    def rejoin(self) -> None:
        """Undoes leave. The member gets back the weight and mark that it had, so an operator's drain survives."""
        self._thread.run(self._inner.rejoin())

    def __enter__(self) -> Self:
        self._thread.inline(self._inner.__aenter__())
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if not self._thread.inherited:
            with contextlib.suppress(redis.RedisError) if error else contextlib.nullcontext():
                self._thread.clean_up(self._inner.__aexit__(kind, error, traceback))


class PoolView(_Owned[aio.PoolView]):
    """A local copy of a pool. It always shows a state that the pool has had, including members marked down."""

    @property
    def members(self) -> dict[str, float]:
        """The members and their weights, which are 1 in a set. A drained member has weight 0."""
        self._thread.check_owner()
        return self._inner.members

    @property
    def states(self) -> dict[str, str]:
        """Each member's state as in PICKINFO: "up", "down" or "drained". A mark of PICKMARK shows within about 5 s."""
        self._thread.check_owner()
        return self._inner.states

    @property
    def health(self) -> dict[str, str]:
        """Each member's health, "up" or "down". Unlike in states, a drain does not hide a mark."""
        self._thread.check_owner()
        return self._inner.health

    @property
    def error(self) -> redis.RedisError | None:
        """Why members is out of date: no node can serve, the key is not a pool, or the view has stopped."""
        return self._inner.error

    def wait_for(self, ready: Callable[[dict[str, float]], object], timeout: Duration | None = None) -> bool:
        """Waits until ready(members) is true. Returns False after timeout, and raises error if the view stops.

        ready runs on the client's thread, so it must not block.
        """
        _require_synchronous(ready)
        return self._thread.run(within_try(self._background, lambda: self._inner.wait_for(ready, timeout))())

    def close(self) -> None:
        """Stops following the pool. members keeps the last state."""
        if not self._thread.inherited and not self._thread.closed:
            self._thread.clean_up(self._inner.close())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.close()


class Pool(_Named[aio.Pool]):
    """A set of live members, usually server addresses, with one rotation for all clients."""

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
    ) -> Member:
        """Adds a member. If this process dies, it is removed after ttl (by default 10) or with the lease.

        check is a health check. It fails if it raises, returns a false value other than None, or outlasts
        check_interval. After check_failures in a row the member is out of the pool and listed as failed, until
        check_passes in a row. The first result decides alone. It runs on a thread of its own.
        """
        thread, pool = self._bind()
        if check is not None:
            _require_synchronous(check, "check")
            check = ThreadedCheck(thread, check)
        registering = functools.partial(
            pool.register,
            member,
            weight=weight,
            ttl=ttl,
            lease=inner_lease(lease),
            check=check,
            check_interval=check_interval,
            check_failures=check_failures,
            check_passes=check_passes,
        )
        return Member(self._background, thread.open(registering))

    def call(
        self, function: Callable[[str], T], *, idempotent: bool = False, attempts: int = 3, down_for: Duration = 5
    ) -> T:
        """Calls function with a member, and returns its result. function should send that member one request.

        After a network error the member is marked down for down_for seconds. Another is tried, up to attempts in all,
        if no connection was made or the request is idempotent. Otherwise the error is raised. It picks with fallback.
        """
        _require_synchronous(function)
        thread, pool = self._bind()
        call = Call(thread.sender, pool._name, pool.pick, idempotent, attempts, down_for)
        member = thread.run(call.next_member())
        while True:
            try:
                return function(member)
            except Exception as error:
                if (other := thread.run(call.member_after(error))) is None:
                    raise
                member = other

    def pick(self, *, subject: str | None = None, exclude: Iterable[str] = (), fallback: bool = False) -> str:
        """Returns the next member by weighted round robin, or always the same one for a subject.

        With fallback, it chooses among the members last seen while the cluster does not answer within a second.
        """
        thread, pool = self._bind()
        picking = pool.pick(subject=subject, exclude=exclude, fallback=fallback)
        return thread.run(picking) if fallback else thread.inline(picking)

    @contextlib.contextmanager
    def pick_least(self, *, ttl: Duration = 30, exclude: Iterable[str] = (), fallback: bool = False) -> Iterator[str]:
        """Yields the member with the least load. It counts as load until the block ends, or for at most ttl."""
        thread, pool = self._bind()
        taking = pool._take(ttl, exclude, fallback)
        member, ticket = thread.run(taking) if fallback else thread.inline(taking)
        try:
            yield member
        finally:
            with contextlib.suppress(ClosedError):  # then the ticket expires
                thread.clean_up(pool._done(ticket, fallback), inline=not fallback)

    def view(self) -> PoolView:
        """Loads the pool and keeps the copy current."""
        thread, pool = self._bind()
        return PoolView(self._background, thread.open(pool.view))
