"""Watches the server processes behind one address, which may be a load balancer's.

The ordinary probe reaches only one of them. A process that connections wait for is a suspect until a probe of it
succeeds. Its connections are closed only on evidence that new ones do better: a new connection has served at another
process, and the suspect still has not. The Go and Node packages follow the same rules.
"""

import asyncio
import contextlib
import dataclasses
from collections.abc import Callable, Coroutine, Iterable
from typing import Any

import redis

from ._connection import Connection
from ._protocol import is_full

# Times are counted in ticks, so that a stall of the client does not add to them.
_SUSPECT_TICKS = 2  # before new connections look for another process
_SINGLE_TICKS = 5  # instead, while the address may be that of one node, which is only slow
_GRACE_TICKS = 2  # that a suspect has left once another process has served
_MAX_PAUSE_TICKS = 5  # between dials while nothing serves
_DIALS_PER_SEARCH = 8  # in one tick, for a process that has no probe
_MAX_SEARCH_DIALS = 128
_WITNESSES_PER_PROCESS = 8  # makes it unlikely that a random load balancer hides a healthy process

Backend = int | Connection  # a process, or the unknown one behind a connection that is still opening


def backend_of(conn: Connection) -> Backend:
    process = conn.process
    return conn if process is None else process


@dataclasses.dataclass
class _Suspect:
    since: int
    refused_at: int = 0  # 0 means never
    other_served_at: int = 0
    search_dials: int = 0
    # The new connections that have served at other processes: the tick, and the process.
    witnesses: list[tuple[int, int]] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class _Probe:
    conn: Connection
    asked_at: int = 0
    pending: bool = False
    refused: bool = False

    @property
    def process(self) -> int | None:
        return self.conn.process if self.conn.usable() else None


class Backends:
    """Use it on the event loop."""

    def __init__(
        self,
        *,
        create: Callable[[], Connection],
        serves: Callable[[Connection], Coroutine[Any, Any, bool]],
        disconnect: Callable[[Backend], None],
        spawn: Callable[[Coroutine[Any, Any, None]], "asyncio.Task[None]"],
    ) -> None:
        self._create, self._serves, self._disconnect, self._spawn = create, serves, disconnect, spawn
        self._tick = self._next_dial = self._pause_ticks = 0
        self._first_process = 0  # while none is known
        self._balanced = False  # another one has been seen too
        self._suspects: dict[Backend, _Suspect] = {}
        self._ordinary: _Probe | None = None
        self._extra: dict[Backend, _Probe] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    def reset(self) -> None:
        """Closes the extra probes, and forgets the processes."""
        for task in self._tasks:
            task.cancel()
        for probe in self._extra.values():
            probe.conn.abort()
        self._suspects, self._extra, self._ordinary = {}, {}, None
        self._first_process, self._balanced = 0, False

    async def ask_ordinary(self, conn: Connection, serves: Coroutine[Any, Any, bool]) -> bool:
        """Awaits the ordinary probe of the address, which uses conn."""
        if not self._ordinary or self._ordinary.conn is not conn:
            self._ordinary = _Probe(conn)
        return await self._ask(self._ordinary, serves)

    def step(self, waiting: Iterable[Connection]) -> None:
        """Advances by one tick."""
        self._tick += 1
        self._update_suspects(waiting)
        overdue: dict[Backend, _Suspect] = {}
        dials = 0
        for backend, suspect in list(self._suspects.items()):
            if self._has_failed(backend, suspect):
                del self._suspects[backend]
                self._disconnect(backend)
            elif self._is_overdue(backend, suspect):
                overdue[backend] = suspect
                dials = max(dials, self._prompt_dials(backend, suspect))
        if not overdue:
            self._next_dial = self._pause_ticks = 0
        elif self._tick >= self._next_dial:
            self._pause_ticks = min(2 * self._pause_ticks or 1, _MAX_PAUSE_TICKS)
            self._next_dial = self._tick + self._pause_ticks
            dials = max(dials, 1)
        for _ in range(dials):
            self._start(self._explore(overdue))
        self._extra = {backend: probe for backend, probe in self._extra.items() if probe.process}
        for probe in self._extra.values():
            if not probe.pending:
                self._start(self._ask_extra(probe))

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        task = self._spawn(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _update_suspects(self, waiting: Iterable[Connection]) -> None:
        backends = set(map(backend_of, waiting))
        ordinary = self._ordinary
        if ordinary and ordinary.refused and ordinary.conn.usable():
            backends.add(backend_of(ordinary.conn))
        backends.discard(0)
        for backend in backends:
            self._see(backend)
        if self._first_process:
            self._suspects = {backend: self._suspects.get(backend) or _Suspect(self._tick) for backend in backends}

    def _see(self, backend: Backend | None) -> None:
        if isinstance(backend, int) and backend:
            self._first_process = self._first_process or backend
            self._balanced |= backend != self._first_process

    def _probes_of(self, backend: Backend) -> list[_Probe]:
        return [probe for probe in (self._ordinary, self._extra.get(backend)) if probe and probe.process == backend]

    def _is_silent(self, backend: Backend) -> bool:
        """Whether the handshake or a probe has gone unanswered."""
        if not isinstance(backend, int):
            return True
        return any(probe.pending and self._tick - probe.asked_at >= _GRACE_TICKS for probe in self._probes_of(backend))

    def _lacks_probe(self, backend: Backend) -> bool:
        return isinstance(backend, int) and not self._probes_of(backend)

    def _is_overdue(self, backend: Backend, suspect: _Suspect) -> bool:
        if self._tick - suspect.since < (_SUSPECT_TICKS if self._balanced else _SINGLE_TICKS):
            return False
        return suspect.refused_at > 0 or self._is_silent(backend) or self._lacks_probe(backend)

    def _has_failed(self, backend: Backend, suspect: _Suspect) -> bool:
        ticks = [tick for tick, _ in suspect.witnesses if self._tick - tick >= _GRACE_TICKS]
        if self._lacks_probe(backend):
            processes = {backend, *(process for _, process in suspect.witnesses)}
            return len(ticks) >= _WITNESSES_PER_PROCESS * len(processes)
        return bool(ticks) and (self._is_silent(backend) or suspect.refused_at - ticks[0] >= _GRACE_TICKS)

    def _prompt_dials(self, backend: Backend, suspect: _Suspect) -> int:
        """Returns the dials that need not wait for the backoff, because the address is a load balancer's and serves."""
        serves = suspect.other_served_at > 0 and self._tick - suspect.other_served_at <= _SUSPECT_TICKS
        if not self._balanced or not serves or suspect.search_dials >= _MAX_SEARCH_DIALS:
            return 0
        dials = 0
        if self._lacks_probe(backend):
            dials = _DIALS_PER_SEARCH
        elif not suspect.witnesses:
            dials = 2  # one may reach the suspect
        suspect.search_dials += dials
        return dials

    async def _ask(self, probe: _Probe, serves: Coroutine[Any, Any, bool]) -> bool:
        probe.asked_at, probe.pending = self._tick, True
        try:
            probe.refused = not await serves
        except BaseException:
            probe.conn.abort()
            raise
        finally:
            probe.pending = False
        process = probe.process
        self._see(process)
        if process and not probe.refused:
            self._suspects.pop(process, None)
            for suspect in self._suspects.values():
                suspect.other_served_at = self._tick
        elif process and process in self._suspects:
            self._suspects[process].refused_at = self._tick
        return not probe.refused

    async def _ask_extra(self, probe: _Probe) -> None:
        with contextlib.suppress(redis.RedisError):
            await self._ask(probe, self._serves(probe.conn))

    async def _explore(self, suspects: dict[Backend, _Suspect]) -> None:
        """Probes on a new connection, and keeps that if it has reached a process without a probe."""
        try:
            probe = _Probe(self._create())
            serves = await self._ask(probe, self._serves(probe.conn))
        except redis.RedisError as error:
            for backend, suspect in suspects.items():
                if is_full(error) and self._lacks_probe(backend):  # the suspect may be alive, with no room for a probe
                    suspect.witnesses, suspect.search_dials = [], _MAX_SEARCH_DIALS
            return
        process = probe.process
        if process and serves:
            for suspect in suspects.values():
                suspect.witnesses.append((self._tick, process))
        if process and self._lacks_probe(process):
            self._extra[process] = probe
        else:
            probe.conn.abort()
