"""What an exception says about the pool member that a function has called. Nothing here does I/O."""

import asyncio
import errno
import re
import socket
import ssl
import traceback
from typing import Any, NamedTuple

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
# The classes of HTTP clients that say the same without an error of the socket.
_NEVER_CONNECTED_NAMES = "httpcore.ConnectTimeout", "aiohttp.ConnectionTimeoutError"
_BROKEN_NAMES = (
    "aiohttp.ClientPayloadError",
    "aiohttp.ServerDisconnectedError",
    "http.IncompleteRead",
    "httpcore.RemoteProtocolError",
    "urllib3.IncompleteRead",
)
_IP_ADDRESS = re.compile(r"[\d.]+|.*:.*")


class Fault(NamedTuple):
    received: bool
    """Whether the member may have received the request."""
    reason: str
    """For all who can read the pool. It does not quote the error, which may contain a secret."""


def fault_of(member: str, error: BaseException | None, *known: BaseException | None) -> Fault | None:
    """Judges by the outermost network error among error and its causes. It stops at those that are known."""
    if error is None or error in known or isinstance(error, UnavailableError | UnknownOutcomeError):
        return None
    kind = type(error).__name__
    name = f"{type(error).__module__.partition('.')[0]}.{kind}"
    targets = _targets(error)
    if targets or isinstance(error, _NEVER_CONNECTED) or name in _NEVER_CONNECTED_NAMES:
        elsewhere = any(_is_elsewhere(member, *target[:2]) for target in targets)
        return None if elsewhere else Fault(False, f"connecting failed: {kind}")
    if isinstance(error, _BROKEN) or name in _BROKEN_NAMES or getattr(error, "errno", None) in _UNREACHABLE:
        return Fault(True, f"a request failed: {kind}")
    inner = error.exceptions if isinstance(error, BaseExceptionGroup) else [error.__cause__ or error.__context__]
    faults = [fault_of(member, each, error, *known) for each in inner]
    return max(filter(None, faults)) if all(faults) else None


def _targets(error: BaseException) -> list[tuple[Any, ...]]:
    """Returns the host and port if the error has come from connecting, which Python's errors do not say themselves."""
    if not isinstance(error, OSError):
        return []
    # An asyncio timeout is raised outside the function that it has cancelled.
    raised = error.__context__ if isinstance(error.__context__, asyncio.CancelledError) else error
    return [
        frame.f_locals.get("address") or (frame.f_locals.get("host"), frame.f_locals.get("port"))
        for frame, _ in traceback.walk_tb(raised.__traceback__)
        if f"{frame.f_globals.get('__name__')}.{frame.f_code.co_name}" in _CONNECTING
    ]


def _is_elsewhere(member: str, host: str | None, port: object) -> bool:
    """Whether the connection was not to the member, as after a redirect. That member has then had its request."""
    own = re.search(r"([\w.:%-]+)]?:(\d+)", member)
    if not own or not host:
        return False
    may_be_resolved = _IP_ADDRESS.fullmatch(host) and not _IP_ADDRESS.fullmatch(own[1])
    return str(port) != own[2] or (host.lower() != own[1].lower() and not may_be_resolved)
