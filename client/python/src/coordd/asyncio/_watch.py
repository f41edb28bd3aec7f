"""Watches of a key or prefix."""

import dataclasses
from collections.abc import AsyncGenerator, Callable
from typing import Any

import redis

from .._arguments import TEXT, require
from .._pressure import is_pressure, wait_out
from .._protocol import code_of, text
from .._sender import Sender
from ..errors import UnavailableError

_FROM_STATE = "0"
_BLOCK_MS = 5000  # each reply also moves the cursor, which keeps it valid


@dataclasses.dataclass(frozen=True)
class Event:
    """One change. key, member and value are str with decode_responses, and otherwise bytes."""

    revision: int
    kind: str
    """"set", "del", "expire", or "changed" for a list or stream."""
    key: Any
    member: Any
    """The set member, hash field or lock owner. None if the event is about the whole key."""
    value: Any
    """Of a "set": the string, field value, score or lock token."""
    type: str | None


@dataclasses.dataclass(frozen=True)
class Update:
    """A batch of events. Applying all of them gives a state that the server had."""

    reset: bool
    """Discard your state first: the events build the whole current state."""
    events: list[Event]
    cursor: str
    """Resumes the watch after this update."""


async def watch(
    sender: Sender,
    scope: str,
    name: str,
    cursor: str | None,
    decode: Callable[[Any], Any],
    on_outage: Callable[[redis.RedisError], None] = lambda _: None,
) -> AsyncGenerator[Update, None]:
    """Yields each change once and in order, and an empty update when only the cursor has moved."""
    require(TEXT, cursor=cursor)
    cursor = cursor or _FROM_STATE
    reset = cursor == _FROM_STATE
    events: list[Event] = []
    block = False  # a blocked request from "$" could not be repeated without skipping changes
    while True:
        try:
            reply = await sender.call("CHANGES", scope, name, "FROM", cursor, *(("BLOCK", _BLOCK_MS) if block else ()))
        except redis.RedisError as error:
            if isinstance(error, UnavailableError) or is_pressure(error):
                on_outage(error)
                await wait_out(f"the watch of {name!r}", error)
            elif code_of(error) == "COMPACTED":
                cursor, reset, events = _FROM_STATE, True, []
            else:
                raise
            block = False
            continue
        cursor, block = text(reply[0]), not reset
        for revision, kind, key, member, value, key_type in reply[1]:
            if kind == b"synced":
                block = True
            else:
                key_type = key_type and text(key_type)
                events.append(Event(revision, text(kind), decode(key), decode(member), decode(value), key_type))
        if block:
            yield Update(reset, events, cursor)
            reset, events = False, []
