"""The Python program of TestRegistrationEnds, which says what it does.

Usage: service.py sync|asyncio ADDRESS POOL TTL ENDING
"""

import asyncio
import contextlib
import sys
import time

import coordd

INTERFACE, ADDRESS, POOL, TTL, ENDING = sys.argv[1:]
REASON = "the database is gone"
RAISED = {
    "error": RuntimeError(REASON),
    "outage": RuntimeError(REASON),
    "uncaught": RuntimeError(REASON),
    "lease-error": RuntimeError(REASON),
    "fail-and-leave": RuntimeError(REASON),
    "leave-and-error": RuntimeError(REASON),
    "unencodable": RuntimeError("\udcff"),
    "group": BaseExceptionGroup("tasks", [KeyboardInterrupt(), RuntimeError(REASON)]),
    "exit-0": SystemExit(0),
    "exit-143": SystemExit(143),
    "exit-3": SystemExit(3),
    "interrupt": KeyboardInterrupt(),
    "cancel": asyncio.CancelledError(),
    "lease-cancel": asyncio.CancelledError(),
}
IS_LEASED = ENDING.startswith("lease")
HAS_BLOCK = not IS_LEASED and ENDING not in ("leave", "fail", "uncaught", "return", "close")


def calls(db, member):
    """Yields the results of the calls that end the registration, which asyncio has to await."""
    print("registered", flush=True)
    yield db.blpop([f"{POOL}:end"])
    print("ending", flush=True)
    if ENDING in ("leave", "leave-and-error"):
        yield member.leave()
    elif ENDING in ("fail", "fail-and-leave"):
        yield member.fail(REASON)
    elif ENDING == "close":
        yield db.close()
    elif ENDING == "outage":
        time.sleep(1)


def serve():
    db = coordd.connect(ADDRESS)
    with contextlib.ExitStack() as blocks:
        lifetime = {"lease": blocks.enter_context(db.lease(ttl=int(TTL)))} if IS_LEASED else {"ttl": int(TTL)}
        member = db.pool(POOL).register("a", **lifetime)
        if HAS_BLOCK:
            blocks.enter_context(member)
        list(calls(db, member))
        if ENDING in RAISED:
            raise RAISED[ENDING]


async def serve_in_asyncio():
    db = await coordd.asyncio.connect(ADDRESS)
    async with contextlib.AsyncExitStack() as blocks:
        lease = await blocks.enter_async_context(db.lease(ttl=int(TTL))) if IS_LEASED else None
        member = await db.pool(POOL).register("a", lease=lease, ttl=None if lease else int(TTL))
        if HAS_BLOCK:
            await blocks.enter_async_context(member)
        for call in calls(db, member):
            await call
        if ENDING in RAISED:
            raise RAISED[ENDING]


with contextlib.suppress(KeyboardInterrupt, asyncio.CancelledError):
    if INTERFACE == "sync":
        serve()
    else:
        asyncio.run(serve_in_asyncio())
