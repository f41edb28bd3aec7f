"""The redis-py pool of the asyncio client. coordd._connection_pool documents the classes."""

import asyncio
from collections.abc import Iterable
from typing import Any, Self

import redis.asyncio
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff

from .._config import Config
from .._connection import AsyncConnection
from .._protocol import STREAMING, Unpacked, split_name
from .._relay import Relay, WatchGuard
from .._sender import Sender

_CONNECT_TIMEOUT = 3.0
_NO_RETRY = Retry(NoBackoff(), 0)


class PooledConnection(AsyncConnection):
    dedicated = False

    def __init__(self, **kwargs: Any) -> None:
        config = Config.from_pool(type(self), kwargs)
        super().__init__(**config.connection_options(config.seeds[0]))
        self.relay = Relay(Sender(config))  # a ConnectionPool replaces the sender with its own
        self._guard = WatchGuard()

    @property
    def retry(self) -> Any:
        return _NO_RETRY

    @retry.setter
    def retry(self, ignored: Any) -> None:
        pass

    @property
    def _direct(self) -> bool:
        return bool(self.dedicated or self.is_connected or self._connect_callbacks)

    async def _connect(self) -> None:
        await self.relay.sender.nodes.follow(self)
        async with asyncio.timeout(_CONNECT_TIMEOUT):
            await super()._connect()

    async def connect(self) -> None:
        self.relay.reset()
        if self.dedicated or self._connect_callbacks:
            await super().connect()  # type: ignore[no-untyped-call]
        elif self.is_connected:
            await self.disconnect()

    async def disconnect(self, *args: Any, **kwargs: Any) -> None:
        self.relay.reset()
        self.following = False
        await super().disconnect()

    async def can_read(self, *args: Any, **kwargs: Any) -> Any:
        return self._direct and await super().can_read(*args, **kwargs)  # type: ignore[misc]

    async def can_read_destructive(self) -> Any:  # its name in some versions of redis-py
        return self._direct and await super().can_read_destructive()  # type: ignore[no-untyped-call]

    def pack_commands(self, commands: Iterable[Any]) -> Any:
        commands = Unpacked(commands)
        if not self._direct:
            return commands
        self._guard.note(commands)
        return super().pack_commands(commands)

    async def send_command(self, *args: Any, **kwargs: Any) -> None:
        if self._direct or split_name(args)[0] in STREAMING:
            self._guard.note([args])
            await super().send_command(*args, **kwargs)
        else:
            await self.relay.send([args])

    async def send_packed_command(self, command: Any, check_health: bool = True) -> None:
        if isinstance(command, Unpacked):
            await self.relay.send(command)
        else:
            await super().connect()  # type: ignore[no-untyped-call]
            await super().send_packed_command(command, check_health)

    async def read_response(self, disable_decoding: bool = False, *args: Any, **kwargs: Any) -> Any:
        if not self._direct:
            return self.relay.read(disable_decoding)
        try:
            return await super().read_response(disable_decoding, *args, **kwargs)
        except redis.ConnectionError as error:
            self._guard.note_break(error)
            raise


class ConnectionPool(redis.asyncio.ConnectionPool):
    """A pool with failover and exactly-once writes, for libraries that make their own redis.asyncio.Redis."""

    _dedicated = False

    def __init__(self, **kwargs: Any) -> None:
        self._config = Config.from_kwargs(**kwargs)
        self._sender = Sender(self._config)
        super().__init__(PooledConnection, max_connections=2**31, **self._config.to_kwargs())

    @classmethod
    def from_url(cls, url: str, **kwargs: Any) -> Self:
        """Takes the addresses and options of connect."""
        return cls(**Config.from_url(url, kwargs).to_kwargs())

    def make_connection(self) -> Any:
        conn = super().make_connection()  # type: ignore[no-untyped-call]
        conn.relay.sender, conn.dedicated = self._sender, self._dedicated
        return conn

    async def disconnect(self, inuse_connections: bool = True) -> None:
        await super().disconnect(inuse_connections)
        if inuse_connections and not self._dedicated:
            await self._sender.sessions.acknowledge_all()
            await self._sender.routes.disconnect()
            await self._sender.nodes.disconnect()
