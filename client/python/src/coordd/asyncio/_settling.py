"""The commands that end reservations, and their replies. Nothing here does I/O."""

import asyncio
import dataclasses
import math
from typing import Any

import redis

from .._log import log
from .._refusals import denies_command
from .._request import Request
from ..errors import UnavailableError
from ._item import Item
from ._verdict import Verdict

Form = tuple[Any, ...]
"""A command's name, and the options after the ticket."""

Transition = list[Form]
"""The commands that can end a reservation, best first. A second is for a user who may not run the first."""

SUCCEED: Transition = [("ACK",)]
HAND_BACK: Transition = [("NACK", "UNTRIED")]


def fail(verdict: Verdict, delay: float, retry_first: bool) -> Transition:
    error = "ERROR", verdict.reason.encode(errors="backslashreplace")
    nack = "NACK", "DELAY", _millis(delay), *error, *_position(retry_first)
    return [("DEADLETTER", *error), nack] if verdict.is_permanent else [nack]


def postpone(delay: float, retry_first: bool) -> Transition:
    return [("NACK", "POSTPONE", _millis(delay), *_position(retry_first))]


def _position(retry_first: bool) -> tuple[str, ...]:
    return () if retry_first else ("BACK",)


def _millis(delay: float) -> int:
    return max(1, math.ceil(delay * 1000))


@dataclasses.dataclass(slots=True)
class Settlement:
    """The end of one reservation."""

    item: Item
    transition: Transition  # without the forms that were refused
    done: "asyncio.Future[None]"

    def skip_refused(self) -> None:
        """Leaves out a command that the user was denied lately."""
        if len(self.transition) > 1 and not self.item._sender.refusals.allows(self.transition[0][0]):
            self.transition = self.transition[1:]

    def finish(self) -> None:
        self.item._settled()
        self.done.set_result(None)


class Settle:
    """One ACK of any number of items, or one NACK or DEADLETTER."""

    def __init__(self, settlements: list[Settlement]) -> None:
        self._settlements = settlements
        settlements[0].skip_refused()
        name, *options = settlements[0].transition[0]
        tickets = [settlement.item.ticket for settlement in settlements]
        key = settlements[0].item._list
        self.request = Request((name, key, *tickets, *options), idempotent=True, route_key=key, ordered=False)

    @classmethod
    def commands(cls, settlements: list[Settlement]) -> list["Settle"]:
        acks = [settlement for settlement in settlements if settlement.transition is SUCCEED]
        others = [cls([settlement]) for settlement in settlements if settlement.transition is not SUCCEED]
        return [cls(acks), *others] if acks else others

    def conclude(self, may_repeat: bool) -> list[Settlement]:
        """Finishes the settlements, or returns them to be sent again: after an outage, or a refusal of DEADLETTER."""
        first, reply = self._settlements[0], self.request.reply
        if isinstance(reply, UnavailableError) and may_repeat:
            log.warning("ending %s is waiting for the cluster: %s", first.item._what, reply)
            return self._settlements
        if isinstance(reply, redis.ResponseError) and len(first.transition) > 1:
            log.warning("an item in %r is retried, not dead-lettered: %s", first.item._list, reply)
            if denies_command(reply):
                first.item._sender.refusals.add("DEADLETTER")
            first.transition = first.transition[1:]
            return [first]
        if self.request.done:  # otherwise the client was closed
            self._report()
        for settlement in self._settlements:
            settlement.finish()
        return []

    def _report(self) -> None:
        reply = self.request.reply
        if isinstance(reply, Exception):
            for settlement in self._settlements:
                log.warning("ending %s failed: %s", settlement.item._what, reply)
        elif not self.request.may_have_run_twice:
            for settlement in self._settlements[reply:]:  # the reply tells how many were lost, but not which
                log.warning("%s was lost", settlement.item._what)
