"""The options of SCHEDULE."""

import hashlib
import math
from datetime import datetime
from typing import Any

from .._arguments import DURATION, TEXT, TIME, require
from .._protocol import Duration, millis, seconds, text

_EARLIEST, _LATEST = 1e8, 1e11  # 1973 and 5138; a number outside them is a duration, or in milliseconds
_MAX_DELAY = 1.5e9  # 47 years; a larger number is a Unix time


def timing(
    delay: Duration, at: datetime | float | None, every: Duration | None, cron: str | None, tz: str | None
) -> list[Any]:
    require(DURATION, delay=delay)
    require(TIME, at=at)
    require(TEXT, cron=cron, tz=tz)
    if cron is not None:
        if delay or at is not None or every:
            raise ValueError("cron excludes delay, at and every")
        options: list[Any] = ["CRON", cron]
    elif at is None:
        if delay and seconds(delay) > _MAX_DELAY:
            raise ValueError(f"delay must be a number of seconds from now, not {delay!r}; at takes a time")
        options = ["DELAY", millis("delay", delay) if delay else 0]
    elif delay:
        raise ValueError("give either delay or at, not both")
    elif isinstance(at, datetime):
        options = ["AT", math.ceil(at.timestamp() * 1000)]
    elif at == 0 or _EARLIEST <= at < _LATEST:
        options = ["AT", math.ceil(at * 1000)]
    else:
        raise ValueError(f"at must be {TIME.description}, not {at!r}")
    if every is not None:
        options += ["EVERY", millis("every", every)]
    return options if tz is None else [*options, "TZ", tz]


def derive_id(item: bytes, options: list[Any]) -> str:
    """Names a repeating entry after its item and times, in the same way in all packages."""
    if options[0] == "AT":  # a start that is whole periods later means the same times
        options = ["AT", options[1] % options[3], *options[2:]]
    declaration = [item, *(text(option).encode() for option in options)]
    return hashlib.sha256(b"".join(part + b"\0" for part in declaration)).hexdigest()[:20]
