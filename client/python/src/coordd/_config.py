"""Addresses, URLs and options."""

import dataclasses
import re
import socket
import urllib.parse
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple, Self, TypedDict

import redis
import redis.asyncio

from ._arguments import FLAG, require
from ._protocol import Duration, millis, seconds

DEFAULT_TIMEOUT = 30.0
_DEFAULT_PORT = 6379
# Keepalive ends a blocking command whose connection was dropped silently.
_KEEPALIVE = {
    getattr(socket, name): value
    for name, value in (("TCP_KEEPIDLE", 5), ("TCP_KEEPINTVL", 2), ("TCP_KEEPCNT", 5))
    if hasattr(socket, name)
}
# Without it, a recent redis-py reads its version from disk for each connection.
_DRIVER = {"driver_info": redis.DriverInfo(lib_version=redis.__version__)} if hasattr(redis, "DriverInfo") else {}
# Prefixes of redis-py's options for what this client manages itself. Libraries pass them as a matter of course.
_MANAGED = (
    "driver_info", "event_dispatcher", "health_check_interval", "himport", "lib_", "maint", "max_connections", "orig_",
    "oss_", "parser_class", "retry", "socket_",
)  # fmt: skip


class Options(TypedDict, total=False):
    """The options of connect. All but routing mean what they do in redis.Redis, and some need a recent redis-py."""

    client_name: str | None
    credential_provider: Any
    db: int
    decode_responses: bool
    encoding: str
    encoding_errors: str
    legacy_responses: bool
    password: str | None
    protocol: int
    routing: bool
    username: str | None
    ssl: bool
    ssl_ca_certs: str | None
    ssl_ca_data: str | None
    ssl_ca_path: str | None
    ssl_cert_reqs: str | int | None
    ssl_certfile: str | None
    ssl_check_hostname: bool
    ssl_ciphers: str | None
    ssl_exclude_verify_flags: list[Any] | None
    ssl_include_verify_flags: list[Any] | None
    ssl_keyfile: str | None
    ssl_min_version: int | None
    ssl_password: str | None


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @classmethod
    def parse(cls, address: str) -> "Address":
        host, _, port = address.strip().rpartition(":")
        if not host or not port.isdecimal() or not 0 < int(port) < 65536:
            raise ValueError(f"a node address must be host:port, not {address!r}")
        return cls(host.strip("[]"), int(port))


class _Host(str):
    """The host in a pool's connection_kwargs, with the settings that redis-py has no argument for.

    Libraries copy or pickle those arguments, and some pass them to redis.Redis, which would reject an additional one.
    """

    seeds: tuple[Address, ...]
    timeout: float
    routing: bool


@dataclasses.dataclass(frozen=True)
class Config:
    seeds: tuple[Address, ...]
    timeout: float
    routing: bool
    options: dict[str, Any] = dataclasses.field(hash=False, repr=False)

    @classmethod
    def parse(cls, addresses: str | Iterable[str], timeout: Duration, options: Mapping[str, Any]) -> Self:
        """Reads the arguments of connect. As in redis-py, a URL overrides the options."""
        seeds: list[Address] = []
        options = dict(options)
        for part in re.split(r",\s*(?=rediss?://)", addresses) if isinstance(addresses, str) else addresses:
            if re.search("[/@?=]", part):
                found, settings = _parse_url(part.strip())
                seeds += found
                options |= _without_managed(settings)
            else:
                seeds += map(Address.parse, part.split(","))
        if not seeds:
            raise ValueError("at least one node address is needed")
        timeout = options.pop("timeout", timeout)
        millis("timeout", timeout)
        for name in options:
            if name not in Options.__annotations__:
                raise TypeError(f"unsupported option {name!r}; use timeout, {', '.join(Options.__annotations__)}")
            if Options.__annotations__[name] is bool:
                require(FLAG, **{name: options[name]})
        routing = bool(options.pop("routing", True))
        if options.pop("ssl", False):
            options = {"ssl": True, "ssl_check_hostname": True, **options}  # off by default before redis-py 6
        elif any(name.startswith("ssl_") for name in options):
            raise ValueError("the ssl_ options need ssl=True")
        if int(redis.__version__.partition(".")[0]) >= 5:
            options["protocol"] = int(options.get("protocol") or 2)  # redis-py 8 would choose 3
        return cls(tuple(seeds), seconds(timeout), routing, options)

    @classmethod
    def from_url(cls, url: str, options: Mapping[str, Any]) -> Self:
        return cls.parse(url, DEFAULT_TIMEOUT, _without_managed(options))

    @classmethod
    def from_kwargs(cls, host: str = "localhost", port: int = _DEFAULT_PORT, **options: Any) -> Self:
        """Reads the arguments of redis.Redis."""
        if not options.get("ssl"):
            options.pop("ssl_cert_reqs", None)  # often passed with its default
        if isinstance(host, _Host):
            return cls.parse(map(str, host.seeds), host.timeout, {"routing": host.routing} | _without_managed(options))
        return cls.parse([f"{host}:{port}"], DEFAULT_TIMEOUT, _without_managed(options))

    @classmethod
    def from_pool(cls, connection_class: type, kwargs: Mapping[str, Any]) -> Self:
        """Reads the settings of any redis-py pool, which adds arguments of its own in each version."""
        if "path" in kwargs or "connection_pool" in kwargs:
            raise ValueError("the pool must name a host and port, not a Unix socket or Sentinel")
        known = {name: kwargs[name] for name in ("host", "port", *Options.__annotations__) if name in kwargs}
        if issubclass(connection_class, redis.SSLConnection | redis.asyncio.SSLConnection):
            known["ssl"] = True
        return cls.from_kwargs(**known)

    def to_kwargs(self) -> dict[str, Any]:
        host = _Host(self.seeds[0].host)
        host.seeds = self.seeds
        host.timeout = self.timeout
        host.routing = self.routing
        return {"host": host, "port": self.seeds[0].port, "db": 0, **self.options}

    def connection_options(self, address: Address) -> dict[str, Any]:
        """Returns the arguments of a redis-py connection, except for TLS."""
        return {
            **address._asdict(),
            **_DRIVER,
            "socket_keepalive": True,
            "socket_keepalive_options": _KEEPALIVE,
            "socket_timeout": None,  # both are 5 s by default in redis-py 8
            "socket_connect_timeout": None,
            **{name: value for name, value in self.options.items() if not name.startswith("ssl")},
        }


def _without_managed(options: Mapping[str, Any]) -> dict[str, Any]:
    """Drops the options that are unset, or that the client manages itself."""
    return {
        name: value
        for name, value in options.items()
        if not name.startswith(_MANAGED) and (value is not None or name == "ssl_cert_reqs")
    }


def _parse_url(url: str) -> tuple[list[Address], dict[str, Any]]:
    """No error quotes the URL, because any part of a malformed one may be the password."""
    match = re.fullmatch(
        r"redis(s?)://(?:([^:/?#]*)(?::([^/?#]*))?@)?([^@/?#]+)(?:/(\d*)/?)?(?:\?([^@#]*))?", url, re.IGNORECASE
    )
    if not match:
        raise ValueError(
            "a node address must be host:port or redis[s]://[user:password@]host[:port][,host[:port]][/db][?option=value],"
            " with special characters percent-encoded"
        )
    tls, username, password, hosts, db, query = match.groups("")
    parts = {"username": username, "password": password, "db": db, "ssl": tls and "true"}
    settings: dict[str, Any] = {name: urllib.parse.unquote(value) for name, value in parts.items() if value}
    settings.update(urllib.parse.parse_qsl(query))
    booleans = {"1": True, "true": True, "yes": True, "0": False, "false": False, "no": False}
    name = "host or port"
    try:
        seeds = [Address.parse(h if ":" in h.rpartition("]")[2] else f"{h}:{_DEFAULT_PORT}") for h in hosts.split(",")]
        for name, value in settings.items():
            if Options.__annotations__.get(name) is bool:
                settings[name] = booleans[value.lower()]
            elif name in ("db", "protocol", "ssl_min_version", "timeout"):
                settings[name] = float(value) if name == "timeout" else int(value)
    except (KeyError, ValueError):
        raise ValueError(f"the URL has an invalid {name}") from None
    return seeds, settings
