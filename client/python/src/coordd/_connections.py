"""The connections of a client to all nodes."""

import contextlib
from collections.abc import Callable
from typing import Any

from ._config import Address, Config
from ._connection import AsyncConnection, BlockingConnection, Connection
from ._redials import Redials
from ._tls import Certificates

_MAX_IDLE: dict[Any, int] = {AsyncConnection: 64, BlockingConnection: 1024}  # per node


class Connections:
    """Threads share it without a lock, which a signal handler could leave held: each change is one atomic operation."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self._idle: dict[tuple[Address, bool, bool], list[Connection]] = {}
        self._retired: list[Connection] = []  # blocking ones that are shut down, but still have their file
        self.busy: dict[Connection, float] = {}  # since when each has waited for its node
        self.closed = False
        self.certificates = Certificates(config)
        self.redials = Redials()
        self.encoder: Any = AsyncConnection(**config.connection_options(config.seeds[0])).encoder

    def take(self, address: Address, blocking: bool, reserved: bool, probe: bool = False) -> Connection:
        """Renewals and probes use the reserved connections, which other commands cannot occupy."""
        idle = self._idle.setdefault((address, blocking, reserved), [])
        try:
            while not (conn := idle.pop()).usable():
                conn.abort()
        except IndexError:
            if not blocking and not probe:
                self.redials.admit(address)
            conn = self.create(address, blocking)
            conn.idle_list = idle
        conn.sent = False
        return conn

    def create(self, address: Address, blocking: bool) -> Connection:
        """Returns a connection that opens when it is first used."""
        if blocking:
            _abort_all(self._retired)
        options = self._config.connection_options(address) | {"decode_responses": False}
        conn = BlockingConnection(**options) if blocking else AsyncConnection(**options)
        conn.address, conn.tls = address, self.certificates.context()
        return conn

    def put(self, conn: Connection) -> None:
        if self.closed or len(conn.idle_list) >= _MAX_IDLE[type(conn)]:
            conn.abort()
        else:
            conn.idle_list.append(conn)

    def retire(self, conn: Connection) -> None:
        """Ends an idle connection from the event loop, which must leave a green socket for another thread to close."""
        conn.interrupt()
        if isinstance(conn, BlockingConnection):
            self._retired.append(conn)

    def interrupt(self, selects: Callable[[Connection], bool]) -> None:
        """Breaks some connections. Call it on the event loop."""
        for group in self.busy, *self._idle.copy().values():
            for conn in list(group):
                if selects(conn):
                    conn.interrupt()

    def close_blocking(self) -> None:
        """Closes the idle blocking connections. Green sockets must not be closed on the event loop's thread."""
        _abort_all(self._retired)
        for (_, blocking, _), idle in self._idle.copy().items():
            if blocking:
                _abort_all(idle)


def _abort_all(connections: list[Connection]) -> None:
    with contextlib.suppress(IndexError):
        while True:
            connections.pop().abort()
