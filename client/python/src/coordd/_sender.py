"""Sends commands until they are answered. ONCE makes the repetition of a write safe."""

import asyncio
import contextlib
import dataclasses
import random
import secrets
import time
from collections.abc import Sequence
from typing import Any

import redis

from . import _protocol as protocol
from ._connection import Address, Connection
from ._nodes import Nodes, is_temporary
from ._protocol import Args, code_of, message_of
from .errors import ClosedError, UnavailableError, UnknownOutcomeError

DEFAULT_TIMEOUT = 30.0
_REPLY_TIMEOUT = 15.0  # above the server's request-timeout
_MAX_CALLS = 64  # at a time, and as many renewals; calls that block at the server do not count
_NO_ONCE = (
    "unknown command 'ONCE'",
    "'once' ",
    "EXECABORT Transaction discarded because of: 'once' ",
    "ONCE cannot wrap",
)


@dataclasses.dataclass
class Request:
    """A command, or a transaction if args is EXEC."""

    args: Args
    queued: Sequence[Args] | None = None  # between MULTI and EXEC
    wrap: bool = True  # in ONCE
    idempotent: bool = False  # may be repeated without ONCE
    seq: int = 0
    may_have_run: bool = False  # in an attempt that got no answer
    done: bool = False
    reply: Any = None  # until done, the last failure

    def finish(self, reply: Any) -> None:
        self.done, self.reply = True, protocol.typed(reply)

    def give_up(self, closed: bool = False) -> None:
        cause = self.reply
        name, why = protocol.name_of(self.args), message_of(cause) or cause or "all connections were busy"
        if self.may_have_run and not self.idempotent:
            self.finish(UnknownOutcomeError(f"{name} ran once or not at all: {why}"))
        elif closed:
            self.finish(ClosedError("the client was closed during the call"))
        else:
            self.finish(UnavailableError(f"no node served {name}: {why}"))
        self.reply.__cause__ = cause

    def fail(self, error: Exception, may_have_run: bool) -> None:
        """Records a failed attempt, which ends the request if it cannot be repeated."""
        self.reply = error
        self.may_have_run |= may_have_run
        if may_have_run and not self.wrap and not self.idempotent:
            self.give_up()


@dataclasses.dataclass
class _Session:
    """A ONCE session. One call uses it at a time, so each call acknowledges all earlier ones."""

    name: str = dataclasses.field(default_factory=lambda: secrets.token_urlsafe(16))
    seq: int = 0
    acked: int = 0

    def begin(self, requests: list[Request]) -> None:
        self.acked = self.seq
        for request in requests:
            request.seq = self.seq = self.seq + 1

    def commands(self, request: Request) -> list[Args]:
        last = ("ONCE", self.name, request.seq, self.acked, *request.args) if request.wrap else request.args
        return [last] if request.queued is None else [("MULTI",), *request.queued, last]


class Sender:
    def __init__(self, nodes: Nodes, timeout: float) -> None:
        protocol.millis("timeout", timeout)
        self.nodes = nodes
        self.timeout = timeout
        self._sessions: list[_Session] = []  # idle
        self._calls = asyncio.Semaphore(_MAX_CALLS)
        self._renewals = asyncio.Semaphore(_MAX_CALLS)

    def request(self, args: Args) -> Request:
        """Classifies a caller's command."""
        args = protocol.split_name(args)
        name = protocol.name_of(args)
        idempotent = name in protocol.IDEMPOTENT
        return Request(args, wrap=not idempotent and name not in protocol.UNWRAPPABLE, idempotent=idempotent)

    async def call(self, *args: Any) -> Any:
        """Runs a command and returns its undecoded reply."""
        return await self.result(self.request(args))

    async def renew(self, *args: Any) -> Any:
        """Runs an idempotent command on a reserved connection, without using the server's memory for ONCE."""
        return await self.result(Request(args, wrap=False, idempotent=True), reserved=True)

    async def release(self, *args: Any) -> bool:
        """Runs UNLOCK, ACK or the like, and returns whether there was anything to release."""
        request = Request(args, idempotent=True)
        await self.send([request])
        if request.reply == 0 or code_of(request.reply) == "NOLEASE":
            return request.may_have_run and not request.wrap  # an earlier attempt may have released it
        if isinstance(request.reply, Exception):
            raise request.reply
        return True

    def decode(self, reply: Any) -> Any:
        """Applies decode_responses."""
        if isinstance(reply, list):
            return [self.decode(element) for element in reply]
        if isinstance(reply, dict):
            return {self.decode(name): self.decode(value) for name, value in reply.items()}
        if isinstance(reply, set):
            return {self.decode(element) for element in reply}
        return self.nodes.encoder.decode(reply)

    async def result(self, request: Request, reserved: bool = False) -> Any:
        await self.send([request], reserved)
        if isinstance(request.reply, Exception):
            raise request.reply
        return request.reply

    async def send(self, requests: list[Request], reserved: bool = False) -> None:
        """Runs requests in order and sets their replies."""
        self.nodes.bind()
        start = 0
        for end, request in enumerate(requests, 1):
            # A command that may have to be resent without ONCE ends its batch, so that none overtakes it.
            if end == len(requests) or protocol.may_span_groups(request.args):
                await self._send_batch(requests[start:end], reserved)
                start = end

    async def _send_batch(self, requests: list[Request], reserved: bool) -> None:
        block = sum(protocol.block_time(request.args) for request in requests)
        deadline = time.monotonic() + self.timeout
        async with contextlib.nullcontext() if block else self._renewals if reserved else self._calls:
            session = self._sessions.pop() if self._sessions else _Session()
            try:
                session.begin(requests)
                await self._repeat(session, requests, deadline, block, reserved)
            finally:
                self._sessions.append(session)

    async def _repeat(
        self, session: _Session, requests: list[Request], deadline: float, block: float, reserved: bool
    ) -> None:
        pending, moved, pause = requests, None, 0.01
        while not self.nodes.closed and (started := time.monotonic()) < deadline:
            self.nodes.watch()
            timeout = block + min(_REPLY_TIMEOUT * len(pending), deadline - started)
            sent = await self._attempt(session, pending, moved or self.nodes.current, timeout, reserved)
            if sent and not any(code_of(request.reply) == "CLUSTERDOWN" for request in pending):
                deadline += min(block, time.monotonic() - started)  # waiting as asked does not count
            _keep_order(pending)
            count, pending = len(pending), [request for request in pending if not request.done]
            if not pending:
                return
            failure, redirected_in_vain = pending[0].reply, moved and len(pending) == count
            moved = Address.parse(str(failure).split()[-1]) if code_of(failure) == "MOVED" else None
            if not _needs_bare(pending[0], failure) and (not moved or redirected_in_vain):
                self.nodes.watch(failed=True)
                await asyncio.sleep(random.uniform(pause / 2, pause))
                pause = min(2 * pause, 0.2)
        for request in pending:
            request.give_up(self.nodes.closed)

    async def _attempt(
        self, session: _Session, requests: list[Request], address: Address, timeout: float, reserved: bool
    ) -> bool:
        """Tries requests once. Returns whether they were sent."""
        sent, received = False, 0
        try:
            async with self.nodes.connection(address, timeout, reserved) as conn:
                sent = True
                await conn.send([command for request in requests for command in session.commands(request)])
                for request in requests:
                    self._handle(request, await _receive(conn, request))
                    received += 1
        except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError) as error:  # the last, of AUTH or SELECT
            for request in requests[received:]:
                if not is_temporary(error) and not request.may_have_run:
                    request.finish(error)
                else:
                    request.fail(error, may_have_run=sent)
        return sent

    def _handle(self, request: Request, reply: Any) -> None:
        code = code_of(reply)
        if code in protocol.TEMPORARY or (code == "UNBLOCKED" and protocol.name_of(request.args) == "CHANGES"):
            request.fail(reply, may_have_run=False)
        elif code == "UNKNOWN":
            request.fail(reply, may_have_run=True)
        elif request.wrap and _needs_bare(request, reply):
            request.wrap = False
            request.may_have_run &= code != "CROSSSLOT"  # earlier attempts were refused too
            request.fail(reply, may_have_run=request.may_have_run)
        elif code in ("EXECABORT", "NOPERM", "STALE") and request.may_have_run and not request.idempotent:
            request.reply = reply
            request.give_up()
        else:
            request.finish(reply)


def _needs_bare(request: Request, reply: Any) -> bool:
    """Whether reply says that the command can run only without ONCE."""
    message = message_of(reply)
    if message.startswith("CROSSSLOT"):
        return protocol.may_span_groups(request.args)
    return message.startswith(_NO_ONCE) or (request.idempotent and message.startswith("OOM ONCE"))


async def _receive(conn: Connection, request: Request) -> Any:
    if request.queued is None:
        return await conn.receive()
    *queued, reply = [await conn.receive() for _ in range(len(request.queued) + 2)]
    if code_of(reply):
        conn.abort()  # if ONCE was refused, the transaction is still open
    errors = [error for error in queued if code_of(error)]
    if code_of(reply) != "EXECABORT" or not errors:
        return reply
    return reply if request.may_have_run and code_of(errors[0]) not in protocol.TEMPORARY else errors[0]


def _keep_order(requests: list[Request]) -> None:
    """Gives up the failed requests of a pipeline that a later write has overtaken.

    A redirected request belongs to another group than the later write, so their order is not observable.
    """
    overtaken = False
    for request in reversed(requests):
        if request.done:
            overtaken |= not request.idempotent and not isinstance(request.reply, Exception)
        elif overtaken and code_of(request.reply) in ("BUSY", "CLUSTERDOWN", "TRYAGAIN", "UNKNOWN"):
            request.give_up()
