"""What the client does about a server that is short of memory, disk space or connections."""

import asyncio
import math
import random
import time

import redis

from ._config import Address
from ._log import log
from ._protocol import code_of, message_of

_FULL_FOR = 1.0  # long enough for a round of probes
_FULL_MOVE_INTERVAL = 30.0  # keeps a client that fills every node from restarting its commands all the time


def is_pressure(error: BaseException) -> bool:
    """Whether a long-running loop waits out this refusal. The sender retries BUSY and a full node for any command."""
    return code_of(error) in ("DISKFULL", "OOM")


async def wait_out(what: str, error: redis.RedisError) -> None:
    """Reports a failure, and pauses before the next attempt unless the sender has already waited."""
    log.warning("%s is waiting for the cluster: %s", what, message_of(error) or error)
    if is_pressure(error):
        await asyncio.sleep(random.uniform(0.5, 1))


class FullNode:
    """The node that has just refused a connection. Probes cannot tell, since they have one. Any thread may use it."""

    def __init__(self) -> None:
        self._refusal: tuple[Address | None, float] = None, -math.inf

    def observe(self, address: Address, error: BaseException) -> None:
        now = time.monotonic()
        if "max number of clients" in str(error) and now - self._refusal[1] > _FULL_MOVE_INTERVAL:
            self._refusal = address, now

    def check(self, address: Address) -> None:
        full, since = self._refusal
        if address == full and time.monotonic() - since < _FULL_FOR:
            raise redis.ConnectionError(f"{address}: max number of clients reached")
