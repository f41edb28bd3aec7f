"""Finds the leader of a key's Raft group, so that the current node need not forward a lock, pool or queue request.

A route is only a hint. No call waits to learn one, and a request that fails at a leader is repeated at the current node
under the same ONCE. The Go and Node packages follow the same rules.
"""

import asyncio
import binascii
import dataclasses
import math
import time
from collections.abc import Callable, Coroutine
from typing import Any

import redis

from ._config import Address
from ._leader import Leader
from ._nodes import Nodes
from ._protocol import code_of, text

_SLOTS = 16384
_TIMEOUT = 3.0  # for ROUTES
_REFRESH_AFTER = 1.0
_MAX_AGE = 5.0
_UNREACHABLE_PAUSE = 30.0


def slot_of(key: bytes) -> int:
    tag, closed, _ = key.partition(b"{")[2].partition(b"}")
    return binascii.crc_hqx(tag if tag and closed else key, 0) % _SLOTS


@dataclasses.dataclass(frozen=True, slots=True)
class _Table:
    """A reply to ROUTES."""

    node: Address | None = None  # that gave it; its own groups have no leader here
    learned_at: float = -math.inf
    epoch: int = -1
    slots: bytes = b""  # the group of each; empty with one group
    leaders: tuple[Leader | None, ...] = ()


class Routes:
    """Any thread may call leader_for. There is no lock, as a race only repeats a question."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._table = _Table()
        self._leaders: dict[tuple[Address, int], Leader] = {}  # by address and process
        self._learn_at = -math.inf if nodes.config.routing else math.inf
        self._tasks: set[asyncio.Task[None]] = set()

    def leader_for(self, key: str) -> Leader | None:
        """Returns where to send a request, or None for the current node."""
        now = time.monotonic()
        if now >= self._learn_at:
            self._learn_at = now + _TIMEOUT
            self._start(self._learn)
        table = self._table
        if table.node != self._nodes.current or now - table.learned_at >= _MAX_AGE:
            return None
        leader = self._look_up(table, key)
        if leader is None or leader.verified:
            return leader
        if now >= leader.verify_at:
            leader.verify_at = now + _UNREACHABLE_PAUSE
            self._start(leader.verify)
        return None

    async def disconnect(self) -> None:
        """Ends the background work and closes the connections. A later request starts again."""
        self._replace(_Table())
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await asyncio.sleep(0)  # drop has left the closing to the event loop, which may be about to stop

    def _look_up(self, table: _Table, key: str) -> Leader | None:
        if not table.slots:
            return table.leaders[0]
        try:
            encoded = bytes(self._nodes.connections.encoder.encode(key))
        except (redis.DataError, UnicodeError):  # sending the command will raise it
            return None
        return table.leaders[table.slots[slot_of(encoded)]]

    def _start(self, work: Callable[[], Coroutine[Any, Any, None]]) -> None:
        def spawn() -> None:
            if not self._nodes.closed:
                task = self._nodes.spawn(work())
                self._tasks.add(task)
                task.add_done_callback(self._tasks.discard)

        self._nodes.soon(spawn)

    async def _learn(self) -> None:
        node, known = self._nodes.current, self._table
        pause = _REFRESH_AFTER
        try:
            reply = await self._nodes.ask(node, _TIMEOUT, "ROUTES", str(known.epoch), "UNORDERED")
        except redis.RedisError as error:
            reply = error
        if code := code_of(reply):
            pause = math.inf if code == "NOPERM" else _REFRESH_AFTER  # each NOPERM is an entry in ACL LOG
            self._replace(_Table())
        elif not isinstance(reply, Exception):
            epoch, slots, rows = reply
            leaders = tuple(self._leader_at(node, *row) if row else None for row in rows)
            self._replace(_Table(node, time.monotonic(), epoch, known.slots if slots is None else slots, leaders))
        self._learn_at = time.monotonic() + pause

    def _leader_at(self, node: Address, host: bytes, port: int, process: int) -> Leader | None:
        address = Address(text(host), port)
        if address == node:  # a balancer's address, which every node advertises
            return None
        return self._leaders.setdefault((address, process), Leader(self._nodes, address, process))

    def _replace(self, table: _Table) -> None:
        """Drops the leaders that table does not name, and remembers them only until they may be verified again."""
        self._table = table
        for name, leader in list(self._leaders.items()):
            if leader not in table.leaders:
                leader.drop()
                if leader.verify_at <= time.monotonic():
                    del self._leaders[name]
