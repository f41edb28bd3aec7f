"""One delivery of a job: it runs the handler, and chooses the transition that ends the reservation.

succeed    the handler has returned
fail       it has raised an exception, or reached the time limit
postpone   it has raised PostponeError
hand back  the worker is stopping or cannot start the job, or the handler was told of a loss
"""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

from .._log import log
from .._protocol import GRACE, seconds
from .._sender import Sender
from ..errors import CrashError, TimeLimitError
from ._item import Item
from ._overdue import conclude_overdue
from ._settling import HAND_BACK, SUCCEED, Transition, fail, postpone
from ._slices import SliceEndedError
from ._source import Settings
from ._verdict import Verdict

_SETTLE_GRACE = 5.0  # how long a worker that is stopping waits for the reply to an ACK or NACK
HOOK_WAIT = 1.0  # how long a worker waits for on_failure, which may depend on what has just failed


class NotRunError(TypeError):
    """Calling a function did not run its body."""


def require_run(result: object) -> None:
    """Raises if a callback returned work that nothing is going to run."""
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        if inspect.iscoroutine(result):
            result.close()
        raise NotRunError(f"the function returned {result!r} instead of running; async def needs coordd.asyncio")


@dataclass(frozen=True)
class Handlers:
    """The application's functions, run as tasks or on threads."""

    start: Callable[[Item], "asyncio.Future[Any]"]
    """Starts the handler. Cancelling the result cancels the handler, if that is possible.

    The result is false, and no error, if the handler may have given up because it was told that its try had ended.
    """
    abandon: Callable[["asyncio.Future[Any]"], "asyncio.Future[Any]"]
    """Cancels a result of start. Returns the handler's real end, with the same result."""
    on_failure: Callable[[Item, BaseException], Awaitable[object]] | None


@dataclass(frozen=True)
class Workplace:
    """One call of work, as its jobs see it."""

    sender: Sender
    settings: Settings
    handlers: Handlers
    settle: Callable[[Item, Transition], "asyncio.Future[None]"]
    is_stopped: Callable[[], bool]
    stopping: "asyncio.Future[None]"
    """Is done soon after is_stopped turns true."""
    stop_deadline: "asyncio.Future[None]"
    overdue: set["asyncio.Future[Any]"] = field(default_factory=set)
    """The ends of the handlers that are past their time limit."""
    interrupted: list[int] = field(default_factory=list)
    """The tickets of the jobs that were running at the stop deadline."""


def _is_cancelling() -> bool:
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0


class Job:
    """One delivery of an item."""

    def __init__(self, place: Workplace, item: Item) -> None:
        self._place, self._item = place, item
        self._abandoned: asyncio.Future[Any] | None = None  # the end of a handler that it no longer waits for

    async def run(self, claim_next: Callable[[], None]) -> None:
        """Runs the handler and ends the reservation. It calls claim_next if its loop has nothing else to wait for."""
        if self._item._is_report:
            await self._wait_for_hook(CrashError("the job has crashed its worker, and is given up"))
        elif (failure := await self._run_and_settle(claim_next)) is not None:
            await self._wait_for_hook(failure)

    async def _wait_for_hook(self, failure: BaseException) -> None:
        if self._place.handlers.on_failure:
            await asyncio.wait([self._place.sender.nodes.spawn(self._call_hook(failure))], timeout=HOOK_WAIT)

    async def _run_and_settle(self, claim_next: Callable[[], None]) -> BaseException | None:
        """Returns the error of a try that has failed."""
        has_succeeded = False
        raised = None
        try:
            has_succeeded = await self._call()
        except NotRunError:
            raise
        except (Exception, asyncio.CancelledError, BaseExceptionGroup) as error:
            if _is_cancelling():
                raise asyncio.CancelledError from None
            raised = error
        finally:
            if not has_succeeded and raised is None:
                await self._hand_back()
        if raised is not None:
            return await self._settle_error(raised, claim_next)
        if has_succeeded:
            succeeding = self._place.settle(self._item, SUCCEED)
            claim_next()
            await self._wait_settled(succeeding)
        return None

    async def _call(self) -> bool:
        """Returns whether the handler has succeeded in time. Raises its error, or TimeLimitError."""
        place = self._place
        while not place.is_stopped() and not self._item.lost:
            try:
                return await self._wait_for(place.handlers.start(self._item))
            except SliceEndedError as ended:
                await ended.next_slice.wait()
        return False

    async def _wait_for(self, handling: "asyncio.Future[Any]") -> bool:
        """Is _call for a handler that has started."""
        place, settings = self._place, self._place.settings
        if not settings.may_abandon_handlers:
            return bool(await handling)
        timeout = None if settings.timeout is None else seconds(settings.timeout)
        try:
            await asyncio.wait([handling, place.stop_deadline], timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        except asyncio.CancelledError:
            handling.cancel()
            limits = [seconds(limit) for limit in (settings.timeout, settings.stop_timeout) if limit is not None]
            await asyncio.wait([handling], timeout=min(limits))
            raise
        if handling.done():
            return bool(handling.result())
        abandoned = self._abandon(handling)
        if place.stop_deadline.done():
            place.interrupted.append(self._item.ticket)
            return False
        place.overdue.add(abandoned)
        abandoned.add_done_callback(place.overdue.discard)
        raise TimeLimitError(f"the handler exceeded its time limit of {timeout:g} s")

    def _abandon(self, handling: "asyncio.Future[Any]") -> "asyncio.Future[Any]":
        """Tells the handler to end, and stops waiting for it. Returns its end."""
        self._item._interrupt()
        self._abandoned = abandoned = self._place.handlers.abandon(handling)
        abandoned.add_done_callback(lambda end: end.cancelled() or end.exception())
        return abandoned

    async def _settle_error(self, error: BaseException, claim_next: Callable[[], None]) -> BaseException | None:
        """Fails or postpones the job. Returns error if it has failed."""
        place, item, settings = self._place, self._item, self._place.settings
        verdict = Verdict.of(error)
        retry_delay = settings.delay_after(item.tries) if verdict.delay is None else verdict.delay
        delay = max(retry_delay, item._ttl) if self._abandoned else retry_delay  # not to run beside this try
        if verdict.is_postponement:
            transition = postpone(delay, settings.retry_first)
        else:
            transition = fail(verdict, delay, settings.retry_first)
            self._log_failure(error, verdict)
        settling = place.settle(item, transition)
        if self._abandoned:
            place.sender.nodes.spawn(conclude_overdue(item, self._abandoned, settling, retry_delay))
        if not place.handlers.on_failure:
            claim_next()
        await self._wait_settled(settling)
        return None if verdict.is_postponement else error

    def _log_failure(self, error: BaseException, verdict: Verdict) -> None:
        item = self._item
        note = f"; overdue handlers: {len(self._place.overdue)}" if self._abandoned else ""
        message = "the handler of an item in %r failed (job %r, ticket %d, try %d): %r%s"
        log.error(message, item._list, item.id, item.ticket, item.tries, verdict.reason, note, exc_info=error)

    async def _hand_back(self) -> None:
        """Does not wait long, since the TTL returns the job too."""
        handing_back = self._place.settle(self._item, HAND_BACK)
        if not _is_cancelling():  # a cancelled worker waits for all of its items together
            await asyncio.wait([handing_back], timeout=GRACE)

    async def _wait_settled(self, settling: "asyncio.Future[Any]") -> None:
        """Gives up a grace period after the work has stopped."""
        await asyncio.wait([settling, self._place.stopping], return_when=asyncio.FIRST_COMPLETED)
        if not settling.done():
            await asyncio.wait([settling], timeout=_SETTLE_GRACE)
        if not settling.done():
            log.warning("the worker stopped before the end of %s was confirmed", self._item._what)

    async def _call_hook(self, error: BaseException) -> None:
        try:
            if on_failure := self._place.handlers.on_failure:
                await on_failure(self._item, error)
        except Exception:
            log.exception("on_failure of %r failed", self._place.settings.name)
