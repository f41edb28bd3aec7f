"""The redis-py pool of the synchronous client, which gives any redis.Redis failover and exactly-once writes."""

import functools
from collections.abc import Iterable
from typing import Any, Self

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from ._config import Config
from ._connection import BlockingConnection
from ._protocol import STREAMING, Args, Unpacked, split_name
from ._relay import Relay, WatchGuard
from ._thread import Background

# Django makes a pool for each thread or greenlet, so pools with equal settings share their thread and connections.
_shared_background = functools.lru_cache(maxsize=32)(Background)
_NO_RETRY = Retry(NoBackoff(), 0)


class PooledConnection(BlockingConnection):
    """Passes commands to a Relay. It opens a socket of its own only for pub/sub and MONITOR, or if it is dedicated."""

    dedicated = False

    def __init__(self, **kwargs: Any) -> None:
        self._config = Config.from_pool(type(self), kwargs)
        self._guard = WatchGuard()
        super().__init__(**self._config.connection_options(self._config.seeds[0]))

    @functools.cached_property
    def background(self) -> Background:
        return _shared_background(self._config)

    @functools.cached_property
    def _relay(self) -> Relay:
        return Relay(self.background.thread.sender)

    @property
    def retry(self) -> Any:
        return _NO_RETRY

    @retry.setter
    def retry(self, ignored: Any) -> None:
        """Ignores set_retry, because redis-py would repeat a write that may have run."""

    @property
    def _direct(self) -> bool:
        return bool(self.dedicated or self._sock or self._connect_callbacks)  # PubSub registers a callback

    def _connect(self) -> Any:
        thread = self.background.thread
        thread.run(thread.sender.nodes.follow(self))
        return super()._connect()

    def connect(self) -> None:
        self._relay.reset()
        if self.dedicated or self._connect_callbacks:
            super().connect()  # type: ignore[no-untyped-call]
        elif self._sock:  # its last user sent raw bytes, which must not leave the next without ONCE
            self.disconnect()

    def disconnect(self, *args: Any, **kwargs: Any) -> None:
        if "_relay" in vars(self):
            self._relay.reset()
        self.following = False
        super().disconnect()  # type: ignore[no-untyped-call]

    def can_read(self, timeout: Any = 0) -> Any:
        return super().can_read(timeout) if self._direct else bool(self._relay.replies)  # type: ignore[no-untyped-call]

    def pack_commands(self, commands: Iterable[Args]) -> Any:
        commands = Unpacked(commands)
        if not self._direct:
            return commands
        self._guard.note(commands)
        return super().pack_commands(commands)  # type: ignore[no-untyped-call]

    def send_command(self, *args: Any, **kwargs: Any) -> None:
        if self._direct or split_name(args)[0] in STREAMING:
            self._guard.note([args])
            super().send_command(*args, **kwargs)  # type: ignore[no-untyped-call]
        else:
            self.send_packed_command(Unpacked([args]))

    def send_packed_command(self, command: Any, check_health: bool = True) -> None:
        if isinstance(command, Unpacked):
            self.background.thread.inline(self._relay.send(command))
        else:
            super().connect()  # type: ignore[no-untyped-call]
            super().send_packed_command(command, check_health)  # type: ignore[no-untyped-call]

    def read_response(self, disable_decoding: bool = False, **kwargs: Any) -> Any:
        if self._connect_callbacks and not self._sock:  # PubSub.listen does not reconnect in redis-py 4.3
            self.connect()
        if not self._direct:
            return self._relay.read(disable_decoding)
        try:
            return super().read_response(disable_decoding, **kwargs)  # type: ignore[no-untyped-call]
        except redis.ConnectionError as error:
            self._guard.note_break(error)
            raise


class ConnectionPool(redis.ConnectionPool):
    """A pool with failover and exactly-once writes, for libraries that make their own redis.Redis."""

    _dedicated = False

    def __init__(self, **kwargs: Any) -> None:
        self._config = Config.from_kwargs(**kwargs)
        super().__init__(PooledConnection, max_connections=2**31, **self._config.to_kwargs())

    @classmethod
    def from_url(cls, url: str, **kwargs: Any) -> Self:
        """Takes the addresses and options of connect."""
        return cls(**Config.from_url(url, kwargs).to_kwargs())

    @functools.cached_property
    def _background(self) -> Background:
        return _shared_background(self._config)

    def make_connection(self) -> Any:
        conn: Any = super().make_connection()
        conn.background, conn.dedicated = self._background, self._dedicated
        return conn
