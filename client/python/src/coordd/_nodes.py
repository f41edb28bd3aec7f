"""Finds the nodes of a cluster, and keeps to one that can serve."""

import asyncio
import contextlib
import dataclasses
import functools
import math
import random
import time
import weakref
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, TypeVar

import redis

from ._backends import Backend, Backends, backend_of
from ._config import Address, Config
from ._connection import Connection
from ._connections import Connections
from ._log import log
from ._protocol import TOO_OLD, Args, code_of, fields, is_full, message_of, text
from .errors import ClosedError, ServerTooOldError, UnavailableError

T = TypeVar("T")

# The first that the user may run is the probe. Each answer depends on the node's contact with a leader.
_PROBES = (("ROLE",), ("LEASE", "INFO", "9007199254740991"), ("DBSIZE",))
# It came with coordd 0.9.0. Without arguments it runs nothing, and its refusal says whether the server has it.
# Unlike INFO, that needs no permission, and does not depend on how far the node has replayed its log.
_VERSION_PROBE = ("QUEUEFIND",)
_PROBE_EVERY = 0.2
_SLOW_CALL = 0.05  # a node that answers sooner needs no probe
_SUSPECT_AFTER = 0.4  # then the other nodes are probed too
_PROBE_TIMEOUT = 3.0
_DISCOVER_EVERY = 5.0
_FULL_PATIENCE = 2.0  # how long a node in use may have no room for a probe


class Nodes:
    """The nodes and background tasks of a client. Use it on one event loop, except where a method says otherwise."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.connections = Connections(config)
        self._followers: weakref.WeakSet[Connection] = weakref.WeakSet()  # subscribers and dedicated connections
        self.current = config.seeds[0]
        self._backends = Backends(
            create=lambda: self.connections.create(self.current, blocking=False),
            serves=lambda conn: self._serves(conn.exchange),
            disconnect=self._interrupt_backend,
            spawn=self.spawn,
        )
        self._refused: dict[Connection, float] = {}  # when each last got CLUSTERDOWN
        self._discovered: list[Address] = []
        self.closed = False
        self.on_close: set[Callable[[], None]] = set()
        self.loop: asyncio.AbstractEventLoop | None = None
        self.threaded = False  # the loop has a thread of its own, and other threads send commands too
        self._used = False  # since the last round of probes began
        self._unanswered = False  # a call has ended without its reply since the last probe
        self._tasks: set[asyncio.Task[Any]] = set()
        self._monitor: asyncio.Task[None] | None = None
        self._wake_up: asyncio.TimerHandle | None = None  # of the monitor, while the client is idle
        self._suspect = asyncio.Event()
        self._first_probe = 0
        self._server_checked = False  # a node was recent enough
        self._full_since: dict[Address, float] = {}  # when it began to refuse probes
        self._leaderless: set[Address] = set()  # by their answers to the last probe
        self.outage: redis.RedisError | None = None  # why the last probes found no node that can serve
        self._discovered_at = -math.inf
        # Short while no other node is known, because a new cluster learns its addresses gradually.
        self._discover_after = _PROBE_EVERY / 2

    def inherit(self, parent: "Nodes") -> None:
        """Starts with the addresses that the parent process knew."""
        self.current, self._discovered = parent.current, list(parent._discovered)

    def known(self) -> Config:
        """Returns the settings with the discovered nodes as further seeds."""
        seeds = dict.fromkeys([self.current, *self.config.seeds, *self._discovered])
        return dataclasses.replace(self.config, seeds=tuple(seeds))

    def overflow(self, failure: object) -> Address | None:
        """Returns another node for a request that found the current one full. Any thread may call it.

        The client keeps its connections: the others may have no room for them, and its locks would be lost.
        """
        others = {*self._discovered, *self.config.seeds} - {self.current}
        return random.choice([*others]) if others and is_full(failure) else None

    def blocking(self) -> bool:
        """Whether the caller is on another thread than the event loop."""
        return self.threaded and asyncio._get_running_loop() is not self.loop

    def bind(self) -> None:
        """Ties an asyncio client to the running event loop."""
        if self.closed:
            raise ClosedError("the client is closed")
        if not self.threaded:
            if self.loop not in (None, loop := asyncio.get_running_loop()):
                raise RuntimeError("a coordd.asyncio client works only on the event loop that connected it")
            self.loop = loop

    def soon(self, callback: Callable[[], object]) -> None:
        """Has the event loop call callback, unless it is closed. Any thread may call it."""
        if self.loop:
            try:
                self.loop.call_soon_threadsafe(callback)
            except RuntimeError:
                if not self.loop.is_closed():
                    raise

    def spawn(self, work: Coroutine[Any, Any, T]) -> "asyncio.Task[T]":
        """Runs work in the background until it ends or the client is closed."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def close(self) -> None:
        self.closed = self.connections.closed = True
        self._interrupt(None)
        self._backends.reset()
        for callback in self.on_close.copy():
            callback()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def disconnect(self) -> None:
        """Closes the connections. A later call opens new ones."""
        self._interrupt(None)
        self._backends.reset()
        if self._monitor and self._monitor.cancel():
            await asyncio.wait([self._monitor])
        if self._wake_up:
            self._wake_up.cancel()
        self._used = False
        if self.connections.busy:
            self.watch()

    async def follow(self, conn: Connection) -> None:
        """Points a connection at a working node, and interrupts it when the client leaves that node."""
        self.bind()
        await self._check()
        conn.host, conn.port = conn.address = self.current
        conn.tls = self.connections.certificates.context()
        conn.following, conn.process = True, None
        self._followers.add(conn)
        self.watch()

    def _interrupt(self, address: Address | None) -> None:
        """Breaks the connections to one address, or to all."""
        self._interrupt_where(lambda conn: address in (None, conn.address))

    def _interrupt_backend(self, backend: Backend) -> None:
        log.info("closing the connections to a node behind %s that does not serve", self.current)
        self._interrupt_where(lambda conn: conn.address == self.current and backend_of(conn) == backend)

    def _interrupt_where(self, selects: Callable[[Connection], bool]) -> None:
        self.connections.interrupt(selects)
        for conn in self._followers:
            if selects(conn):
                conn.following = False
                conn.interrupt()

    async def open(self) -> None:
        """Connects to the first seed that answers."""
        self.bind()
        self.current = await self._first(
            lambda address: self._discover(address, self.config.timeout), [*self.config.seeds]
        )
        if self._discover_after < _DISCOVER_EVERY:
            self.watch()
        else:
            self._wake_later()

    async def exchange(
        self, conn: Connection, commands: list[Args], replies: list[Any], timeout: float, watched: bool = True
    ) -> None:
        """Raises ConnectionError after timeout, or when the client leaves the node. Any thread may call it."""
        try:
            self.connections.busy[conn] = time.monotonic()  # first, so that the monitor sees it or is started again
            if self.closed:
                raise redis.ConnectionError("the client is closed")
            if watched and not self._used:
                self.watch()
            if not self._server_checked:
                await self._check_server(conn, timeout)
            await conn.exchange(commands, replies, timeout)
            self.connections.redials.answered(conn.address)
        except BaseException as error:
            if is_temporary(error):
                self.connections.redials.failed(conn.address, str(error))
            self._unanswered |= watched
            conn.abort()
            raise
        finally:
            self.connections.busy.pop(conn, None)

    async def _check_server(self, conn: Connection, timeout: float) -> None:
        replies: list[Any] = []
        try:
            await conn.exchange([_VERSION_PROBE], replies, timeout)
        finally:
            conn.sent = False  # none of the caller's commands
        if message_of(replies[0]).startswith("ERR unknown command"):
            raise ServerTooOldError(f"{conn.address}: {TOO_OLD}")
        self._server_checked = True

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

    async def ask(self, address: Address, timeout: float, *args: str) -> Any:
        """Sends a command once, on the probes' connection, and returns its reply or error reply."""
        conn = self.connections.take(address, blocking=False, reserved=True, probe=True)
        replies: list[Any] = []
        await self.exchange(conn, [args], replies, timeout, watched=False)
        self.connections.put(conn)
        return replies[0]

    async def _discover(self, address: Address, timeout: float) -> None:
        """Learns the addresses of the nodes. If the user may not ask for them, the seeds have to do."""
        masters = await self.ask(address, timeout, "SENTINEL", "MASTERS")
        peers = masters
        if masters and not code_of(masters):
            peers = await self.ask(address, timeout, "SENTINEL", "SENTINELS", text(fields(masters[0])["name"]))
        includes_itself = not peers or bool(code_of(peers))
        if not includes_itself:
            found = [f"{text(peer['ip'])}:{text(peer['port'])}" for peer in map(fields, peers)]
        else:  # the second choice, because it lists cluster ports if the nodes have them
            page = await self.ask(address, timeout, "CLUSTER", "NODES")
            found = [] if code_of(page) else [line.split()[1].partition("@")[0] for line in text(page).splitlines()]
        self._discovered, self._discovered_at = [address], time.monotonic()
        for node in found:
            with contextlib.suppress(ValueError):  # its address is not known yet
                self._discovered.append(Address.parse(node))
        alone = len(self._discovered) <= 1 + includes_itself
        self._discover_after = min(2 * self._discover_after, _DISCOVER_EVERY) if alone else _DISCOVER_EVERY

    async def _probe(self, address: Address) -> None:
        """Fails unless the node answers and reaches a majority, as far as the user may find that out."""
        self._leaderless.discard(address)
        conn = self.connections.take(address, blocking=False, reserved=True, probe=True)
        probing = self._serves(functools.partial(self.exchange, conn, watched=False))
        if address == self.current:
            probing = self._backends.ask_ordinary(conn, probing)
        serves = await probing
        self.connections.put(conn)
        if not serves:
            self._leaderless.add(address)
            raise redis.ConnectionError(f"{address} has no leader")

    async def _serves(self, exchange: Callable[[list[Args], list[Any], float], Awaitable[None]]) -> bool:
        replies: list[Any] = []
        for index in range(self._first_probe, len(_PROBES)):
            await exchange([_PROBES[index]], replies, _PROBE_TIMEOUT)
            reply = replies[-1]
            if code_of(reply) != "NOPERM":
                break
        self._first_probe = index
        no_leader = isinstance(reply, list) and reply[0] == b"slave" and reply[3] != b"connected"
        return not no_leader and code_of(reply) != "CLUSTERDOWN"

    def note_refusal(self, conn: Connection) -> None:
        """Counts conn as waiting while its request pauses before the next attempt. Any thread may call it."""
        self._refused[conn] = time.monotonic()

    def watch(self, failed: bool = False) -> None:
        """Probes nodes for as long as anything depends on them; at once if a command failed. Any thread may call it."""
        if not self._used:
            self.soon(self._start_monitor)
        if failed:
            self.soon(self._suspect.set)

    def _start_monitor(self) -> None:
        self._used = True
        if not self.closed and (self._monitor is None or self._monitor.done()):
            self._monitor = self.spawn(self._keep_watch())
            if not self._discovered:  # the only seed may not last
                self._suspect.set()

    async def _keep_watch(self) -> None:
        stepping = self.spawn(self._watch_backends())
        try:
            await self._watch_addresses()
        finally:
            stepping.cancel()
        self._wake_later()

    def _wake_later(self) -> None:
        """Follows the nodes while the client is idle, since all may be replaced. It does not keep the client alive."""
        ref = weakref.ref(self)

        def wake() -> None:
            if nodes := ref():
                nodes.watch(failed=True)

        if self._wake_up:
            self._wake_up.cancel()
        self._wake_up = asyncio.get_running_loop().call_later(_DISCOVER_EVERY, wake)

    async def _watch_backends(self) -> None:
        while True:
            await asyncio.sleep(_PROBE_EVERY)
            now = time.monotonic()
            for conn, refused_at in self._refused.copy().items():
                if now - refused_at > _SUSPECT_AFTER:
                    del self._refused[conn]
            slow = [conn for conn, since in self.connections.busy.copy().items() if now - since > _SLOW_CALL]
            following = [conn for conn in self._followers if conn.following]
            waiting = [*slow, *following, *self._refused.copy()]
            self._backends.step(conn for conn in waiting if conn.address == self.current)

    async def _watch_addresses(self) -> None:
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(_PROBE_EVERY):
                    await self._suspect.wait()
            self._used = False
            try:
                if self._in_doubt():
                    self._unanswered = False
                    await self._check()
                    targets = {conn.address for conn in self.connections.busy.copy()} - {self.current}
                    await asyncio.gather(*map(self._check_target, targets), return_exceptions=True)
                if time.monotonic() - self._discovered_at > self._discover_after:
                    await self._discover(self.current, _SUSPECT_AFTER)
            except redis.RedisError as error:
                log.debug("probing the nodes failed: %s", error)
            self._suspect.clear()
            idle = not self._used and not self.connections.busy and not self._unanswered and not self._followed()
            if idle and (self._discover_after == _DISCOVER_EVERY or self.outage or not self._discovered):
                return

    def _followed(self) -> bool:
        return any(conn.following for conn in self._followers)

    def _in_doubt(self) -> bool:
        slow = min(self.connections.busy.copy().values(), default=math.inf) < time.monotonic() - _SLOW_CALL
        return slow or self._unanswered or self._suspect.is_set() or bool(self.outage) or self._followed()

    async def _choose(self, preferred: Address) -> Address:
        """Returns another node only if that one can serve and the preferred one cannot."""

        async def probe(address: Address) -> None:
            try:
                await self._probe(address)
                self._full_since.pop(address, None)
            except redis.ConnectionError as error:  # a renewal may be using the probes' connection
                if address != preferred or not is_full(error):
                    raise
                if time.monotonic() - self._full_since.setdefault(address, time.monotonic()) > _FULL_PATIENCE:
                    raise

        address = await self._first(probe, [preferred, *self._discovered, *self.config.seeds])
        if address != preferred and preferred in self._leaderless:  # it may hear of a new leader after the others
            await asyncio.sleep(_PROBE_EVERY / 2)
            with contextlib.suppress(redis.RedisError, TimeoutError):
                async with asyncio.timeout(_SUSPECT_AFTER):
                    await self._probe(preferred)
                return preferred
        return address

    async def _check_target(self, target: Address) -> None:
        """Restarts the calls that were redirected to a node that cannot serve."""
        if await self._choose(target) != target:
            self._interrupt(target)

    async def _check(self) -> None:
        """Leaves the current node if it cannot serve."""
        left = self.current
        try:
            address = await self._choose(left)
        except redis.RedisError as error:
            self.outage = error
            raise
        self.outage = None
        if address != left and left == self.current:
            log.info("leaving node %s for %s", left, address)
            self.current = address
            self._discovered_at = -math.inf
            self._interrupt(left)
            self._backends.reset()


def is_temporary(error: BaseException) -> bool:
    """Whether a failure of a connection may not recur."""
    broken = isinstance(error, redis.ConnectionError | redis.TimeoutError)
    return broken and not isinstance(error, redis.AuthenticationError)
