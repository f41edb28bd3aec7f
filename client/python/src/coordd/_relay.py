"""Runs through a Sender what redis-py would write to a pooled connection. Transactions under WATCH run here."""

import collections
from collections.abc import Iterable
from typing import Any

import redis

from . import _protocol as protocol
from ._connection import Connection
from ._protocol import Args, code_of
from ._request import Request
from ._sender import Sender
from .errors import UnknownOutcomeError


class WatchGuard:
    """Does for a connection with a socket of its own what Relay does: a write under WATCH is never a WatchError."""

    def __init__(self) -> None:
        self._watching = False
        self._writes = False  # the last request has a write under WATCH

    def note(self, commands: Iterable[Args]) -> None:
        self._writes = False
        for name, *_ in map(protocol.split_name, commands):
            if name in ("DISCARD", "EXEC", "UNWATCH", "WATCH"):
                self._watching = name == "WATCH"
            elif self._watching and name not in protocol.IDEMPOTENT:
                self._writes = True

    def note_break(self, error: redis.ConnectionError) -> None:
        """Raises if the reply to a write under WATCH was lost."""
        self._watching = False
        if self._writes:
            raise UnknownOutcomeError(f"the write under WATCH ran once or not at all: {error}") from error


class Relay:
    """redis-py turns a ConnectionError under WATCH into a WatchError, after which a transaction starts again."""

    def __init__(self, sender: Sender) -> None:
        self.sender = sender
        self.replies: collections.deque[Any] = collections.deque()
        self._watching: Connection | None = None
        self._last_redirect = ""

    def reset(self) -> None:
        self.replies.clear()
        if conn := self._watching:
            self._watching = None
            conn.abort()

    def read(self, disable_decoding: bool) -> Any:
        if not self.replies:
            raise redis.RedisError("no command is waiting for its reply")
        if isinstance(reply := self.replies.popleft(), Exception):
            raise protocol.typed(reply)
        return reply if disable_decoding else self.sender.decode(reply)

    async def send(self, commands: list[Args]) -> None:
        commands = [protocol.split_name(command) for command in commands]
        if not commands:
            return
        transaction = commands[0][0] == "MULTI" and commands[-1][0] == "EXEC"
        if len(commands) == 1 and commands[0][0] in ("WATCH", "UNWATCH"):
            requests = [Request(commands[0], wrap=False, idempotent=True)]
        else:
            requests = [self.sender.request(command) for command in (commands[1:-1] if transaction else commands)]
        if self._watching:
            writes = transaction or not all(request.idempotent for request in requests)
            self.replies += await self._send_watching(self._watching, commands, writes)
        elif commands == [("UNWATCH",)]:  # after a failure, which has ended the WATCH
            self.replies.append(b"OK")
        elif transaction:
            results = await self.sender.result(Request.transaction(commands[1:-1]))
            self.replies += [b"OK", *[b"QUEUED"] * len(requests), results]
        else:
            await self.sender.send(requests)
            self._watching = requests[0].connection
            replies = [request.reply for request in requests]
            protocol.check_complete(replies)
            self.replies += replies

    async def _send_watching(self, conn: Connection, commands: list[Args], writes: bool) -> list[Any]:
        last = commands[-1]
        if writes:  # a node that has failed since the last command must not make the outcome unknown
            await self.sender.send_on(conn, [("PING",)])
        try:
            replies = await self.sender.send_on(conn, commands)
        except (redis.ConnectionError, redis.TimeoutError) as error:
            if writes:
                raise UnknownOutcomeError(f"{last[0]} ran once or not at all: {error}") from error
            raise
        error_reply = next(filter(code_of, replies), None)
        if last[0] in ("EXEC", "UNWATCH"):
            self._watching = None
            if error_reply:
                conn.abort()
            self.sender.nodes.connections.put(conn)
        code = protocol.cluster_code(last, error_reply)
        if code == "MOVED":
            previous, self._last_redirect = self._last_redirect, str(error_reply)
            if previous == self._last_redirect:  # not a new leader, but a key of another group than the watched ones
                return replies
        elif last[0] == "EXEC":
            self._last_redirect = ""
        if code in protocol.TEMPORARY:
            raise redis.ConnectionError(protocol.message_of(error_reply))
        return replies
