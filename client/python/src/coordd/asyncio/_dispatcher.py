"""The requests that the loops of a worker share."""

import asyncio
import contextlib
import functools
from collections.abc import Callable
from typing import Any

import redis

from .._pressure import is_pressure, wait_out
from ..errors import UnavailableError, UnknownOutcomeError
from ._item import Item
from ._reserver import Reserve, Reserver
from ._settling import HAND_BACK, Settle, Settlement, Transition
from ._source import Source

_BLOCK_MS = 1000  # also how long an idle worker takes to stop
_MAX_IN_FLIGHT = 4

Claim = asyncio.Future[Item | None]
"""A free loop's wish for its next item. The result is None if the worker stops first."""


async def wait_out_or_raise(queue: str, error: redis.RedisError) -> None:
    """Raises an error that ends the work."""
    if not isinstance(error, UnavailableError | UnknownOutcomeError) and not is_pressure(error):
        raise error
    await wait_out(f"a worker of {queue!r}", error)


class Dispatcher:
    """Settles the jobs that end together, and reserves their loops' next items, in one request to the leader.

    It never waits to fill a request. The loops that get no item are idle, and share one blocking RESERVE.
    """

    def __init__(
        self,
        queue: Source,
        concurrency: int,
        is_stopped: Callable[[], bool],
        fail: Callable[[BaseException], None],
    ) -> None:
        self._sender, self._name = queue._sender, queue._settings.name
        self._concurrency = concurrency
        self._is_stopped, self._fail = is_stopped, fail
        self._loop = asyncio.get_running_loop()
        self._reserver = Reserver(queue)
        self._settlements: list[Settlement] = []  # for the next request
        self._claims: list[Claim] = []  # likewise
        self._in_flight: set[asyncio.Task[None]] = set()
        self._idle: list[Claim] = []
        self._waiting: asyncio.Task[None] | None = None  # serves the idle loops

    def settle(self, item: Item, transition: Transition) -> "asyncio.Future[None]":
        """Ends a reservation. The result is done when that has succeeded or failed, and must not be cancelled."""
        settlement = Settlement(item, transition, self._loop.create_future())
        if not self._settlements:
            self._loop.call_soon(self._flush)
        self._settlements.append(settlement)
        return settlement.done

    def claim_next(self) -> Claim:
        """Asks for an item in the request of the caller's settlement."""
        claim: Claim = self._loop.create_future()
        self._claims.append(claim)
        return claim

    def claim_idle(self) -> Claim:
        claim: Claim = self._loop.create_future()
        self._add_idle([claim])
        return claim

    def withdraw(self, claim: Claim) -> None:
        """Hands back the item of a claim, now or when it arrives."""
        claim.cancel()
        if not claim.cancelled() and (item := claim.result()):
            self._hand_back(item)

    def stop_waiting(self) -> None:
        if self._waiting:
            self._waiting.cancel()

    async def drain(self) -> None:
        """Waits for the requests, and for the return of the items that they bring."""
        while self._settlements or self._in_flight:
            pending: list[asyncio.Future[Any]] = [*self._in_flight, *(each.done for each in self._settlements)]
            await asyncio.wait(pending)

    def _hand_back(self, item: Item) -> None:
        if not item._is_report:
            self.settle(item, HAND_BACK)

    def _flush(self) -> None:
        if not self._settlements or len(self._in_flight) >= _MAX_IN_FLIGHT:
            return
        settles = Settle.commands(self._settlements)
        claims = [claim for claim in self._claims if not claim.done()]
        self._settlements = []
        self._claims = []
        reserves = [] if self._is_stopped() else self._reserver.commands(len(claims))
        requests = [settle.request for settle in settles] + [reserve.request for reserve in reserves]
        sending = self._sender.nodes.spawn(self._sender.send(requests))
        self._in_flight.add(sending)
        sending.add_done_callback(functools.partial(self._receive, settles, reserves, claims))

    def _receive(
        self, settles: list[Settle], reserves: list[Reserve], claims: list[Claim], sending: "asyncio.Task[None]"
    ) -> None:
        self._in_flight.remove(sending)
        self._note_failure(sending)
        for settle in settles:
            self._settlements += settle.conclude(may_repeat=not self._is_stopped())
        items: list[Item] = []
        for reserve in reserves:
            with contextlib.suppress(redis.RedisError):  # if it lasts, the blocking RESERVE reports it
                items += self._reserver.items(reserve)
        self._add_idle(self._deliver(items, claims))
        self._flush()

    def _deliver(self, items: list[Item], claims: list[Claim]) -> list[Claim]:
        """Returns the claims that are left. It hands back the items that no loop waits for any more."""
        claims = [claim for claim in claims if not claim.done()]
        for claim, item in zip(claims, items, strict=False):
            claim.set_result(item)
        for item in items[len(claims) :]:
            self._hand_back(item)
        return claims[len(items) :]

    def _add_idle(self, claims: list[Claim]) -> None:
        self._idle += claims
        if claims and not self._waiting:
            self._waiting = self._sender.nodes.spawn(self._serve_idle())
            self._waiting.add_done_callback(self._release_idle)

    async def _serve_idle(self) -> None:
        while self._idle and not self._is_stopped():
            # Asking for no more items than are running leaves a share of a burst to other workers.
            running = max(self._concurrency - len(self._idle), 1)
            reserve = self._reserver.command(min(len(self._idle), running), "BLOCK", _BLOCK_MS)
            await self._sender.send([reserve.request])
            try:
                self._idle = self._deliver(self._reserver.items(reserve), self._idle)
            except redis.RedisError as error:
                await wait_out_or_raise(self._name, error)

    def _release_idle(self, waiting: "asyncio.Task[None]") -> None:
        self._note_failure(waiting)
        for claim in self._idle:
            if not claim.done():
                claim.set_result(None)
        self._idle = []
        self._waiting = None

    def _note_failure(self, task: "asyncio.Task[None]") -> None:
        if not task.cancelled() and (error := task.exception()):
            self._fail(error)
