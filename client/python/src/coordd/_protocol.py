"""What the client knows about commands and replies. Nothing here does I/O."""

import functools
import math
import re
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

import redis

from ._arguments import DURATION
from .errors import DeadlockError, FencedError, NoLeaseError, UnknownOutcomeError

Args = Sequence[Any]
Duration = float | timedelta  # a number is in seconds

GRACE = 2.0  # how long a program that is failing or stopping waits for a node

# Safe to repeat, and sent without ONCE. Other reads are wrapped, which the server ignores.
IDEMPOTENT = {
    "CHANGES", "COMMAND", "DBSIZE", "DUMP", "ECHO", "EXISTS", "GET", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS",
    "HLEN", "HMGET", "HSCAN", "HVALS", "INFO", "KEYS", "LINDEX", "LLEN", "LOCKINFO", "LOCKSCAN", "LRANGE", "MGET",
    "PICKDONE", "PICKINFO", "PING", "POOLSCAN", "PTTL", "PUBSUB", "QUEUEINFO", "QUEUESCAN", "RANDOMKEY", "ROLE", "SCAN",
    "SCARD", "SCRIPT", "SDIFF", "SINTER", "SISMEMBER", "SMEMBERS", "SMISMEMBER", "SRANDMEMBER", "SSCAN", "STRLEN",
    "SUNION", "TIME", "TTL", "TYPE", "XINFO", "XLEN", "XPENDING", "XRANGE", "XREAD", "XREVRANGE", "ZCARD", "ZCOUNT",
    "ZMSCORE", "ZRANGE", "ZRANGEBYLEX", "ZRANGEBYSCORE", "ZRANK", "ZREVRANGE", "ZREVRANGEBYSCORE", "ZREVRANK", "ZSCAN",
    "ZSCORE", "DEADSCAN", "FAILEDSCAN", "QUEUEFIND",
}  # fmt: skip
# Not on data, so ONCE refuses them. Any other such command is resent after the refusal.
UNWRAPPABLE = {"ACL", "CLIENT", "CLUSTER", "CONFIG", "PUBLISH", "SPUBLISH", "WAIT", "WAITAOF"}
# Replies that say only that this attempt did not run.
TEMPORARY = {"BUSY", "CLUSTERDOWN", "LOADING", "MOVED", "TRYAGAIN"}
# After these a connection receives messages that it has not asked for.
STREAMING = {"MONITOR", "PSUBSCRIBE", "SSUBSCRIBE", "SUBSCRIBE"}
# Commands that would change a connection which other calls share, and what to do instead.
STATEFUL = {
    **dict.fromkeys(("AUTH", "HELLO", "RESET", "SELECT"), "pass db, username, password or protocol to connect"),
    **dict.fromkeys(("MULTI", "WATCH"), "use pipeline or transaction"),
    **dict.fromkeys(STREAMING, "use pubsub or monitor"),
}
SILENCING = ["REPLY", "OFF"], ["REPLY", "SKIP"]  # arguments of CLIENT
# A script can return any error code, so only these texts show that an error is not its own.
CLUSTER_ERRORS = (
    "BUSY the script was held back",
    "CLUSTERDOWN a transaction across Raft groups",
    "CLUSTERDOWN no leader ",
    "CLUSTERDOWN the slot did not finish moving",
    "LOADING Redis is loading",
    "NOPERM ",
    "OOM ONCE ",
    "STALE this seq",
    "TRYAGAIN another attempt at this ONCE",
    "TRYAGAIN the slot moved",
    "UNKNOWN the outcome ",
    "UNKNOWN this write was applied",
)
TOO_OLD = (
    "the server is not coordd 0.9.0 or later, or is held below feature version 9; "
    "upgrade it (or, if this is a Sentinel port, use the ordinary port)"
)

_ALL_GROUPS = {"FLUSHALL", "FLUSHDB", "FUNCTION", "SCRIPT", "SWAPDB"}
_TIMEOUT_INDEX = {
    "BLMOVE": -1, "BLMPOP": 1, "BLPOP": -1, "BRPOP": -1, "BRPOPLPUSH": -1, "BZMPOP": 1, "BZPOPMAX": -1, "BZPOPMIN": -1,
}  # fmt: skip
# The option that makes a command wait for so many milliseconds, and the first index where it can be.
_TIMEOUT_OPTION = {
    "CHANGES": ("BLOCK", 3), "LOCK": ("WAIT", 4), "RESERVE": ("BLOCK", 3), "XREAD": ("BLOCK", 1),
    "XREADGROUP": ("BLOCK", 4),
}  # fmt: skip
_SCRIPTS = {"EVAL", "EVALSHA", "EVALSHA_RO", "EVAL_RO", "FCALL", "FCALL_RO"}
_CLASSES = {"DEADLOCK": DeadlockError, "FENCED": FencedError, "NOLEASE": NoLeaseError}


class Unpacked(list[Args]):
    """Commands, where redis-py expects their bytes."""


def text(value: Any) -> str:
    """Decodes a name so that any bytes survive."""
    return value.decode(errors="surrogateescape") if isinstance(value, bytes) else str(value)


def fields(reply: Any) -> dict[str, Any]:
    """Reads a map, which is a flat array in RESP2."""
    pairs = reply.items() if isinstance(reply, dict) else zip(reply[::2], reply[1::2], strict=True)
    return {text(name): value for name, value in pairs}


def seconds(duration: Duration) -> float:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def millis(name: str, duration: Duration) -> int:
    """Converts the argument called name."""
    if not DURATION.accepts(duration):
        raise TypeError(f"{name} must be {DURATION.description}, not {duration!r}")
    if 0 < seconds(duration) < math.inf:
        return math.ceil(seconds(duration) * 1000)
    raise ValueError(f"{name} must be a positive number of seconds, not {duration!r}")


@functools.lru_cache(maxsize=1024)
def _split(name: str | bytes) -> tuple[str, ...]:
    first, *rest = text(name).split() or [""]
    return first.upper(), *rest


def split_name(args: Args) -> Args:
    """Splits a name such as "SCRIPT LOAD", which redis-py passes as one argument, and puts it in upper case."""
    return (*_split(args[0]), *args[1:])


def is_script(args: Args) -> bool:
    if args[0] in ("FENCE", "LEASE") and len(args) > 3:
        return is_script((text(args[3]).upper(), *args[4:]))
    return args[0] in _SCRIPTS


def relative_positions(args: Args) -> dict[int, Any]:
    """Returns the index and key of each "$" or "+" in a blocking read, which would mean a later position if resent."""
    if args[0] not in ("CHANGES", "XREAD") or not block_time(args):
        return {}
    words = [text(arg).upper() for arg in args]
    if args[0] == "CHANGES":
        return {index: args[2] for index in range(3, len(args)) if words[index] == "$"}
    count = (len(args) - words.index("STREAMS") - 1) // 2 if "STREAMS" in words else 0
    return {index: args[index - count] for index in range(len(args) - count, len(args)) if words[index] in ("$", "+")}


def may_span_groups(args: Args) -> bool:
    """Whether the command can need several Raft groups. A cluster port or --redirect yes then refuses its ONCE."""
    name = args[0]
    return name in _ALL_GROUPS or (name in ("DEL", "UNLINK") and len(args) > 2)


def block_time(args: Args) -> float:
    """How many seconds the command asks to wait at the server."""
    name = args[0]
    try:
        if name == "LEASE" and text(args[1]).upper() == "DO":
            return block_time(split_name(args[3:]))
        if name in _TIMEOUT_INDEX:
            return float(args[_TIMEOUT_INDEX[name]]) or math.inf
        if name in _TIMEOUT_OPTION:
            option, first = _TIMEOUT_OPTION[name]
            return float(args[[text(arg).upper() for arg in args].index(option, first) + 1]) / 1000 or math.inf
    except (IndexError, ValueError):
        pass  # the option is absent, or the server will reject the command
    return 0


def message_of(reply: Any) -> str:
    """An error reply as the server sent it. Empty for any other reply."""
    if not isinstance(reply, redis.ResponseError):
        return ""
    return getattr(reply, "coordd_message", None) or str(reply)


def code_of(reply: Any) -> str:
    return message_of(reply).partition(" ")[0]


def is_full(failure: object) -> bool:
    """Whether a node has refused the connection because of maxclients, and so has run nothing."""
    return isinstance(failure, redis.ConnectionError) and "max number of clients" in str(failure)


def cluster_code(args: Args, reply: Any) -> str:
    """Like code_of, but empty for a script's own error."""
    message = message_of(reply)
    if is_script(args) and not message.startswith(CLUSTER_ERRORS) and not re.fullmatch(r"MOVED \d+ \S+:\d+", message):
        return ""
    return code_of(reply)


def check_complete(replies: list[Any]) -> None:
    """Raises if only part of a pipeline was served, since a ConnectionError would invite a repeat of all of it."""
    unserved = [reply for reply in replies if isinstance(reply, redis.ConnectionError)]
    if 0 < len(unserved) < len(replies):
        raise UnknownOutcomeError(f"only part of the pipeline ran: {unserved[0]}") from unserved[0]


def typed(reply: Any) -> Any:
    """Gives coordd's error replies their exception classes."""
    if code_of(reply) == "UNKNOWN" and message_of(reply).startswith(CLUSTER_ERRORS):
        return UnknownOutcomeError(str(reply))
    kind = _CLASSES.get(code_of(reply))
    return kind(str(reply)) if kind else reply
