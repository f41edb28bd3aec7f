"""The asyncio interface of coordd. The synchronous one runs the same code."""

from ._client import Client, Pipeline, connect
from ._connection_pool import ConnectionPool
from ._election import Election, Leader
from ._item import Item
from ._lease import Lease
from ._lock import Lock
from ._member import Member
from ._pool import Pool
from ._queue import Queue
from ._view import PoolView
from ._watch import Event, Update

__all__ = [
    "Client",
    "ConnectionPool",
    "Election",
    "Event",
    "Item",
    "Leader",
    "Lease",
    "Lock",
    "Member",
    "Pipeline",
    "Pool",
    "PoolView",
    "Queue",
    "Update",
    "connect",
]
