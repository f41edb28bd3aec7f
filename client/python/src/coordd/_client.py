"""The synchronous client."""

from collections.abc import Iterable, Iterator
from typing import Any

import redis
import redis.client

from . import _commands
from ._connection import Address, sync_pool
from ._nodes import Nodes
from ._sender import DEFAULT_TIMEOUT
from ._thread import Background
from ._wrappers import Election, Lease, Lock, Pool, Queue
from .asyncio import _election, _lease, _lock, _pool, _queue
from .asyncio._held import DEFAULT_TTL, Opening
from .asyncio._watch import Update, watch


def connect(addresses: str | Iterable[str], *, timeout: float = DEFAULT_TIMEOUT, **options: Any) -> "Client":
    """Connects to a cluster through any of the addresses, given as "host:port,host:port" or as a list.

    timeout is how long a command is retried; keep it well below the server's once-retention. options are those of
    redis.Redis for the database, authentication, TLS, the protocol and decoding.
    """
    seeds = addresses if isinstance(addresses, str) else list(addresses)
    background = Background(lambda: Nodes(seeds, options), timeout)
    try:
        background.thread.run(background.thread.sender.nodes.open(timeout))
    except BaseException:
        background.close()
        raise
    return Client(background)


class Client(redis.Redis):
    """A redis.Redis with failover and exactly-once writes. It is safe to share among threads and across fork."""

    def __init__(self, background: Background) -> None:
        def follow(conn: Any) -> Address:
            thread = background.thread
            return thread.run(thread.sender.nodes.follow(conn))

        nodes = background.thread.sender.nodes
        super().__init__(connection_pool=sync_pool(nodes.tls, nodes.options, follow))
        self._background = background

    def execute_command(self, *args: Any, **options: Any) -> Any:
        thread = self._background.thread
        reply = thread.run(_commands.send_command(thread.sender, args))
        return _commands.parse_command(thread.sender, self, (args, options), reply)

    def pipeline(self, transaction: bool = True, shard_hint: str | None = None) -> "Pipeline":
        pipeline = Pipeline(self.connection_pool, self.response_callbacks, transaction, shard_hint)
        pipeline._background, pipeline._transaction = self._background, transaction
        return pipeline

    def client(self) -> redis.Redis:
        """Returns a plain redis.Redis with one connection, whose writes are not protected by ONCE."""
        return redis.Redis(connection_pool=self.connection_pool, single_connection_client=True)

    def close(self) -> None:
        """Closes the client for good. What it still holds is not released, and expires."""
        self._background.close()
        self.connection_pool.disconnect()

    def __del__(self) -> None:
        """Does not close: locks and pipelines may outlive this object."""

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
    ) -> Lock:
        """Acquires a lock, waiting in order of arrival. Raises HeldError after wait seconds, if wait is given.

        ttl is how long the server keeps it without a renewal, by default 10. With a lease instead, it also ends
        with the lease. Holders with the same owner share one hold; the default is a random name. shared makes it a
        read lock, and permits a semaphore.
        """
        thread = self._background.thread
        lock = _lock.Lock(thread.sender, name, ttl, owner, shared, permits, lease._inner if lease else None)
        return Lock(self._background, thread.open(lambda: Opening(lock._acquire(wait))))

    def lease(self, *, ttl: float = DEFAULT_TTL, name: str | None = None) -> Lease:
        """Grants a lease. name labels it in LEASE LIST."""
        thread = self._background.thread
        return Lease(self._background, thread.open(lambda: Opening(_lease.Lease(thread.sender, ttl)._grant(name))))

    def election(self, name: str, *, candidate: str | None = None, ttl: float = DEFAULT_TTL) -> Election:
        """Returns a candidate, which others see under the name candidate."""
        return Election(self._background, lambda sender: _election.Election(sender, name, candidate, ttl))

    def pool(self, name: str) -> Pool:
        """Returns a pool: a set, or a sorted set whose scores are weights."""
        return Pool(self._background, lambda sender: _pool.Pool(sender, name))

    def queue(self, name: str, *, ttl: float = 30, max_tries: int | None = None, retry_delay: float = 1) -> Queue:
        """Returns a queue. A dead worker's item returns after ttl, and is dead-lettered after max_tries deliveries."""
        return Queue(self._background, lambda sender: _queue.Queue(sender, name, ttl, max_tries, retry_delay))

    def watch_key(self, key: str, *, cursor: str | None = None) -> Iterator[Update]:
        """Yields the state of a key, then each change once and in order, and an empty update every few seconds.

        cursor is that of an earlier update, or "$" to start with the changes after the first iteration.
        """
        thread = self._background.thread
        yield from thread.iterate(watch(thread.sender, "KEY", key, cursor, thread.sender.decode))

    def watch_prefix(self, prefix: str, *, cursor: str | None = None) -> Iterator[Update]:
        """Like watch_key, for all keys that start with prefix."""
        thread = self._background.thread
        yield from thread.iterate(watch(thread.sender, "PREFIX", prefix, cursor, thread.sender.decode))


class Pipeline(redis.client.Pipeline):
    """A pipeline or transaction whose writes are applied once."""

    _background: Background
    _transaction: bool

    def execute(self, raise_on_error: bool = True) -> list[Any]:
        if self.watching:
            with _commands.watched_exec():
                return super().execute(raise_on_error)
        thread = self._background.thread
        try:
            transaction = self._transaction or self.explicit_transaction
            replies = thread.run(_commands.send_pipeline(thread.sender, self, transaction))
            return _commands.parse_pipeline(thread.sender, self, replies, raise_on_error)
        finally:
            self.reset()
