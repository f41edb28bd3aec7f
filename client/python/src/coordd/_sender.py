"""Sends commands until they are answered. ONCE makes the repetition of a write safe.

Both interfaces use these coroutines. On a thread other than the event loop's they block, and never suspend.
"""

import asyncio
import random
import sys
import time
from typing import Any

import redis

from . import _protocol as protocol
from ._batches import Batches
from ._config import Address, Config
from ._connection import Connection
from ._fallback import Fallbacks
from ._leader import MIN_TIME_LEFT
from ._nodes import Nodes, is_temporary
from ._protocol import Args, code_of
from ._redials import NotDialedError
from ._refusals import Refusals
from ._renewer import Renewer
from ._request import Request, keep_order
from ._routes import Routes
from ._sessions import Session, Sessions
from ._waiters import Waiters
from .errors import ServerTooOldError

_REPLY_TIMEOUT = 15.0  # above the server's request-timeout
_MAX_CALLS = 64  # at a time on an event loop, and as many reserved; calls that block at the server do not count
_ACKNOWLEDGE_TIMEOUT = 1.0
_FULL_TIMEOUT = 3.0  # how long a write waits for clients to free ONCE's memory
_PROMPT_REDIRECT = 0.2  # a later MOVED may have ended a wait


class Sender:
    def __init__(self, config: Config) -> None:
        self.nodes = Nodes(config)
        self.sessions = Sessions(self.nodes, lambda requests: self._repeat(requests, _ACKNOWLEDGE_TIMEOUT, 0, True))
        self.routes = Routes(self.nodes)
        self.waiters = Waiters()
        self.refusals = Refusals()
        self.fallbacks = Fallbacks(self.nodes, self.call)
        self._encoder = self.nodes.connections.encoder
        self._calls = asyncio.Semaphore(_MAX_CALLS)
        self._reserved_calls = asyncio.Semaphore(_MAX_CALLS)
        batches = Batches(self.nodes, lambda requests: self._repeat(requests, config.timeout, 0, True))
        self.renewer = Renewer(batches, self.call_reserved)

    @property
    def _timeout(self) -> float:
        """Short during interpreter shutdown, when no thread is left to find another node."""
        timeout = self.nodes.config.timeout
        return min(timeout, protocol.GRACE) if sys.is_finalizing() else timeout

    async def close(self) -> None:
        try:
            await self.sessions.acknowledge_all()
        finally:
            await self.nodes.close()
            await self.routes.disconnect()

    def request(self, args: Args) -> Request:
        """Classifies a caller's command."""
        args = protocol.split_name(args)
        name = args[0]
        if name in protocol.IDEMPOTENT:
            return Request(args, None, False, True)
        if name in protocol.STATEFUL:
            harmless = ["HELLO"], ["SELECT", str(self.nodes.config.options.get("db", 0))]
            if list(map(protocol.text, args)) not in harmless:
                raise redis.DataError(f"{name} would change a connection that calls share; {protocol.STATEFUL[name]}")
            return Request(args, wrap=False, idempotent=True)
        if name == "CLIENT" and [protocol.text(arg).upper() for arg in args[1:]] in protocol.SILENCING:
            raise redis.DataError("CLIENT REPLY would change a connection that calls share; use client")
        return Request(args, None, name not in protocol.UNWRAPPABLE)

    async def call(self, *args: Any) -> Any:
        """Runs a command and returns its undecoded reply."""
        return await self.result(self.request(args))

    async def call_reserved(self, *args: Any) -> Any:
        """Runs an idempotent command on a reserved connection, without using the server's memory for ONCE."""
        return await self.result(Request(args, wrap=False, idempotent=True), reserved=True)

    async def release(self, *args: Any, session: Session | None = None, route_key: str | None = None) -> bool:
        """Runs UNLOCK, ACK or the like, and returns whether there was anything to release."""
        request = Request(args, idempotent=True, route_key=route_key, lent=session)
        await self.send([request])
        if request.reply == 0 or code_of(request.reply) == "NOLEASE":
            return request.may_have_run_twice  # an earlier attempt may have released it
        if isinstance(request.reply, Exception):
            raise request.reply
        return True

    def decode(self, reply: Any) -> Any:
        """Applies decode_responses."""
        if not self._encoder.decode_responses:
            return reply
        if isinstance(reply, list):
            return [self.decode(element) for element in reply]
        if isinstance(reply, dict):
            return {self.decode(name): self.decode(value) for name, value in reply.items()}
        if isinstance(reply, set):
            return {self.decode(element) for element in reply}
        return self._encoder.decode(reply)

    async def result(self, request: Request, reserved: bool = False) -> Any:
        await self.send([request], reserved)
        if isinstance(request.reply, Exception):
            raise request.reply
        return request.reply

    async def send(self, requests: list[Request], reserved: bool = False) -> None:
        """Runs requests in order and sets their replies."""
        self.nodes.bind()
        if len(requests) == 1 and requests[0].args[0] == "XREAD":
            await self._resolve_positions(requests[0])
        start = 0
        for end, request in enumerate(requests, 1):
            # A command that may have to be resent without ONCE ends its batch, so that none overtakes it.
            if end == len(requests) or protocol.may_span_groups(request.args):
                await self._send_batch(requests[start:end], reserved)
                start = end

    async def send_on(self, conn: Connection, commands: list[Args]) -> list[Any]:
        """Sends commands once, on the connection of a WATCH."""
        if not conn.usable():
            raise redis.ConnectionError(f"the connection to {conn.address} was lost")
        replies: list[Any] = []
        block = protocol.block_time(commands[0])
        await self.nodes.exchange(conn, commands, replies, block + self._timeout)
        return replies

    async def _resolve_positions(self, xread: Request) -> None:
        """Replaces "$" and "+" with IDs, so that a repeat skips nothing."""
        positions = protocol.relative_positions(xread.args)
        lookups = [self.request(("XREVRANGE", key, "+", "-", "COUNT", 1)) for key in positions.values()]
        await self.send(lookups)
        args = list(xread.args)
        for index, lookup in zip(positions, lookups, strict=True):
            if isinstance(lookup.reply, redis.ResponseError):
                return
            if isinstance(lookup.reply, Exception):
                raise lookup.reply
            if not lookup.reply:
                args[index] = "0-0"
            elif protocol.text(args[index]) == "$":
                args[index] = lookup.reply[0][0]
        xread.args, xread.resolved = args, True

    async def _send_batch(self, requests: list[Request], reserved: bool) -> None:
        block, wrapped = 0.0, False
        for request in requests:
            block += protocol.block_time(request.args)
            wrapped |= request.wrap
        timeout, limit, session = self._timeout, None, None
        if not block and not self.nodes.blocking():
            limit = self._reserved_calls if reserved else self._calls
            queued = time.monotonic()
            await limit.acquire()
            timeout -= time.monotonic() - queued
        try:
            session = self.sessions.begin(requests) if wrapped else None
            pending, key = requests, requests[0].route_key
            if key is not None and timeout >= MIN_TIME_LEFT and (leader := self.routes.leader_for(key)):
                await leader.attempt(requests)  # its time is not taken from the timeout
                pending = [request for request in requests if not request.done]
            if pending:
                await self._repeat(pending, timeout, block, reserved)
        finally:
            if session:
                self.sessions.end(session, requests)
            if limit:
                limit.release()

    async def _repeat(self, pending: list[Request], timeout: float, block: float, reserved: bool) -> None:
        moved, pause, full_for = None, 0.01, 0.0
        while not self.nodes.closed and timeout > 0 and full_for < _FULL_TIMEOUT:
            started, limit = time.monotonic(), block + min(_REPLY_TIMEOUT * len(pending), timeout)
            sent = await self._attempt(pending, moved or self.nodes.current, limit, reserved)
            if len(pending) == 1 and pending[0].done:
                return
            if block and sent:
                waited = time.monotonic() - started
                if not any(code_of(request.reply) == "CLUSTERDOWN" for request in pending):
                    timeout += min(block, waited)  # waiting as asked does not count
                _end_relative_reads(pending, waited)
            keep_order(pending)
            count, pending = len(pending), [request for request in pending if not request.done]
            if not pending:
                return
            failure, redirected_in_vain = pending[0].reply, moved and len(pending) == count
            if code_of(failure) == "MOVED":
                moved = Address.parse(str(failure).split()[-1])
            else:
                moved = None if moved else self.nodes.overflow(failure)
            if not pending[0].needs_bare(failure) and (not moved or redirected_in_vain):
                delay, pause = random.uniform(pause / 2, pause), min(2 * pause, 0.2)
                if code_of(failure) == "OOM":
                    self.nodes.soon(self.sessions.server_full.set)
                    full_for += delay
                elif not isinstance(failure, NotDialedError):
                    self.nodes.watch(failed=True)
                if self.nodes.blocking():
                    time.sleep(delay)
                else:
                    await asyncio.sleep(delay)
            timeout -= time.monotonic() - started
        for request in pending:
            request.give_up(self.nodes.closed)

    async def _attempt(self, requests: list[Request], address: Address, timeout: float, reserved: bool) -> bool:
        """Tries requests once, and returns whether they were sent."""
        nodes, first, conn = self.nodes, requests[0], None
        commands: list[Args] = []
        replies: list[Any] = []
        for request in requests:
            commands += request.commands(acked=first.seq - 1)
        try:
            conn = nodes.connections.take(address, nodes.blocking(), reserved)
            await nodes.exchange(conn, commands, replies, timeout)
        except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError, ServerTooOldError) as error:
            sent = conn is not None and conn.sent and not protocol.is_full(error)
            final = not is_temporary(error)  # such as a refusal of AUTH or SELECT
            for request in _deliver(requests, replies):
                if final and not request.may_have_run:
                    request.finish(error)
                else:
                    request.fail(error, may_have_run=sent)
            return sent
        _deliver(requests, replies)
        if not requests[-1].done and code_of(requests[-1].reply) == "CLUSTERDOWN":
            nodes.note_refusal(conn)
        if first.queued is not None and code_of(replies[-1]):
            conn.abort()  # if ONCE was refused, the transaction is still open
        elif first.args[0] == "WATCH" and not code_of(replies[0]):
            first.connection = conn
        else:
            nodes.connections.put(conn)
        return True


def _deliver(requests: list[Request], replies: list[Any]) -> list[Request]:
    """Gives the requests their replies, and returns those that have none."""
    start = 0
    for index, request in enumerate(requests):
        end = start + (1 if request.queued is None else len(request.queued) + 2)
        if end > len(replies):
            return requests[index:]
        request.receive(replies[start:end])
        start = end
    return []


def _end_relative_reads(requests: list[Request], waited: float) -> None:
    """Fails the reads from "$" that may have been waiting."""
    for request in requests:
        if request.done or request.resolved or (code_of(request.reply) == "MOVED" and waited < _PROMPT_REDIRECT):
            continue
        if protocol.relative_positions(request.args):
            request.finish(redis.ConnectionError(f"resending {request.args[0]} could skip entries: {request.reply}"))
