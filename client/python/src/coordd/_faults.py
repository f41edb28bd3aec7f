"""What an exception says about the pool member that a function has called. Nothing here does I/O."""

import asyncio
import errno
import socket
import ssl
import traceback
from typing import NamedTuple

from .errors import UnavailableError, UnknownOutcomeError

# The functions through which the standard library and HTTP clients connect.
_CONNECTING = {
    "asyncio.base_events.create_connection",
    "asyncio.selector_events.sock_connect",
    "gevent.socket.create_connection",
    "socket.create_connection",
    "urllib3.util.connection.create_connection",
}
_NEVER_CONNECTED = ConnectionRefusedError, socket.gaierror, ssl.SSLCertVerificationError
_BROKEN = ConnectionError, TimeoutError, EOFError, ssl.SSLError
_UNREACHABLE = errno.EHOSTUNREACH, errno.ENETUNREACH
# How httpx and aiohttp report a closed connection, without an error of the socket.
_CLOSED = "RemoteProtocolError", "ServerDisconnectedError"


class Fault(NamedTuple):
    received: bool
    """Whether the member may have received the request."""
    reason: str
    """For all who can read the pool. It does not quote the error, which may contain a secret."""


def fault_of(error: BaseException | None, *known: BaseException | None) -> Fault | None:
    """Judges by the outermost network error among error and its causes. It stops at those that are known."""
    if error is None or error in known or isinstance(error, UnavailableError | UnknownOutcomeError):
        return None
    name = type(error).__name__
    if isinstance(error, _NEVER_CONNECTED) or _was_connecting(error):
        return Fault(False, f"connecting failed: {name}")
    if isinstance(error, _BROKEN) or name in _CLOSED or getattr(error, "errno", None) in _UNREACHABLE:
        return Fault(True, f"a request failed: {name}")
    inner = error.exceptions if isinstance(error, BaseExceptionGroup) else [error.__cause__ or error.__context__]
    faults = [fault_of(each, error, *known) for each in inner]
    return max(filter(None, faults)) if all(faults) else None


def _was_connecting(error: BaseException) -> bool:
    """An asyncio timeout is raised outside the function that it has cancelled."""
    raised = error.__context__ if isinstance(error.__context__, asyncio.CancelledError) else error
    frames = (frame for frame, _ in traceback.walk_tb(raised.__traceback__))
    functions = {f"{frame.f_globals.get('__name__')}.{frame.f_code.co_name}" for frame in frames}
    return isinstance(error, OSError) and bool(functions & _CONNECTING)
