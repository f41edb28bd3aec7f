"""Connections to single nodes, for an event loop or for the calling thread."""

import asyncio
import functools
import socket
import ssl
import time
from typing import Any

import redis
import redis.asyncio

from ._config import Address
from ._native import readable, shut_down
from ._protocol import CLUSTER_ERRORS, Args, fields

_MAX_TIMEOUT = 1e6  # seconds; poll cannot wait much longer
_TIMER_SLACK = 0.1  # green timers can fire early
_PROCESS_SHIFT = 24  # turns a client ID into the number of its server process
_NOAUTH = "NOAUTH Authentication required."  # what commands other than HELLO get


@functools.cache
def _keeping_errors(parser: Any) -> Any:
    """Returns a parser class whose errors have the server's text, from which redis-py removes the code."""

    class Parser(parser):  # type: ignore[misc]
        def parse_error(self, response: str) -> Any:
            try:
                error = super().parse_error(response)
            except ValueError:  # a script's own MOVED or ASK
                error = redis.ResponseError(response)
            if isinstance(error, redis.BusyLoadingError) and not response.startswith(CLUSTER_ERRORS):
                error = redis.ResponseError(response)
            error.coordd_message = response
            return error

    return Parser


def _pack(encoder: Any, commands: list[Args]) -> list[bytes]:
    """Like redis-py's pack_commands, but cheap enough to make up for the arguments of ONCE."""
    parts = []
    for command in commands:
        parts.append(b"*%d\r\n" % len(command))
        for arg in command:
            kind = type(arg)
            if kind is str:
                data = arg.encode(encoder.encoding, encoder.encoding_errors)
            else:
                data = arg if kind is bytes else b"%d" % arg if kind is int else bytes(encoder.encode(arg))
            parts.append(b"$%d\r\n%b\r\n" % (len(data), data))
    return [b"".join(parts)]


class NoReplyError(redis.ConnectionError):
    """The node is silent, as when it is frozen."""


class AsyncConnection(redis.asyncio.Connection):
    """A connection that closes without waiting for the node, which may be frozen."""

    address: Address
    tls: ssl.SSLContext | None = None
    idle_list: list[Any]  # where it is kept between calls
    sent = False  # whether the last exchange may have reached the node
    following = False  # whether its node is probed while it is idle
    process: int | None = None  # the server's; None while it opens, and 0 if HELLO is refused
    required_process = 0  # if set, nothing is sent to any other
    ip = ""  # of the node, once it is connected
    _scope: asyncio.Timeout | None = None

    def __init__(self, **kwargs: Any) -> None:
        super().__init__(redis_connect_func=AsyncConnection._log_in, **kwargs)

    def __del__(self, *args: Any) -> None:
        """Does nothing, because in a forked child redis-py would end the parent's connection."""

    def set_parser(self, parser_class: Any) -> None:
        super().set_parser(_keeping_errors(parser_class))

    async def _connect(self) -> None:
        try:
            self._reader, self._writer = await asyncio.open_connection(*self.address, ssl=self.tls)
            _tune(self._writer.get_extra_info("socket"), self.socket_keepalive_options)
            self.ip = self._writer.get_extra_info("socket").getpeername()[0]
        except OSError as error:
            raise redis.ConnectionError(f"connecting to {self.address} failed: {error}") from error

    async def _log_in(self) -> None:
        await self.on_connect()
        await self.send_command("HELLO", check_health=False)
        try:
            self.process = _process_of(await self.read_response())
        except redis.ResponseError:
            self.process = 0
        except redis.AuthenticationError:
            raise self._parser.parse_error(_NOAUTH) from None

    def interrupt(self) -> None:
        """Makes the current or next use fail."""
        if self._scope and not self._scope.expired():
            self._scope.reschedule(0)
        if self._writer and not self._writer.is_closing():
            shut_down(self._writer.get_extra_info("socket"))
            self._writer.transport.abort()

    def abort(self) -> None:
        self._scope = None
        self.interrupt()
        self._reader = self._writer = None

    async def disconnect(self, *args: Any, **kwargs: Any) -> None:
        self.abort()
        await super().disconnect()

    def usable(self) -> bool:
        return bool(self._reader and self._writer and not self._reader.at_eof() and not self._writer.is_closing())

    async def exchange(self, commands: list[Args], replies: list[Any], timeout: float) -> None:
        """Sends commands, and appends each reply or error reply as it arrives."""
        try:
            async with asyncio.timeout(timeout if timeout < _MAX_TIMEOUT else None) as self._scope:
                if not self.is_connected:
                    await self.connect()  # type: ignore[no-untyped-call]
                _check_process(self)
                self.sent = True
                await self.send_packed_command(_pack(self.encoder, commands))
                for _ in commands:
                    try:
                        replies.append(await self.read_response())
                    except redis.ResponseError as error:
                        replies.append(error.with_traceback(None))
        except TimeoutError:
            raise NoReplyError(f"no reply from {self.address}") from None
        finally:
            self._scope = None


class BlockingConnection(redis.Connection):
    """Like AsyncConnection, but exchange blocks instead of suspending. Any thread may interrupt it."""

    address: Address
    tls: ssl.SSLContext | None = None
    idle_list: list[Any]
    sent = False
    following = False
    process: int | None = None
    required_process = 0
    ip = ""  # if set, it spares the lookup of the host, which no timeout can end
    _sock: Any
    _timeout: float | None = None
    _latest_socket: Any = None  # also while it connects

    def __init__(self, **kwargs: Any) -> None:
        super().__init__(redis_connect_func=BlockingConnection._log_in, **kwargs)  # type: ignore[no-untyped-call]

    def set_parser(self, parser_class: Any) -> None:
        super().set_parser(_keeping_errors(parser_class))  # type: ignore[no-untyped-call]

    def _connect(self) -> Any:
        *others, last = socket.getaddrinfo(self.ip or self.address.host, self.address.port, 0, socket.SOCK_STREAM)
        for family, *_, target in others:
            try:
                return self._dial(family, target)
            except OSError as error:
                if error.errno is None:  # the time is up
                    raise
        return self._dial(last[0], last[-1])

    def _dial(self, family: int, target: Any) -> Any:
        sock = self._latest_socket = socket.socket(family)
        try:
            _tune(sock, self.socket_keepalive_options)
            sock.settimeout(self._timeout)
            sock.connect(target)
            if self.tls:
                sock = self.tls.wrap_socket(sock, server_hostname=self.address.host, do_handshake_on_connect=False)
                self._latest_socket = sock
                sock.do_handshake()
            self._readable = readable(sock.fileno())
        except BaseException:
            sock.close()
            raise
        return sock

    def _log_in(self) -> None:
        self.on_connect()  # type: ignore[no-untyped-call]
        self.send_command("HELLO", check_health=False)  # type: ignore[no-untyped-call]
        try:
            self.process = _process_of(self.read_response())  # type: ignore[no-untyped-call]
        except redis.ResponseError:
            self.process = 0
        except redis.AuthenticationError:
            raise self._parser.parse_error(_NOAUTH) from None

    def interrupt(self) -> None:
        shut_down(self._latest_socket)

    def abort(self) -> None:
        self.disconnect()  # type: ignore[no-untyped-call]

    def usable(self) -> bool:
        return self._sock is not None and not self._readable()

    async def exchange(self, commands: list[Args], replies: list[Any], timeout: float) -> None:
        started = time.monotonic()
        previous, self._timeout = self._timeout, timeout if timeout < _MAX_TIMEOUT else None
        try:
            if self._sock is None:
                self.connect()  # type: ignore[no-untyped-call]
            elif self._timeout != previous:
                self._sock.settimeout(self._timeout)
            _check_process(self)
            self.sent = True
            self.send_packed_command(_pack(self.encoder, commands), False)  # type: ignore[no-untyped-call]
            for _ in commands:
                try:
                    replies.append(self.read_response())  # type: ignore[no-untyped-call]
                except redis.ResponseError as error:
                    replies.append(error.with_traceback(None))
        except redis.TimeoutError as error:
            cause = error.__context__
            early = time.monotonic() - started < timeout - _TIMER_SLACK
            if early and isinstance(cause, TimeoutError) and not cause.errno:
                raise cause from None  # a signal handler's, which redis-py took for the socket's
            raise NoReplyError(f"no reply from {self.address}") from None


Connection = AsyncConnection | BlockingConnection


def _check_process(conn: Connection) -> None:
    if conn.required_process not in (0, conn.process):
        raise redis.ConnectionError(f"{conn.address} is not the expected server process")


def _process_of(hello: Any) -> int:
    return int(fields(hello).get("id", 0)) >> _PROCESS_SHIFT


def _tune(sock: Any, keepalive: Any) -> None:
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in {socket.TCP_NODELAY: 1, **keepalive}.items():
        sock.setsockopt(socket.IPPROTO_TCP, option, value)
