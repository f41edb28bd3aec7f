"""Finds the leader of a write's Raft group, so that the current node need not forward the write.

A route is only a hint. No call waits for one, and a write that fails at a leader is repeated at the current node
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
from ._log import log
from ._nodes import Nodes
from ._protocol import Args, code_of, is_script, may_span_groups, message_of, split_name, text

_SLOTS = 16384
_TIMEOUT = 3.0  # for ROUTES, and for verifying a leader
_REFRESH_AFTER = 1.0
_MAX_AGE = 10.0
_UNSUPPORTED_PAUSE = 60.0  # until an older cluster may have been upgraded
_DROPPED_PAUSE = 1.0
_UNREACHABLE_PAUSE = 30.0
_SUBSCRIPTION_PAUSE = 1.0  # redis-py does not wait for the confirmation

# The writes that need not block, by the index of the argument that is taken for their key.
_WRITES = {
    1: """
        ACK APPEND BITFIELD CL.THROTTLE COPY DEADLETTER DECR DECRBY DEL DELEX DELIFEQ EXPIRE EXPIREAT EXPIREMEMBER
        EXPIREMEMBERAT EXTEND FENCE GEOADD GEORADIUS GEORADIUSBYMEMBER GEOSEARCHSTORE GETDEL GETEX GETSET HDEL HEXPIRE
        HEXPIREAT HGETDEL HGETEX HINCRBY HINCRBYFLOAT HMSET HPERSIST HPEXPIRE HPEXPIREAT HSET HSETEX HSETNX INCR INCRBY
        INCRBYFLOAT INCREX LINSERT LMOVE LOCK LPOP LPUSH LPUSHX LREM LSET LTRIM MOVE MSET MSETNX NACK PERSIST PEXPIRE
        PEXPIREAT PEXPIREMEMBER PEXPIREMEMBERAT PFADD PFMERGE PICK PICKMARK POOLCONVERT POOLDRAIN POOLFAIL POOLFORGET
        POOLUNDRAIN PSETEX QUEUEDISCARD QUEUERETRY RENAME RENAMENX RESERVE RESTORE RPOP RPOPLPUSH RPUSH RPUSHX SADD
        SCHEDULE SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE SMOVE SORT SPOP SREM SUNIONSTORE UNLINK UNLOCK
        UNSCHEDULE XACK XACKDEL XADD XAUTOCLAIM XCFGSET XCLAIM XDEL XDELEX XNACK XSETID XTRIM ZADD ZDIFFSTORE ZINCRBY
        ZINTERSTORE ZPOPMAX ZPOPMIN ZRANGESTORE ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE ZUNIONSTORE
    """,
    2: "BITOP LMPOP MSETEX XGROUP ZMPOP",
}
_KEY_INDEX = {name: index for index, names in _WRITES.items() for name in names.split()}


def key_of(args: Args) -> Any:
    """Returns the argument that chooses a write's leader, or None if the command stays at the current node."""
    name = args[0]
    try:
        if index := _KEY_INDEX.get(name):
            return None if may_span_groups(args) else args[index]
        if name in ("EVAL", "EVALSHA", "FCALL"):
            return args[1]  # it is routed only if there is one group
        if name == "LEASE" and text(args[1]).upper() == "DO":
            return key_of(split_name(args[3:]))
        if name == "XREADGROUP":
            return args[[text(arg).upper() for arg in args].index("STREAMS", 4) + 1]
    except (IndexError, ValueError):
        pass  # the server will reject the command
    return None


def slot_of(key: bytes) -> int:
    tag, closed, _ = key.partition(b"{")[2].partition(b"}")
    return binascii.crc_hqx(tag if tag and closed else key, 0) % _SLOTS


@dataclasses.dataclass(slots=True)
class Leader:
    """A server process that leads a group. Behind NAT, its address may reach another process, or none."""

    address: Address
    process: int
    verified: bool = False
    verify_at: float = -math.inf  # the earliest time

    def drop(self) -> None:
        """Stops using it until it has been verified again."""
        self.verify_at = time.monotonic() + _DROPPED_PAUSE
        self.verified = False


@dataclasses.dataclass(frozen=True, slots=True)
class _Table:
    """A reply to ROUTES."""

    node: Address | None = None  # that gave it; its own groups have no leader here
    learned_at: float = -math.inf
    epoch: int = -1
    slots: bytes = b""  # the group of each; empty with one group
    leaders: tuple[Leader | None, ...] = ()


class Routes:
    """Any thread may call leader_for and note_subscription. There is no lock, as a race only repeats a question."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._table = _Table()
        self._leaders: dict[tuple[Address, int], Leader] = {}  # by address and process
        self._learn_at = -math.inf if nodes.config.routing else math.inf
        self._paused_until = -math.inf
        self._tasks: set[asyncio.Task[None]] = set()

    def leader_for(self, args: Args) -> Leader | None:
        """Returns where to send a command that does not block, or None for the current node."""
        if (key := key_of(args)) is None:
            return None
        now = time.monotonic()
        if now >= self._learn_at:
            self._learn_at = now + _TIMEOUT
            self._start(self._learn)
        table = self._table
        usable = table.node == self._nodes.current and now - table.learned_at < _MAX_AGE
        if not usable or now < self._paused_until:
            return None
        if table.slots and is_script(args):  # it may publish, and only one connection orders several groups' messages
            return None
        leader = self._look_up(table, key)
        if leader is None or leader.verified:
            return leader
        if now >= leader.verify_at:
            leader.verify_at = now + _UNREACHABLE_PAUSE
            self._start(lambda: self._verify(leader))
        return None

    def note_subscription(self) -> None:
        """Pauses the routing, because a write's keyspace event or PUBLISH could overtake a change of subscriptions."""
        self._paused_until = time.monotonic() + _SUBSCRIPTION_PAUSE

    async def disconnect(self) -> None:
        """Ends the background work. A later write starts it again."""
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _look_up(self, table: _Table, key: Any) -> Leader | None:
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
        try:
            reply = await self._nodes.ask(node, _TIMEOUT, "ROUTES", str(known.epoch))
        except redis.RedisError as error:
            reply = error
        pause = _REFRESH_AFTER
        if code_of(reply) == "NOPERM":  # each refusal is an entry in ACL LOG
            pause = math.inf
        elif message_of(reply).startswith("ERR unknown command"):
            pause = _UNSUPPORTED_PAUSE
        elif not isinstance(reply, Exception):
            epoch, slots, rows = reply
            slots = known.slots if slots is None else slots
            self._table = _Table(node, time.monotonic(), epoch, slots, self._update_leaders(node, rows))
        self._learn_at = time.monotonic() + pause

    def _update_leaders(self, node: Address, rows: list[Any]) -> tuple[Leader | None, ...]:
        """Returns the leader of each group. It remembers former leaders only until they may be verified again."""
        now, known = time.monotonic(), self._leaders
        self._leaders = {name: leader for name, leader in known.items() if leader.verify_at > now}

        def leader_of(host: bytes, port: int, process: int) -> Leader | None:
            name = Address(text(host), port), process
            if name[0] == node:  # a balancer's address, which every node advertises
                return None
            return self._leaders.setdefault(name, known.get(name) or Leader(*name))

        return tuple(leader_of(*row) if row else None for row in rows)

    async def _verify(self, leader: Leader) -> None:
        """Logs in on a connection that the monitor does not see, so that a silent address causes no probes."""
        try:
            conn = self._nodes.connections.create(leader.address, blocking=False)
            conn.required_process = leader.process
            try:
                await conn.exchange([("HELLO",)], [], _TIMEOUT)
            finally:
                conn.abort()
        except redis.RedisError as error:
            log.debug("writes are not routed to %s: %s", leader.address, error)
        else:
            leader.verified = True
