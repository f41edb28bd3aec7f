"""ONCE sessions, and the acknowledgements that free their replies at the server."""

import asyncio
import contextlib
import secrets
from collections.abc import Awaitable, Callable

import redis

from ._nodes import Nodes
from ._request import Request

_IDLE_AFTER = 0.5
_SMALL_REPLY = 16  # bytes; less than the session itself takes, so not worth a log entry to free


class Session:
    """One call uses it at a time, so each call acknowledges the earlier ones in its group."""

    def __init__(self) -> None:
        self.name = secrets.token_urlsafe(16).encode()
        self.seq = 0
        self.to_acknowledge = 0  # the last seq that may have left a large reply


class Sessions:
    """Any thread may call begin and end."""

    def __init__(self, nodes: Nodes, send: Callable[[list[Request]], Awaitable[None]]) -> None:
        self._nodes, self._send = nodes, send
        self._idle: list[Session] = []
        self._unacknowledged: set[Session] = set()
        self._sweeper: asyncio.Task[None] | None = None
        self.server_full = asyncio.Event()

    def take(self) -> Session:
        try:
            return self._idle.pop()
        except IndexError:
            return Session()

    def put(self, session: Session) -> None:
        self._idle.append(session)

    def begin(self, requests: list[Request]) -> Session:
        session: Session = requests[0].lent or self.take()
        for request in requests:
            request.session = session.name
            request.seq = session.seq = session.seq + 1
        return session

    def end(self, session: Session, requests: list[Request]) -> None:
        reply = requests[0].reply
        small = reply is None or type(reply) is int or (type(reply) is bytes and len(reply) <= _SMALL_REPLY)
        if len(requests) > 1 or not requests[0].done or not small:
            session.to_acknowledge = max(session.to_acknowledge, requests[-1].seq)  # a lock's waits overlap
            if session not in self._unacknowledged:
                self._unacknowledged.add(session)
                self._nodes.soon(self._start_sweeper)
        if not requests[0].lent:
            self.put(session)

    def _start_sweeper(self) -> None:
        if not self._nodes.closed and (self._sweeper is None or self._sweeper.done()):
            self._sweeper = self._nodes.spawn(self._sweep())

    def _snapshot(self) -> set[tuple[Session, int]]:
        return {(session, session.to_acknowledge) for session in self._unacknowledged.copy()}

    async def _sweep(self) -> None:
        while before := self._snapshot():
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_IDLE_AFTER):
                    await self.server_full.wait()
            due = self._snapshot() if self.server_full.is_set() else self._snapshot() & before
            self.server_full.clear()
            await self._acknowledge(due)

    async def acknowledge_all(self) -> None:
        await self._acknowledge(self._snapshot())

    async def _acknowledge(self, due: set[tuple[Session, int]]) -> None:
        if not due:
            return
        # A command that acknowledges itself never runs.
        requests = [Request(("ONCE", s.name, n, n, "PERSIST", s.name), wrap=False, idempotent=True) for s, n in due]
        await self._send(requests)
        for (session, seq), request in zip(due, requests, strict=True):
            if not isinstance(request.reply, redis.ConnectionError):
                self._unacknowledged.discard(session)
                if session.to_acknowledge != seq:  # checked afterwards, because end may be running
                    self._unacknowledged.add(session)
