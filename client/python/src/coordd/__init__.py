"""Client for coordd: redis-py with failover, exactly-once writes, locks, pools and queues.

    db = coordd.connect("a:6379,b:6379,c:6379")
    with db.fenced_lock("report", ttl=10) as lock:
        lock.fence("SET", "status", "running")

coordd.asyncio has the same interface for asyncio. Times are seconds or timedeltas.
"""

from ._client import Client, Pipeline, connect
from ._config import Options
from ._connection_pool import ConnectionPool
from ._stopping import Watch
from ._wrappers import Election, Item, Lease, Lock, Member, Pool, PoolView, Queue
from .asyncio import Event, Leader, Update
from .errors import (
    ClosedError,
    CrashError,
    DeadlockError,
    FencedError,
    HeldError,
    LostError,
    NoLeaseError,
    NoMemberError,
    PermanentError,
    PostponeError,
    RetryAfterError,
    ServerTooOldError,
    StoppedError,
    TimeLimitError,
    UnavailableError,
    UnknownOutcomeError,
)

__all__ = [
    "Client",
    "ClosedError",
    "ConnectionPool",
    "CrashError",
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
    "Options",
    "PermanentError",
    "Pipeline",
    "Pool",
    "PoolView",
    "PostponeError",
    "Queue",
    "RetryAfterError",
    "ServerTooOldError",
    "StoppedError",
    "TimeLimitError",
    "UnavailableError",
    "UnknownOutcomeError",
    "Update",
    "Watch",
    "connect",
]
