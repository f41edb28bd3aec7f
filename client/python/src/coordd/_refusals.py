"""The commands that an ACL user may not run. Nothing here does I/O."""

import math
import time
from typing import Any

from ._protocol import message_of

_RETRY_AFTER = 60.0  # the user may have gained the permission by then


def denies_command(reply: Any) -> bool:
    """Whether reply refuses a command whatever its arguments are."""
    message = message_of(reply)
    return message.startswith("NOPERM") and "no permissions to run" in message


class Refusals:
    """The commands that a client does without for a minute. Any thread may use it."""

    def __init__(self) -> None:
        self._refused_at: dict[str, float] = {}

    def allows(self, command: str) -> bool:
        return time.monotonic() - self._refused_at.get(command, -math.inf) >= _RETRY_AFTER

    def add(self, command: str) -> None:
        self._refused_at[command] = time.monotonic()
