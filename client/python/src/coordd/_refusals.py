"""What an older cluster, or an ACL user that was written for one, does not accept. Nothing here does I/O."""

import math
import time
from typing import Any

from ._protocol import is_unknown_option, message_of

_RETRY_AFTER = 60.0  # the cluster may have been upgraded by then


def _needs_newer_cluster(reply: Any) -> bool:
    return "requires cluster feature version" in message_of(reply)


def lacks_command(reply: Any) -> bool:
    """Whether reply refuses a command whatever its arguments are."""
    message = message_of(reply)
    is_forbidden = message.startswith("NOPERM") and "no permissions to run" in message
    return is_forbidden or message.startswith("ERR unknown command") or _needs_newer_cluster(reply)


def lacks_option(reply: Any) -> bool:
    """Whether reply may refuse an option of a newer feature version."""
    return is_unknown_option(reply) or _needs_newer_cluster(reply)


class Refusals:
    """The commands and options that a client does without for a minute. Any thread may use it."""

    def __init__(self) -> None:
        self._refused_at: dict[str, float] = {}

    def allows(self, feature: str) -> bool:
        return time.monotonic() - self._refused_at.get(feature, -math.inf) >= _RETRY_AFTER

    def add(self, feature: str) -> None:
        self._refused_at[feature] = time.monotonic()
