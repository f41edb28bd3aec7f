"""A server process that leads a Raft group, and the connections to it.

They are kept apart from those of Nodes, so that a failing route causes no probes and no report of an outage.
"""

import asyncio
import contextlib
import math
import time

import redis

from ._config import Address
from ._connection import Connection
from ._nodes import Nodes
from ._protocol import code_of
from ._request import Request

ATTEMPT_TIMEOUT = 0.2
MIN_TIME_LEFT = 1.0  # a call with less is not routed
_VERIFY_TIMEOUT = 3.0
_DROPPED_PAUSE = 1.0
_MAX_CONNECTIONS = 32
_MAX_IDLE_TIME = 5.0


class Leader:
    """Any thread may call attempt and drop. As in Connections, each change is one atomic operation."""

    def __init__(self, nodes: Nodes, address: Address, process: int) -> None:
        self._nodes, self._address, self._process = nodes, address, process
        self._ip = ""  # that verify has reached
        self._used_at: dict[Connection, float] = {}  # of all open connections; infinite during the first attempt
        # By whether they block. The latest is used first, so that the surplus of a burst expires.
        self._idle: dict[bool, list[Connection]] = {False: [], True: []}
        self.verified = False
        self.verify_at = -math.inf  # the earliest time

    async def verify(self) -> None:
        """Logs in, because behind NAT the address may reach another process, or none."""
        with contextlib.suppress(redis.RedisError):
            conn = self._nodes.connections.create(self._address, blocking=False)
            conn.required_process = self._process
            try:
                await conn.exchange([("HELLO",)], [], _VERIFY_TIMEOUT)
            finally:
                conn.abort()
            self._ip = conn.ip
            self.verified = True

    def drop(self) -> None:
        """Stops using it until it has been verified again."""
        if self.verified:
            self.verify_at = time.monotonic() + _DROPPED_PAUSE
            self.verified = False
        for conn in self._used_at.copy():
            self._close_if_idle(conn)

    async def attempt(self, requests: list[Request]) -> None:
        """Finishes the requests that succeed here. The others have to be sent to the current node."""
        if not (conn := self._take()):
            return
        commands = [command for request in requests for command in request.commands(acked=requests[0].seq - 1)]
        replies: list[object] = []
        try:
            with contextlib.suppress(redis.RedisError):
                await conn.exchange(commands, replies, ATTEMPT_TIMEOUT)
        finally:  # also after a cancellation, or callers with short deadlines would never leave a silent leader
            if len(replies) == len(requests) and not any(map(code_of, replies)):
                self._put(conn)
            else:
                self._close(conn)
                self.drop()
        for request, reply in zip(requests, replies, strict=False):
            if not code_of(reply):
                request.finish(reply)
            request.may_have_run = code_of(reply) == "UNKNOWN"  # the leader itself got no reply
        for request in requests[len(replies) :]:
            request.may_have_run = conn.sent

    def _take(self) -> Connection | None:
        """Returns None if all connections are in use."""
        blocking = self._nodes.blocking()
        with contextlib.suppress(IndexError):
            while not (conn := self._idle[blocking].pop()).usable():
                self._close(conn)
            return conn
        conn = self._nodes.connections.create(self._address, blocking)
        conn.required_process, conn.ip, conn.idle_list = self._process, self._ip, self._idle[blocking]
        self._used_at[conn] = math.inf
        if len(self._used_at) > _MAX_CONNECTIONS:  # checked afterwards, because other threads may be adding theirs
            del self._used_at[conn]
            return None
        self._nodes.soon(lambda: asyncio.get_running_loop().call_later(ATTEMPT_TIMEOUT, self._expire, conn))
        return conn

    def _put(self, conn: Connection) -> None:
        self._used_at[conn] = time.monotonic()
        conn.idle_list.append(conn)
        if not self.verified:  # checked afterwards, because drop may be running
            self._close_if_idle(conn)

    def _close(self, conn: Connection) -> None:
        del self._used_at[conn]
        conn.abort()

    def _expire(self, conn: Connection) -> None:
        """Enforces the time limits of conn. It runs on the event loop until conn is closed."""
        if (used_at := self._used_at.get(conn)) is None:
            return
        if used_at == math.inf:  # a blocking connection limits each step of its opening, but not their sum
            conn.interrupt()
        elif time.monotonic() - used_at >= _MAX_IDLE_TIME:
            self._close_if_idle(conn)
        asyncio.get_running_loop().call_later(_MAX_IDLE_TIME / 2, self._expire, conn)

    def _close_if_idle(self, conn: Connection) -> None:
        with contextlib.suppress(ValueError):  # it is in use
            conn.idle_list.remove(conn)
            del self._used_at[conn]
            self._nodes.soon(lambda: self._nodes.connections.retire(conn))
