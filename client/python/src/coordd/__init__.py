"""Client for coordd: redis-py with failover, exactly-once writes, locks, pools and queues.

    db = coordd.connect("a:6379,b:6379,c:6379")
    with db.fenced_lock("report", ttl=10) as lock:
        lock.fence("SET", "status", "running")

coordd.asyncio has the same interface for asyncio. All times are in seconds.
"""

from ._client import Client, Pipeline, connect
from ._wrappers import Election, Item, Lease, Lock, Member, Pool, PoolView, Queue
from .asyncio import Event, Leader, Update
from .errors import (
    ClosedError,
    DeadlockError,
    FencedError,
    HeldError,
    LostError,
    NoLeaseError,
    NoMemberError,
    UnavailableError,
    UnknownOutcomeError,
)

__all__ = [
    "Client",
    "ClosedError",
    "DeadlockError",
    "Election",
    "Event",
    "FencedError",
    "HeldError",
    "Item",
    "Leader",
    "Lease",
    "Lock",
    "LostError",
    "Member",
    "NoLeaseError",
    "NoMemberError",
    "Pipeline",
    "Pool",
    "PoolView",
    "Queue",
    "UnavailableError",
    "UnknownOutcomeError",
    "Update",
    "connect",
]
