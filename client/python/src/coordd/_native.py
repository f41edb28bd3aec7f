"""The operating system's threads and sockets, also where gevent or eventlet has replaced them with green ones.

Everything is looked up when it is used, since gunicorn can patch a worker after the application was imported.
"""

import _socket
import asyncio
import asyncio.mixins
import contextlib
import functools
import importlib
import select
import selectors
import socket
import sys
import threading
from collections.abc import Callable
from typing import Any

from .errors import ClosedError

_POLLIN, _POLLOUT = 1, 4
_MAX_DEFERRED_LOGS = 1000


def _original(module: str, name: str) -> Any:
    if (gevent := sys.modules.get("gevent.monkey")) and gevent.is_module_patched(module):
        return gevent.get_original(module, name)
    if (eventlet := sys.modules.get("eventlet.patcher")) and eventlet.already_patched:
        return getattr(eventlet.original(module), name)
    return getattr(importlib.import_module(module), name)


def _is_green() -> bool:
    return socket.socket.__module__.startswith(("gevent", "eventlet"))


def require_threads() -> None:
    """After the exit handlers no other thread runs, so starting one or waiting for one would hang."""
    if sys.is_finalizing():
        raise ClosedError("the interpreter is shutting down")


def is_this_thread() -> Callable[[], bool]:
    """Returns a function that tells whether its caller is on the same real thread as this call."""
    get_ident: Callable[[], int] = _original("_thread", "get_ident")
    ident = get_ident()
    return lambda: get_ident() == ident


def start_thread(target: Callable[[], None]) -> None:
    """Starts a daemon thread that runs even while a greenlet computes."""

    def run_beside_greenlets() -> None:
        target()
        if gevent := sys.modules.get("gevent"):
            gevent.get_hub().destroy()  # creating a socket gave this thread a hub, which has open files

    if _is_green():
        _original("_thread", "start_new_thread")(run_beside_greenlets, ())
    else:
        threading.Thread(target=target, name="coordd", daemon=True).start()


def readable(fd: int) -> Callable[[], object]:
    """Returns a function that tells, without waiting, whether a socket has data or was closed by its peer."""
    if sys.platform == "win32":
        return lambda: select.select([fd], [], [], 0)[0]
    poller = _original("select", "poll")()
    poller.register(fd, _POLLIN)
    return functools.partial(poller.poll, 0)


class _PollSelector(selectors._PollLikeSelector):
    """selectors.PollSelector, which gevent changes and eventlet removes."""

    _EVENT_READ, _EVENT_WRITE = _POLLIN, _POLLOUT

    def _selector_cls(self) -> Any:
        return _original("select", "poll")()


def shut_down(sock: Any) -> None:
    """Ends a connection even if a forked child has a copy of it, and wakes its reader. Any thread may call it."""
    while sock is not None and not isinstance(sock, _socket.socket):
        sock = vars(sock).get("fd") if "eventlet" in type(sock).__module__ else _wrapped(sock)
    if sock is not None:
        with contextlib.suppress(OSError):
            _socket.socket.shutdown(sock, socket.SHUT_RDWR)


def _wrapped(sock: Any) -> Any:
    try:
        return sock._sock
    except (AttributeError, OSError):  # the latter from a closed gevent socket
        return None


class Wakeup:
    """Lets any thread wake one thread or greenlet, once. A signal handler that raises cannot leave it locked."""

    def __init__(self) -> None:
        self._sockets = _socket.socketpair() if _is_green() else None
        self._lock = _original("_thread", "allocate_lock")()
        self._lock.acquire()

    def set(self) -> None:
        if self._sockets:
            shut_down(self._sockets[1])
        with contextlib.suppress(RuntimeError):  # it was set before
            self._lock.release()

    def wait(self, timeout: float | None) -> None:
        if not self._sockets:
            self._lock.acquire(timeout=timeout or -1)
            return
        with contextlib.closing(self._sockets[1]), socket.socket(fileno=self._sockets[0].detach()) as reader:
            reader.settimeout(timeout)
            with contextlib.suppress(TimeoutError) if timeout else contextlib.nullcontext():
                reader.recv(1)


class EventLoop(asyncio.SelectorEventLoop):
    """Resolves names without an executor, whose threads may be green and stop when the main thread ends."""

    def __init__(self) -> None:
        # Unlike epoll, poll has no kernel state that a forked child could disturb.
        super().__init__(selectors.SelectSelector() if sys.platform == "win32" else _PollSelector())
        self.deferred_logs: asyncio.Queue[Callable[[], None]] | None = None
        if socket.socket.__module__.startswith("eventlet"):  # whose locks hang if two real threads contend for one
            self.deferred_logs = asyncio.Queue(_MAX_DEFERRED_LOGS)
            vars(asyncio.mixins)["_global_lock"] = _original("_thread", "allocate_lock")()

    async def getaddrinfo(self, host: Any, port: Any, **hints: Any) -> Any:
        answers: asyncio.Queue[Any] = asyncio.Queue()

        def resolve() -> None:
            answer: Any
            try:
                answer = (_socket if _is_green() else socket).getaddrinfo(host, port, **hints)
            except Exception as error:
                answer = error
            with contextlib.suppress(RuntimeError):  # the loop is closed
                self.call_soon_threadsafe(answers.put_nowait, answer)

        start_thread(resolve)
        if isinstance(answer := await answers.get(), Exception):
            raise answer
        return answer
