"""One delivery of a queue item: its handler's time limit, and how its reservation ends."""

import asyncio
import inspect
import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

import redis

from .._log import log
from .._protocol import GRACE, seconds
from .._renewer import Forms
from .._request import Request
from .._sender import Sender
from ..errors import PermanentError, TimeLimitError
from ._held import Held
from ._slices import PostponedError
from ._source import Settings, Source

_SETTLE_GRACE = 5.0  # how long a worker that is stopping waits for the reply to an ACK or NACK
HOOK_WAIT = 1.0  # how long a worker waits for on_failure, which may depend on what has just failed
_MAX_GATE_TIME = 60.0  # a handler without a time limit may hang, which must not stop all others
_OVERDUE_GATE_TIME = 10.0  # after its time limit, in which a handler may yet kill the process
_MAX_ERROR_LENGTH = 600  # a little more than the server keeps

Outcome = list[tuple[Any, ...]]
"""The commands that can end a reservation, best first. Each is a name, and the options after the ticket."""

ACK: Outcome = [("ACK",)]
HAND_BACK: Outcome = [("NACK", "UNTRIED"), ("NACK",)]


class NotRunError(TypeError):
    """Calling a function did not run its body."""


def require_run(result: object) -> None:
    """Raises if a callback returned work that nothing is going to run."""
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        if inspect.iscoroutine(result):
            result.close()
        raise NotRunError(f"the function returned {result!r} instead of running; async def needs coordd.asyncio")


class Item(Held):
    """An item that stays reserved while its handler runs. If it is lost, another worker may have it."""

    def __init__(
        self, queue: Source, ticket: int, value: bytes, tries: int, alone: int = 0, *, requested_at: float = 0
    ) -> None:
        sender, settings = queue._sender, queue._settings
        super().__init__(sender, f"the reservation of an item in {settings.name!r}", settings.ttl)
        self._list, self._value = settings.name, value
        self._requested_at = requested_at
        self._alone = bool(alone)  # it may have killed earlier workers
        # No other handler could run when it was reserved, and this is its last try. A crash would dead-letter it.
        self._sole = False
        self.tries = tries
        """The number of deliveries, including this one."""
        self.ticket = ticket
        """Identifies this delivery in logs and in coordd queue."""

    @property
    def value(self) -> Any:
        """A str with decode_responses, and otherwise bytes."""
        return self._sender.decode(self._value)

    def _renewal(self) -> Forms:
        command = "EXTEND", self._list, self.ticket, "PX", self._ttl_ms
        return {5: command, 1: command}

    async def _confirm(self) -> bool:
        """Starts renewing it. Returns False if it has expired."""
        return await self._accept(self._requested_at, lambda: self._renew(early=False))

    async def _confirm_alone(self) -> bool:
        """Tells the server that a timeout is now this item's fault. Returns whether the handler may start."""
        request = Request(("EXTEND", self._list, self.ticket, "ALONE", self._ttl_ms), idempotent=True)
        try:
            return bool(await self._sender.result(request))
        except redis.RedisError as error:
            return isinstance(error, redis.ResponseError)


@dataclass(frozen=True)
class Workplace:
    """One call of work, as its jobs see it."""

    sender: Sender
    settings: Settings
    start: Callable[[Item], "asyncio.Future[Any]"]
    """Starts the handler. Cancelling the result cancels the handler, if that is possible."""
    on_failure: Callable[[Item, BaseException], Awaitable[object]] | None
    settle: Callable[[Item, Outcome], "asyncio.Future[None]"]
    is_stopped: Callable[[], bool]
    stopping: "asyncio.Future[None]"
    """Is done soon after is_stopped turns true."""


def _is_cancelling() -> bool:
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0


def _describe(error: BaseException) -> str:
    try:
        message = str(error) or str(error.__cause__ or "")
    except Exception:
        message = "(its __str__ failed)"
    return f"{type(error).__name__}: {message}".removesuffix(": ")[:_MAX_ERROR_LENGTH]


class Job:
    """One delivery of an item."""

    def __init__(self, place: Workplace, item: Item) -> None:
        self._place, self._item = place, item
        self._overdue = False

    async def run(self, claim_next: Callable[[], None]) -> None:
        """Runs the handler and ends the reservation. It calls claim_next if its loop has nothing else to wait for."""
        outcome = HAND_BACK
        failure = None
        try:
            if await self._call_in_turn():
                outcome = ACK
        except NotRunError:
            raise
        except (Exception, asyncio.CancelledError, BaseExceptionGroup) as error:
            if _is_cancelling():
                raise asyncio.CancelledError from None
            failure = error
            outcome = self._fail(error)
        finally:
            calls_hook = failure is not None and self._place.on_failure is not None
            settling = self._place.settle(self._item, outcome)
            if outcome is not HAND_BACK and not calls_hook:
                claim_next()
            await self._wait_settled(settling, outcome)
        if failure is not None and calls_hook:
            await asyncio.wait([self._place.sender.nodes.spawn(self._call_hook(failure))], timeout=HOOK_WAIT)

    async def _call_in_turn(self) -> bool:
        """Returns whether the handler has run."""
        place, item = self._place, self._item
        if item._alone:
            log.warning("ticket %d in %r may have killed earlier workers, so it runs alone", item.ticket, item._list)
        if item._sole and place.sender.gate.slots > 1:  # another queue has started meanwhile
            return False
        leave = await place.sender.gate.enter(item._alone, place.stopping)
        timer = None if place.settings.timeout else asyncio.get_running_loop().call_later(_MAX_GATE_TIME, leave)
        try:
            admitted = not item._alone or await self._confirm_alone()
            while admitted and not place.is_stopped() and not item.lost:
                try:
                    await self._call()
                    return True
                except PostponedError as postponed:
                    await postponed.next_slice.wait()
            return False
        finally:
            if timer:
                timer.cancel()
            if self._overdue and not item._alone:
                asyncio.get_running_loop().call_later(_OVERDUE_GATE_TIME, leave)
            else:
                leave()

    async def _confirm_alone(self) -> bool:
        confirming: asyncio.Future[Any] = self._place.sender.nodes.spawn(self._item._confirm_alone())
        await asyncio.wait([confirming, self._place.stopping], return_when=asyncio.FIRST_COMPLETED)
        return confirming.done() and not confirming.cancelled() and bool(confirming.result())

    async def _call(self) -> None:
        """Ends like the handler, or raises TimeLimitError at its time limit."""
        handling, timeout = self._place.start(self._item), self._place.settings.timeout
        if timeout is None:
            await handling
            return
        try:
            await asyncio.wait([handling], timeout=seconds(timeout))
        except asyncio.CancelledError:
            handling.cancel()
            await asyncio.wait([handling], timeout=seconds(timeout))
            raise
        if handling.done():
            handling.result()
            return
        handling.cancel()
        handling.add_done_callback(lambda late: late.cancelled() or late.exception())
        self._item._lost = self._overdue = True
        raise TimeLimitError(f"the handler exceeded its time limit of {seconds(timeout):g} s")

    def _fail(self, error: BaseException) -> Outcome:
        """Logs the handler's error, and returns the commands that have the item retried or dead-lettered."""
        item, settings, reason = self._item, self._place.settings, _describe(error)
        message = "the handler of an item in %r failed (ticket %d, try %d): %r"
        log.exception(message, settings.name, item.ticket, item.tries, reason)
        option = "ERROR", reason.encode(errors="backslashreplace")
        plain = "NACK", "DELAY", max(1, math.ceil(settings.delay_after(item.tries, error) * 1000))
        nack = (*plain, *option) if settings.retry_first else (*plain, *option, "BACK")
        if isinstance(error, PermanentError):
            return [("DEADLETTER", *option), nack, plain]
        return [nack, plain]

    async def _wait_settled(self, settling: "asyncio.Future[None]", outcome: Outcome) -> None:
        """Gives up a grace period after the work has stopped."""
        place, item = self._place, self._item
        if outcome is HAND_BACK:  # its TTL returns it too
            if not _is_cancelling():  # a cancelled worker waits for all of its items together
                await asyncio.wait([settling], timeout=GRACE)
            return
        await asyncio.wait([settling, place.stopping], return_when=asyncio.FIRST_COMPLETED)
        if not settling.done():
            await asyncio.wait([settling], timeout=_SETTLE_GRACE)
        if not settling.done():
            log.warning("the worker stopped before the end of %s was confirmed", item._what)

    async def _call_hook(self, error: BaseException) -> None:
        try:
            if self._place.on_failure:
                await self._place.on_failure(self._item, error)
        except Exception:
            log.exception("on_failure of %r failed", self._place.settings.name)
