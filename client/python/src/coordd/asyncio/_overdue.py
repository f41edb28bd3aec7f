"""What becomes of a job when its handler ends after the time limit."""

import asyncio
import time
from typing import Any

import redis

from .._log import log
from .._refusals import denies_command
from .._request import Request
from ._item import Item


async def conclude_overdue(
    item: Item, handler: "asyncio.Future[Any]", failing: "asyncio.Future[Any]", retry_delay: float
) -> None:
    """Starts at the time limit, when failing is about to delay the job for at least its TTL.

    The result of handler is true if it has succeeded without having been told of the limit.
    """
    retry_at = time.monotonic() + retry_delay
    await asyncio.wait([handler, failing])
    if not handler.cancelled() and not handler.exception() and handler.result():
        await _succeed_late(item)
    elif retry_delay < item._ttl:
        await asyncio.sleep(retry_at - time.monotonic())
        await _attempt(item, "QUEUERETRY", "DELAYED", item.ticket)


async def _succeed_late(item: Item) -> None:
    is_done = await _attempt(item, "ACK", item.ticket, "FORCE")
    if not is_done:
        is_done = await _attempt(item, "QUEUEDISCARD", "DEAD", "TICKET", item.ticket, "FINISHED")
    result = "so its job is done" if is_done else "but its job could not be removed"
    log.warning("the handler of ticket %d in %r succeeded late, %s", item.ticket, item._list, result)


async def _attempt(item: Item, command: str, *args: Any) -> bool:
    """Returns whether the command has found the job. If it fails, the job just stays where it is."""
    sender = item._sender
    if not sender.refusals.allows(command):
        return False
    try:
        return bool(await sender.result(Request((command, item._list, *args), idempotent=True)))
    except redis.RedisError as error:
        if denies_command(error):
            sender.refusals.add(command)
        return False
