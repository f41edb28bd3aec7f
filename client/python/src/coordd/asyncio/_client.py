"""The asyncio client."""

from collections.abc import AsyncGenerator, Iterable
from typing import Any

import redis.asyncio
import redis.asyncio.client

from .. import _commands
from .._connection import async_pool
from .._nodes import Nodes
from .._sender import DEFAULT_TIMEOUT, Sender
from ._election import Election
from ._held import DEFAULT_TTL, Opening
from ._lease import Lease
from ._lock import Lock
from ._pool import Pool
from ._queue import Queue
from ._watch import Update, watch


def connect(addresses: str | Iterable[str], *, timeout: float = DEFAULT_TIMEOUT, **options: Any) -> Opening["Client"]:
    """Like coordd.connect. Await the result, or use it in async with."""
    sender = Sender(Nodes(addresses, options), timeout)

    async def open_client() -> Client:
        await sender.nodes.open(timeout)
        return Client(sender)

    return Opening(open_client())


class Client(redis.asyncio.Redis):
    """A redis.asyncio.Redis with failover and exactly-once writes. coordd.Client documents the methods."""

    def __init__(self, sender: Sender) -> None:
        nodes = sender.nodes
        super().__init__(connection_pool=async_pool(nodes.tls, nodes.options, nodes.follow))
        self._sender = sender

    async def execute_command(self, *args: Any, **options: Any) -> Any:
        reply = await _commands.send_command(self._sender, args)
        return _commands.parse_command(self._sender, self, (args, options), reply)

    def pipeline(self, transaction: bool = True, shard_hint: str | None = None) -> "Pipeline":
        pipeline = Pipeline(self.connection_pool, self.response_callbacks, transaction, shard_hint)
        pipeline._sender = self._sender
        return pipeline

    def client(self) -> redis.asyncio.Redis:
        return redis.asyncio.Redis(connection_pool=self.connection_pool, single_connection_client=True)

    async def aclose(self, close_connection_pool: bool | None = None) -> None:
        await self._sender.nodes.close()
        await self.connection_pool.disconnect()

    close = aclose  # its name before redis-py 5

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self.aclose()

    def fenced_lock(
        self,
        name: str,
        *,
        ttl: float | None = None,
        wait: float | None = None,
        owner: str | None = None,
        shared: bool = False,
        permits: int | None = None,
        lease: Lease | None = None,
    ) -> Opening[Lock]:
        return Opening(Lock(self._sender, name, ttl, owner, shared, permits, lease)._acquire(wait))

    def lease(self, *, ttl: float = DEFAULT_TTL, name: str | None = None) -> Opening[Lease]:
        return Opening(Lease(self._sender, ttl)._grant(name))

    def election(self, name: str, *, candidate: str | None = None, ttl: float = DEFAULT_TTL) -> Election:
        return Election(self._sender, name, candidate, ttl)

    def pool(self, name: str) -> Pool:
        return Pool(self._sender, name)

    def queue(self, name: str, *, ttl: float = 30, max_tries: int | None = None, retry_delay: float = 1) -> Queue:
        return Queue(self._sender, name, ttl, max_tries, retry_delay)

    def watch_key(self, key: str, *, cursor: str | None = None) -> AsyncGenerator[Update, None]:
        return watch(self._sender, "KEY", key, cursor, self._sender.decode)

    def watch_prefix(self, prefix: str, *, cursor: str | None = None) -> AsyncGenerator[Update, None]:
        return watch(self._sender, "PREFIX", prefix, cursor, self._sender.decode)


class Pipeline(redis.asyncio.client.Pipeline):
    _sender: Sender

    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        if self.watching:
            with _commands.watched_exec():
                return await super().execute(raise_on_error)
        try:
            replies = await _commands.send_pipeline(
                self._sender, self, self.is_transaction or self.explicit_transaction
            )
            return _commands.parse_pipeline(self._sender, self, replies, raise_on_error)
        finally:
            await self.reset()  # type: ignore[no-untyped-call]
