"""Connections to single nodes. This is the only module that uses redis-py's private attributes."""

import contextlib
import socket
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

import redis
import redis.asyncio

from ._protocol import Args

_CONNECT_TIMEOUT = 3.0


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @classmethod
    def parse(cls, address: str) -> "Address":
        host, _, port = address.strip().rpartition(":")
        if not host or "/" in host or not port.isdecimal() or not 0 < int(port) < 65536:
            raise ValueError(f"a node address must be host:port, not {address!r}")
        return cls(host.strip("[]"), int(port))


class Connection(redis.asyncio.Connection):
    """A connection that closes without waiting for the node, which may be frozen."""

    def __del__(self, *args: Any) -> None:
        """Does nothing, because in a forked child redis-py would end the parent's connection."""

    async def open(self) -> None:
        try:
            await self.connect()  # type: ignore[no-untyped-call]
        except redis.ConnectionError as error:
            if not isinstance(cause := error.__context__, OSError):
                raise
            # Older versions of redis-py reduce a TLS failure to "Error 1".
            raise redis.ConnectionError(f"connecting to {Address(self.host, self.port)} failed: {cause}") from cause

    def abort(self) -> None:
        if self._writer and not self._writer.is_closing():
            shut_down(self._writer.get_extra_info("socket"))
            self._writer.transport.abort()
        self._reader = self._writer = None

    async def disconnect(self, *args: Any, **kwargs: Any) -> None:
        self.abort()
        await super().disconnect()

    def usable(self) -> bool:
        return self._reader is not None and not self._reader.at_eof() and self._reader.exception() is None

    async def send(self, commands: list[Args]) -> None:
        await self.send_packed_command(self.pack_commands(commands))

    async def receive(self) -> Any:
        """Returns the next reply, also if it is an error."""
        try:
            return await self.read_response()
        except redis.ResponseError as error:
            return error.with_traceback(None)


class TLSConnection(Connection, redis.asyncio.SSLConnection):
    pass


def shut_down(sock: Any) -> None:
    """Ends a connection even if a forked child has a copy of it, and wakes a thread that reads it."""
    with contextlib.suppress(OSError):
        if isinstance(sock, socket.socket):
            socket.socket.shutdown(sock, socket.SHUT_RDWR)  # SSLSocket's own is not safe beside a reader
        elif sock:
            sock.shutdown(socket.SHUT_RDWR)


def socket_of(conn: Any) -> Any:
    """Returns the socket of a synchronous or asyncio connection, or None if it is not connected."""
    writer = getattr(conn, "_writer", None)
    return writer.get_extra_info("socket") if writer else getattr(conn, "_sock", None)


def sync_pool(tls: bool, options: dict[str, Any], follow: Callable[[Any], Address]) -> redis.ConnectionPool:
    """Returns the pool for pub/sub and WATCH, whose state is tied to a connection. follow chooses the node."""
    base: Any = redis.SSLConnection if tls else redis.Connection

    class Following(base):  # type: ignore[misc]
        def _connect(self) -> Any:
            self.host, self.port = follow(self)
            return super()._connect()

    return redis.ConnectionPool(Following, socket_connect_timeout=_CONNECT_TIMEOUT, **options)


def async_pool(
    tls: bool, options: dict[str, Any], follow: Callable[[Any], Awaitable[Address]]
) -> redis.asyncio.ConnectionPool:
    """Like sync_pool."""
    base: Any = TLSConnection if tls else Connection

    class Following(base):  # type: ignore[misc]
        async def _connect(self) -> None:
            self.host, self.port = await follow(self)
            await super()._connect()

    return redis.asyncio.ConnectionPool(Following, socket_connect_timeout=_CONNECT_TIMEOUT, **options)
