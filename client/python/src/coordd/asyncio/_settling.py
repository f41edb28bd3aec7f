"""The commands that end reservations, and their replies. Nothing here does I/O."""

import asyncio
import dataclasses

import redis

from .._log import log
from .._request import Request
from ._job import ACK, Item, Outcome


@dataclasses.dataclass(slots=True)
class Settlement:
    """The end of one reservation."""

    item: Item
    outcome: Outcome
    done: "asyncio.Future[None]"

    def finish(self) -> None:
        self.item._end(lost=False)
        self.done.set_result(None)


class Settle:
    """One ACK of any number of items, or one NACK or DEADLETTER."""

    def __init__(self, settlements: list[Settlement]) -> None:
        self._settlements = settlements
        name, *options = settlements[0].outcome[0]
        tickets = [settlement.item.ticket for settlement in settlements]
        key = settlements[0].item._list
        self.request = Request((name, key, *tickets, *options), idempotent=True, route_key=key, ordered=False)

    @classmethod
    def commands(cls, settlements: list[Settlement]) -> list["Settle"]:
        acks = [settlement for settlement in settlements if settlement.outcome is ACK]
        others = [cls([settlement]) for settlement in settlements if settlement.outcome is not ACK]
        return [cls(acks), *others] if acks else others

    def conclude(self) -> Settlement | None:
        """Finishes the settlements, or returns one that the server has refused and that has an older form."""
        first = self._settlements[0]
        if isinstance(self.request.reply, redis.ResponseError) and len(first.outcome) > 1:
            if self.request.args[0] == "DEADLETTER":
                log.warning("an item in %r is retried, not dead-lettered: %s", first.item._list, self.request.reply)
            first.outcome = first.outcome[1:]
            return first
        if self.request.done:  # otherwise the client was closed
            self._report()
        for settlement in self._settlements:
            settlement.finish()
        return None

    def _report(self) -> None:
        reply = self.request.reply
        if isinstance(reply, Exception):
            for settlement in self._settlements:
                log.warning("ending %s failed: %s", settlement.item._what, reply)
        elif not self.request.may_have_run_twice:
            for settlement in self._settlements[reply:]:  # the reply tells how many were lost, but not which
                log.warning("%s was lost", settlement.item._what)
