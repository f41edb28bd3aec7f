"""What the client knows about commands and replies. Nothing here does I/O."""

import math
from collections.abc import Sequence
from typing import Any

import redis

from .errors import DeadlockError, FencedError, NoLeaseError, UnknownOutcomeError

Args = Sequence[Any]

# Safe to repeat, and sent without ONCE. Other reads are wrapped, which the server ignores.
IDEMPOTENT = {
    "CHANGES", "COMMAND", "DBSIZE", "ECHO", "EXISTS", "GET", "INFO", "KEYS", "LOCKINFO", "LOCKSCAN", "MGET", "PICKINFO",
    "PICKDONE", "PING", "POOLSCAN", "PUBSUB", "QUEUESCAN", "RANDOMKEY", "ROLE", "SCAN", "SCRIPT", "TIME",
}  # fmt: skip
# Not on data, so ONCE refuses them. Any other such command is resent after the refusal.
UNWRAPPABLE = {"ACL", "CLIENT", "CLUSTER", "CONFIG", "PUBLISH", "SPUBLISH", "WAIT", "WAITAOF"}
# Replies that say only that this attempt did not run.
TEMPORARY = {"BUSY", "CLUSTERDOWN", "MOVED", "TRYAGAIN"}

_ALL_GROUPS = {"FLUSHALL", "FLUSHDB", "FUNCTION", "SCRIPT", "SWAPDB"}
_TIMEOUT_INDEX = {
    "BLMOVE": -1, "BLMPOP": 1, "BLPOP": -1, "BRPOP": -1, "BRPOPLPUSH": -1, "BZMPOP": 1, "BZPOPMAX": -1, "BZPOPMIN": -1,
}  # fmt: skip
# The option that makes a command wait for so many milliseconds, and the first index where it can be.
_TIMEOUT_OPTION = {
    "CHANGES": ("BLOCK", 3), "LOCK": ("WAIT", 4), "RESERVE": ("BLOCK", 3), "XREAD": ("BLOCK", 1),
    "XREADGROUP": ("BLOCK", 4),
}  # fmt: skip
# redis-py removes the code from the message of these errors; which of them depends on its version.
_REMOVED_CODES = {
    "ClusterCrossSlotError": "CROSSSLOT", "ClusterDownError": "CLUSTERDOWN", "ExecAbortError": "EXECABORT",
    "MovedError": "MOVED", "NoPermissionError": "NOPERM", "OutOfMemoryError": "OOM", "TryAgainError": "TRYAGAIN",
}  # fmt: skip
_CLASSES = {"DEADLOCK": DeadlockError, "FENCED": FencedError, "NOLEASE": NoLeaseError, "UNKNOWN": UnknownOutcomeError}


def text(value: Any) -> str:
    """Decodes a name so that any bytes survive."""
    return value.decode(errors="surrogateescape") if isinstance(value, bytes) else str(value)


def fields(reply: Any) -> dict[str, Any]:
    """Reads a map, which is a flat array in RESP2."""
    pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2], strict=True)
    return {text(name): value for name, value in pairs}


def millis(name: str, seconds: float) -> int:
    """Converts the argument called name."""
    if not 0 < seconds < math.inf:
        raise ValueError(f"{name} must be a positive number of seconds, not {seconds!r}")
    return math.ceil(seconds * 1000)


def split_name(args: Args) -> Args:
    """Splits a name such as "SCRIPT LOAD", which redis-py passes as one argument."""
    return (*text(args[0]).split(), *args[1:])


def name_of(args: Args) -> str:
    return text(args[0]).upper()


def may_span_groups(args: Args) -> bool:
    """Whether the command can need several Raft groups. A cluster port or --redirect yes then refuses its ONCE."""
    name = name_of(args)
    return name in _ALL_GROUPS or (name in ("DEL", "UNLINK") and len(args) > 2)


def block_time(args: Args) -> float:
    """How many seconds the command asks to wait at the server."""
    name = name_of(args)
    try:
        if name == "LEASE" and text(args[1]).upper() == "DO":
            return block_time(args[3:])
        if name in _TIMEOUT_INDEX:
            return float(args[_TIMEOUT_INDEX[name]]) or math.inf
        if name in _TIMEOUT_OPTION:
            option, first = _TIMEOUT_OPTION[name]
            return float(args[[text(arg).upper() for arg in args].index(option, first) + 1]) / 1000 or math.inf
    except (IndexError, ValueError):
        pass  # the option is absent, or the server will reject the command
    return 0


def message_of(reply: Any) -> str:
    """An error reply as the server sent it, but without "ERR". Empty for any other reply."""
    if not isinstance(reply, redis.ResponseError):
        return ""
    code = _REMOVED_CODES.get(type(reply).__name__)
    return f"{code} {reply}" if code else str(reply)


def code_of(reply: Any) -> str:
    return message_of(reply).partition(" ")[0]


def typed(reply: Any) -> Any:
    """Gives coordd's error replies their exception classes."""
    kind = _CLASSES.get(code_of(reply))
    return kind(str(reply)) if kind else reply
