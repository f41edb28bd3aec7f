"""The synchronous client."""

from collections.abc import Callable, Iterable
from typing import Any, Self, Unpack

import redis
import redis.client

from . import _commands
from ._config import DEFAULT_TIMEOUT, Config, Options
from ._connection_pool import ConnectionPool
from ._names import process_name
from ._protocol import Duration
from ._stopping import Watch, within_try
from ._thread import Background
from ._wrappers import Election, Item, Lease, Lock, Pool, Queue, inner_lease
from .asyncio import _election, _lease, _lock, _pool, _queue
from .asyncio._held import DEFAULT_TTL
from .asyncio._source import DEFAULT_TRIES
from .asyncio._watch import Update, watch


def connect(
    addresses: str | Iterable[str], *, timeout: Duration = DEFAULT_TIMEOUT, **options: Unpack[Options]
) -> "Client":
    """Connects to a cluster through any of the addresses, given as "host:port,host:port", a URL or a list.

    timeout is how long a command is retried; keep it well below the server's once-retention. options are those of
    redis.Redis for the database, authentication, TLS, the protocol and decoding. With routing=False, the requests of
    locks, pools and queues go through the client's node like all others, not straight to their leader.
    """
    background = Background(Config.parse(addresses, timeout, options))
    try:
        background.thread.run(background.thread.sender.nodes.open())
    except BaseException:
        background.close()
        raise
    pool = ConnectionPool(**background.thread.sender.nodes.known().to_kwargs())
    pool._background = background
    client = Client(connection_pool=pool)
    client._owns_pool = client._closes_for_good = True
    return client


class Client(redis.Redis):
    """A redis.Redis with failover and exactly-once writes. It is safe to share among threads and across fork."""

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
        self._background: Background = connection_pool._background

    @classmethod
    def from_url(cls, url: str, **options: Any) -> Self:
        """Like connect, but it connects at the first command."""
        return cls(**Config.from_url(url, options).to_kwargs())

    def execute_command(self, *args: Any, **options: Any) -> Any:
        thread = self._background.thread
        return thread.inline(_commands.execute(thread.sender, self, args, options))

    def pipeline(self, transaction: bool = True, shard_hint: str | None = None) -> "Pipeline":
        pipeline = Pipeline(self.connection_pool, self.response_callbacks, transaction, shard_hint)
        pipeline._background, pipeline._transaction = self._background, transaction
        return pipeline

    def client(self) -> redis.Redis:
        """Returns a plain redis.Redis with one connection, whose writes are not protected by ONCE."""
        if not (pool := self._dedicated_pool):
            pool = self._dedicated_pool = ConnectionPool(**self._config.to_kwargs())
            pool._background, pool._dedicated = self._background, True
        return redis.Redis(connection_pool=pool, single_connection_client=True)

    def close(self) -> None:
        """Closes a client from connect for good; what it still holds expires. Others stay usable, as in redis-py."""
        if self._closes_for_good:
            self._background.close()
        else:
            self._background.thread.acknowledge()
        if self._owns_pool:
            self.connection_pool.disconnect()
        if self._dedicated_pool:
            self._dedicated_pool.disconnect()

    def __del__(self) -> None:
        """Does not close: locks and pipelines may outlive this object."""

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
    ) -> Lock:
        """Acquires a lock, waiting in order of arrival. Raises HeldError after wait seconds, if wait is given.

        ttl is how long the server keeps it without a renewal, by default 10. With a lease instead, it also ends
        with the lease. Holders with the same owner share one hold; the default is HOST:PID:RANDOM. shared makes it a
        read lock, and permits a semaphore.
        """
        thread = self._background.thread
        inner = inner_lease(lease)
        lock = _lock.Lock(thread.sender, name, ttl, owner or process_name(), shared, permits, inner, unique=not owner)
        return Lock(self._background, thread.open(within_try(self._background, lambda: lock._acquire(wait))))

    def lease(self, *, ttl: Duration = DEFAULT_TTL, name: str | None = None) -> Lease:
        """Grants a lease. name labels it in LEASE LIST."""
        thread = self._background.thread
        return Lease(self._background, thread.open(lambda: _lease.Lease(thread.sender, ttl)._grant(name)))

    def election(self, name: str, *, candidate: str | None = None, ttl: Duration = DEFAULT_TTL) -> Election:
        """Returns a candidate, which others see under the name candidate."""
        return Election(self._background, lambda sender: _election.Election(sender, name, candidate, ttl))

    def pool(self, name: str) -> Pool:
        """Returns a pool: a set, or a sorted set whose scores are weights."""
        return Pool(self._background, lambda sender: _pool.Pool(sender, name))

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
        """Returns a queue. A dead worker's item returns after ttl, which uses no try.

        A failed item returns after retry_delay. That doubles with each try, with jitter, up to max_retry_delay, which
        is an hour by default. It goes to the back of the queue; with retry_first, a few items that keep failing can
        hold up all others. After max_tries failures it is dead-lettered; None means no limit.

        At the timeout an item fails with TimeLimitError, and counts as lost. A thread cannot be cancelled, so its
        handler goes on running beside the next items, and the item waits for it for at least ttl. If the handler
        returns in that time, and has not seen that its item is lost, the item is done.

        Items whose handlers still run stop_timeout after a stop count as lost, and go back without using a try.

        worker defaults to the host, the process ID and a random part. on_failure gets each item that has failed.
        """
        settings = name, ttl, max_tries, retry_delay, max_retry_delay, retry_first, timeout, worker
        return Queue(self._background, lambda sender: _queue.Queue(sender, *settings, None, stop_timeout), on_failure)

    def watch_key(self, key: str, *, cursor: str | None = None) -> Watch[Update]:
        """Yields the state of a key, then each change once and in order, and an empty update every few seconds.

        cursor is that of an earlier update, or "$" to start with the changes after the first iteration.
        """
        return Watch(self._background, lambda sender: watch(sender, "KEY", key, cursor, sender.decode))

    def watch_prefix(self, prefix: str, *, cursor: str | None = None) -> Watch[Update]:
        """Like watch_key, for all keys that start with prefix."""
        return Watch(self._background, lambda sender: watch(sender, "PREFIX", prefix, cursor, sender.decode))


class Pipeline(redis.client.Pipeline):
    """A pipeline or transaction whose writes are applied once."""

    _background: Background
    _transaction: bool

    def execute(self, raise_on_error: bool = True) -> list[Any]:
        if self.watching:
            return super().execute(raise_on_error)
        thread = self._background.thread
        try:
            transaction = self._transaction or self.explicit_transaction
            replies = thread.inline(_commands.send_pipeline(thread.sender, self, transaction))
            return _commands.parse_pipeline(thread.sender, self, replies, raise_on_error)
        finally:
            self.reset()
