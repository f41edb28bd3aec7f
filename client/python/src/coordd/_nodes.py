"""Finds the nodes of a cluster, and keeps to one that can serve."""

import asyncio
import contextlib
import logging
import math
import socket
import time
import weakref
from collections.abc import AsyncIterator, Callable, Coroutine, Iterable
from typing import Any, TypeVar

import redis

from ._connection import Address, Connection, TLSConnection, shut_down, socket_of
from ._protocol import code_of, fields, text
from .errors import ClosedError, UnavailableError

T = TypeVar("T")
log = logging.getLogger("coordd")

# The first that the user may run is the probe. Each answer depends on the node's contact with a leader.
_PROBES = (("ROLE",), ("LEASE", "INFO", "9007199254740991"), ("DBSIZE",))
_PROBE_EVERY = 0.2
_SUSPECT_AFTER = 0.4  # then the other nodes are probed too
_PROBE_TIMEOUT = 3.0
_DISCOVER_EVERY = 5.0
_RELOAD_TLS_AFTER = 60.0
_MAX_IDLE = 64  # connections per node
_OPTIONS = (
    "client_name", "credential_provider", "db", "decode_responses", "encoding", "encoding_errors", "password",
    "protocol", "username",
)  # fmt: skip
# Keepalive ends a blocking command whose connection was dropped silently.
_KEEPALIVE = {
    getattr(socket, name): value
    for name, value in (("TCP_KEEPIDLE", 5), ("TCP_KEEPINTVL", 2), ("TCP_KEEPCNT", 5))
    if hasattr(socket, name)
}


class Nodes:
    """The connections and background tasks of a client. Use it on one event loop."""

    def __init__(self, addresses: str | Iterable[str], options: dict[str, Any]) -> None:
        self._seeds = [Address.parse(a) for a in (addresses.split(",") if isinstance(addresses, str) else addresses)]
        if not self._seeds:
            raise ValueError("at least one node address is needed")
        for name in options:
            if name not in _OPTIONS and not name.startswith("ssl"):
                raise TypeError(f"unsupported option {name!r}; use timeout, {', '.join(_OPTIONS)}, ssl or ssl_*")
        self.options = {"socket_keepalive": True, "socket_keepalive_options": _KEEPALIVE, **options}
        self.tls = bool(self.options.pop("ssl", False))
        if self.tls:
            self.options.setdefault("ssl_check_hostname", True)  # off by default before redis-py 6
        elif any(name.startswith("ssl_") for name in options):
            raise ValueError("the ssl_ options need ssl=True")
        self.current = self._seeds[0]
        self._discovered: list[Address] = []
        self.closed = False
        self._tls_expires = -math.inf
        self.encoder = self._new_connection(self.current).encoder
        self._loop: asyncio.AbstractEventLoop | None = None
        self._idle: dict[tuple[Address, bool], list[Connection]] = {}
        self._in_flight: dict[asyncio.Timeout, Address] = {}
        self._followers: weakref.WeakSet[Any] = weakref.WeakSet()
        self._tasks: set[asyncio.Task[Any]] = set()
        self._monitor: asyncio.Task[None] | None = None
        self._suspect = asyncio.Event()
        self._first_probe = 0
        self._leaderless: Address | None = None  # the current node, if that was its answer to the last probe
        self.outage: redis.RedisError | None = None  # why the last probes found no node that can serve
        self._discovered_at = -math.inf

    def inherit(self, parent: "Nodes") -> None:
        """Starts with the addresses that the parent process knew."""
        self.current, self._discovered = parent.current, list(parent._discovered)

    def bind(self) -> None:
        """Ties the client to the running event loop."""
        if self.closed:
            raise ClosedError("the client is closed")
        loop = asyncio.get_running_loop()
        if self._loop not in (None, loop):
            raise RuntimeError("a coordd.asyncio client works only on the event loop that connected it")
        self._loop = loop

    def spawn(self, work: Coroutine[Any, Any, T]) -> "asyncio.Task[T]":
        """Runs work in the background until it ends or the client is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def close(self) -> None:
        self.closed = True
        self._interrupt(lambda _: True)
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def _new_connection(self, address: Address, **overrides: Any) -> Connection:
        options = {"host": address.host, "port": address.port, **self.options, **overrides}
        if not self.tls:
            return Connection(**options)
        conn = TLSConnection(**options)
        # Loading certificates blocks the event loop, so connections share them until the files may have changed.
        if time.monotonic() > self._tls_expires:
            self._tls_context, self._tls_expires = conn.ssl_context, time.monotonic() + _RELOAD_TLS_AFTER
        conn.ssl_context = self._tls_context
        return conn

    @contextlib.asynccontextmanager
    async def connection(self, address: Address, timeout: float, reserved: bool) -> AsyncIterator[Connection]:
        """Lends a connection. Raises ConnectionError after timeout, or when the client leaves the node.

        Renewals and probes use the reserved connections, which other commands cannot occupy.
        """
        if self.closed:
            raise redis.ConnectionError("the client is closed")
        idle = self._idle.setdefault((address, reserved), [])
        while idle and not idle[-1].usable():
            idle.pop().abort()
        conn = idle.pop() if idle else self._new_connection(address, decode_responses=False)
        scope = asyncio.timeout(timeout if timeout < math.inf else None)
        try:
            async with scope:
                self._in_flight[scope] = address
                if not conn.is_connected:
                    await conn.open()
                yield conn
        except BaseException as error:
            conn.abort()
            if isinstance(error, TimeoutError):
                raise redis.ConnectionError(f"no reply from {address}") from None
            raise
        finally:
            self._in_flight.pop(scope, None)
        if self.closed or len(idle) >= _MAX_IDLE:
            conn.abort()
        else:
            idle.append(conn)

    async def follow(self, conn: Any) -> Address:
        """Returns a working node for a connection of redis-py's, which is shut down when the client leaves it."""
        self.bind()
        await self._check()
        self._followers.add(conn)
        self.watch()
        return self.current

    def _interrupt(self, left: Callable[[Address], bool]) -> None:
        for scope, address in self._in_flight.items():
            if left(address) and not scope.expired():
                scope.reschedule(0)
        for (address, _), idle in self._idle.items():
            while idle and left(address):
                idle.pop().abort()
        for conn in self._followers:
            if left(Address(conn.host, conn.port)):
                shut_down(socket_of(conn))

    async def open(self, timeout: float) -> None:
        """Connects to the first seed that answers."""
        self.bind()
        self.current = await self._first(lambda address: self._discover(address, timeout), self._seeds)

    async def _first(self, ask: Callable[[Address], Coroutine[Any, Any, None]], addresses: list[Address]) -> Address:
        """Returns a node for which ask succeeds. The first address has a head start.

        It fails when each node has failed once. Until then it asks the others again, as they may be electing a leader.
        """

        async def ask_again(address: Address) -> None:
            await asyncio.sleep(_PROBE_EVERY / 2)
            await ask(address)

        first, *waiting = unique = list(dict.fromkeys(addresses))
        tasks = {asyncio.create_task(ask(first)): first}
        errors: dict[Address, BaseException] = {}
        try:
            while len(errors) < len(unique):
                head_start = _SUSPECT_AFTER if waiting else None
                await asyncio.wait(tasks, timeout=head_start, return_when=asyncio.FIRST_COMPLETED)
                for task in [task for task in tasks if task.done()]:
                    address = tasks.pop(task)
                    if (error := task.exception()) is None:
                        return address
                    errors[address] = error
                    if is_temporary(error):
                        tasks[asyncio.create_task(ask_again(address))] = address
                tasks |= {asyncio.create_task(ask(address)): address for address in waiting}
                waiting = []
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
        for error in errors.values():
            if not is_temporary(error):
                raise error
        raise UnavailableError("no node can serve: " + "; ".join(map(str, errors.values())))

    async def _ask(self, address: Address, timeout: float, *args: str) -> Any:
        async with self.connection(address, timeout, reserved=True) as conn:
            await conn.send([args])
            return await conn.receive()

    async def _discover(self, address: Address, timeout: float) -> None:
        """Learns the addresses of the nodes. If the user may not ask for them, the seeds have to do."""
        masters = await self._ask(address, timeout, "SENTINEL", "MASTERS")
        peers = masters
        if masters and not code_of(masters):
            peers = await self._ask(address, timeout, "SENTINEL", "SENTINELS", text(fields(masters[0])["name"]))
        if peers and not code_of(peers):
            found = [f"{text(peer['ip'])}:{text(peer['port'])}" for peer in map(fields, peers)]
        else:  # the second choice, because it lists cluster ports if the nodes have them
            page = await self._ask(address, timeout, "CLUSTER", "NODES")
            found = [] if code_of(page) else [line.split()[1].partition("@")[0] for line in text(page).splitlines()]
        self._discovered, self._discovered_at = [address], time.monotonic()
        for node in found:
            with contextlib.suppress(ValueError):  # its address is not known yet
                self._discovered.append(Address.parse(node))

    async def _probe(self, address: Address) -> None:
        """Fails unless the node answers and reaches a majority, as far as the user may find that out."""
        if address == self.current:
            self._leaderless = None
        for index in range(self._first_probe, len(_PROBES)):
            reply = await self._ask(address, _PROBE_TIMEOUT, *_PROBES[index])
            if code_of(reply) != "NOPERM":
                break
        self._first_probe = index
        no_leader = isinstance(reply, list) and reply[0] == b"slave" and reply[3] != b"connected"
        if no_leader or code_of(reply) == "CLUSTERDOWN":
            if address == self.current:
                self._leaderless = address
            raise redis.ConnectionError(f"{address} has no leader")

    def watch(self, failed: bool = False) -> None:
        """Probes the current node for as long as anything depends on it; at once if a command failed."""
        if not self.closed and (self._monitor is None or self._monitor.done()):
            self._monitor = self.spawn(self._keep_watch())
        if failed:
            self._suspect.set()

    async def _keep_watch(self) -> None:
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_PROBE_EVERY):
                    await self._suspect.wait()
            try:
                await self._check()
                if time.monotonic() - self._discovered_at > _DISCOVER_EVERY:
                    await self._discover(self.current, _SUSPECT_AFTER)
            except redis.RedisError as error:
                log.debug("probing the nodes failed: %s", error)
            self._suspect.clear()
            if not self._in_flight and not any(map(socket_of, self._followers)):
                return

    async def _check(self) -> None:
        """Moves to another node if that one can serve and the current one cannot."""
        left = self.current
        try:
            address = await self._first(self._probe, [left, *self._discovered, *self._seeds])
        except redis.RedisError as error:
            self.outage = error
            raise
        self.outage = None
        if address != left and self._leaderless == left:  # it may hear of a new leader a moment after the others
            await asyncio.sleep(_PROBE_EVERY / 2)
            with contextlib.suppress(redis.RedisError, TimeoutError):
                return await asyncio.wait_for(self._probe(left), _SUSPECT_AFTER)
        if address != left and left == self.current:
            log.info("leaving node %s for %s", left, address)
            self.current = address
            self._discovered_at = -math.inf
            self._interrupt(lambda other: other == left)
        return None


def is_temporary(error: BaseException) -> bool:
    """Whether a failure of a connection may not recur."""
    broken = isinstance(error, redis.ConnectionError | redis.TimeoutError)
    return broken and not isinstance(error, redis.AuthenticationError)
