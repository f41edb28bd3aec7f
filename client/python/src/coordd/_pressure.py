"""What the client does about a server that is short of memory or disk space."""

import asyncio
import random

import redis

from ._log import log
from ._protocol import code_of, message_of


def is_pressure(error: BaseException) -> bool:
    """Whether a long-running loop waits out this refusal. The sender retries BUSY and a full node for any command."""
    return code_of(error) in ("DISKFULL", "OOM")


async def wait_out(what: str, error: redis.RedisError) -> None:
    """Reports a failure, and pauses before the next attempt unless the sender has already waited."""
    log.warning("%s is waiting for the cluster: %s", what, message_of(error) or error)
    if is_pressure(error):
        await asyncio.sleep(random.uniform(0.5, 1))
