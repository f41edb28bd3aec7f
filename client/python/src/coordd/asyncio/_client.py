"""The asyncio client."""

from collections.abc import AsyncGenerator, Callable, Iterable
from typing import Any, Self, Unpack

import redis.asyncio
import redis.asyncio.client

from .. import _commands
from .._config import DEFAULT_TIMEOUT, Config, Options
from .._names import process_name
from .._protocol import Duration
from .._sender import Sender
from ._connection_pool import ConnectionPool
from ._election import Election
from ._held import DEFAULT_TTL, Opening
from ._item import Item
from ._lease import Lease
from ._lock import Lock
from ._pool import Pool
from ._queue import Queue
from ._source import DEFAULT_TRIES
from ._watch import Update, watch


def connect(
    addresses: str | Iterable[str], *, timeout: Duration = DEFAULT_TIMEOUT, **options: Unpack[Options]
) -> Opening["Client"]:
    """Like coordd.connect. Await the result, or use it in async with."""
    sender = Sender(Config.parse(addresses, timeout, options))

    async def open_client() -> Client:
        await sender.nodes.open()
        pool = ConnectionPool(**sender.nodes.known().to_kwargs())
        pool._sender = sender
        client = Client(connection_pool=pool)
        client._owns_pool = client._closes_for_good = True
        return client

    return Opening(open_client())


class Client(redis.asyncio.Redis):
    """A redis.asyncio.Redis with failover and exactly-once writes. coordd.Client documents the methods."""

    connection = None  # for the __del__ of redis-py 4.3, if __init__ has refused an option
    _closes_for_good = False
    _dedicated_pool: ConnectionPool | None = None

    def __init__(
        self, host: str = "localhost", port: int = 6379, db: int = 0, *, connection_pool: Any = None, **options: Any
    ) -> None:
        """Takes the arguments of redis.Redis, and connects at the first command."""
        self._owns_pool = not isinstance(connection_pool, ConnectionPool)
        if connection_pool is None:
            connection_pool = ConnectionPool(host=host, port=port, db=db, **options)
        elif self._owns_pool:
            config = Config.from_pool(connection_pool.connection_class, connection_pool.connection_kwargs)
            connection_pool = ConnectionPool(**config.to_kwargs())
        super().__init__(connection_pool=connection_pool)
        self._config: Config = connection_pool._config
        self._sender: Sender = connection_pool._sender

    @classmethod
    def from_url(cls, url: str, **options: Any) -> Self:  # type: ignore[override]
        """Like connect, but it connects at the first command."""
        return cls(**Config.from_url(url, options).to_kwargs())

    async def execute_command(self, *args: Any, **options: Any) -> Any:
        return await _commands.execute(self._sender, self, args, options)

    def pipeline(self, transaction: bool = True, shard_hint: str | None = None) -> "Pipeline":
        pipeline = Pipeline(self.connection_pool, self.response_callbacks, transaction, shard_hint)
        pipeline._sender = self._sender
        return pipeline

    def client(self) -> redis.asyncio.Redis:
        if not (pool := self._dedicated_pool):
            pool = self._dedicated_pool = ConnectionPool(**self._config.to_kwargs())
            pool._sender, pool._dedicated = self._sender, True
        return redis.asyncio.Redis(connection_pool=pool, single_connection_client=True)

    async def aclose(self, close_connection_pool: bool | None = None) -> None:
        if self._closes_for_good:
            await self._sender.close()
        if self._owns_pool or close_connection_pool:
            await self.connection_pool.disconnect()
        if self._dedicated_pool:
            await self._dedicated_pool.disconnect()

    close = aclose  # its name before redis-py 5

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await self.aclose()

    def fenced_lock(
        self,
        name: str,
        *,
        ttl: Duration | None = None,
        wait: Duration | None = None,
        owner: str | None = None,
        shared: bool = False,
        permits: int | None = None,
        lease: Lease | None = None,
    ) -> Opening[Lock]:
        lock = Lock(self._sender, name, ttl, owner or process_name(), shared, permits, lease, unique=not owner)
        return Opening(lock._acquire(wait))

    def lease(self, *, ttl: Duration = DEFAULT_TTL, name: str | None = None) -> Opening[Lease]:
        return Opening(Lease(self._sender, ttl)._grant(name))

    def election(self, name: str, *, candidate: str | None = None, ttl: Duration = DEFAULT_TTL) -> Election:
        return Election(self._sender, name, candidate, ttl)

    def pool(self, name: str) -> Pool:
        return Pool(self._sender, name)

    def queue(
        self,
        name: str,
        *,
        ttl: Duration = 30,
        max_tries: int | None = DEFAULT_TRIES,
        retry_delay: Duration = 1,
        max_retry_delay: Duration | None = None,
        retry_first: bool = False,
        timeout: Duration | None = None,
        worker: str | None = None,
        on_failure: Callable[[Item, BaseException], object] | None = None,
        stop_timeout: Duration | None = None,
    ) -> Queue:
        settings = name, ttl, max_tries, retry_delay, max_retry_delay, retry_first, timeout, worker
        return Queue(self._sender, *settings, on_failure, stop_timeout)

    def watch_key(self, key: str, *, cursor: str | None = None) -> AsyncGenerator[Update, None]:
        return watch(self._sender, "KEY", key, cursor, self._sender.decode)

    def watch_prefix(self, prefix: str, *, cursor: str | None = None) -> AsyncGenerator[Update, None]:
        return watch(self._sender, "PREFIX", prefix, cursor, self._sender.decode)


class Pipeline(redis.asyncio.client.Pipeline):
    _sender: Sender

    async def execute(self, raise_on_error: bool = True) -> list[Any]:
        if self.watching:
            return await super().execute(raise_on_error)
        try:
            replies = await _commands.send_pipeline(
                self._sender, self, self.is_transaction or self.explicit_transaction
            )
            return _commands.parse_pipeline(self._sender, self, replies, raise_on_error)
        finally:
            await self.reset()  # type: ignore[no-untyped-call]
