"""The Python drivers of TestClientsSurviveFaults. integration/clients/drivers_test.go says what they do.

Usage: driver.py sync|asyncio ADDRESS TTL STEP
"""

import asyncio
import concurrent.futures
import contextlib
import sys
import threading

import redis

import coordd

NAME, ADDRESS, TTL, STEP = sys.argv[1], sys.argv[2], float(sys.argv[3]), int(sys.argv[4])
watched = []
kept = []  # the results of waiters


def writes(db, lock, queue):
    """Returns functions that write, or that return a coroutine that does."""

    def twice(key, transaction):
        return db.pipeline(transaction).incrby(key, STEP).incrby(key, STEP).execute()

    return [
        lambda: db.incrby(f"{NAME}:incr", STEP),
        lambda: twice(f"{NAME}:pipeline", transaction=False),
        lambda: twice(f"{NAME}:transaction", transaction=True),
        lambda: lock.fence("INCRBY", f"{NAME}:fence", STEP),
        lambda: queue.push(str(STEP)),
    ]


def waiters(db, receive):
    """Returns functions that wait, or that return something to await."""
    return {
        "lock": lambda: db.fenced_lock(f"{NAME}:gate"),
        "election": lambda: db.election(f"{NAME}:election").campaign(),
        "list": lambda: db.blpop(f"{NAME}:list"),
        "subscriber": receive,
    }


def print_sums(incr, pipeline, transaction, fence, _):
    print(incr, *pipeline, *transaction, fence, flush=True)


def print_status(lock, view):
    print("lost" if lock.lost else "held", ",".join(sorted(view.members)), ",".join(watched), flush=True)


def drive():
    db = coordd.connect(ADDRESS, decode_responses=True)
    lock, pool, queue = db.fenced_lock(f"{NAME}:lock", ttl=TTL), db.pool("pool"), db.queue(f"{NAME}:jobs")
    updates = db.watch_key(f"{NAME}:incr")
    next(updates)

    def watch():
        for update in updates:
            watched.extend(event.value for event in update.events)

    def receive():
        subscriber = db.pubsub(ignore_subscribe_messages=True)
        subscriber.subscribe("news")
        while True:
            with contextlib.suppress(redis.ConnectionError):
                next(subscriber.listen())
                return subscriber

    def wait(waiter, until):
        kept.append(until())
        db.sadd(f"{NAME}:woken", waiter)

    threading.Thread(target=watch, daemon=True).start()
    threading.Thread(target=queue.work, args=[lambda item: db.incr(f"{NAME}:handled")], daemon=True).start()
    with pool.register(NAME, ttl=TTL), pool.view() as view, concurrent.futures.ThreadPoolExecutor(5) as threads:
        for request in sys.stdin:
            if request == "write\n":
                print_sums(*threads.map(lambda write: write(), writes(db, lock, queue)))
            elif request == "wait\n":
                for waiter in waiters(db, receive).items():
                    threading.Thread(target=wait, args=waiter, daemon=True).start()
                print("waiting", flush=True)
            else:
                print_status(lock, view)


async def drive_asyncio():
    db = await coordd.asyncio.connect(ADDRESS, decode_responses=True)
    lock, pool, queue = await db.fenced_lock(f"{NAME}:lock", ttl=TTL), db.pool("pool"), db.queue(f"{NAME}:jobs")
    updates = db.watch_key(f"{NAME}:incr")
    await anext(updates)

    async def watch():
        async for update in updates:
            watched.extend(event.value for event in update.events)

    async def receive():
        subscriber = db.pubsub(ignore_subscribe_messages=True)
        await subscriber.subscribe("news")
        while True:
            with contextlib.suppress(redis.ConnectionError):
                await anext(subscriber.listen())
                return subscriber

    async def wait(waiter, until):
        kept.append(await until())
        await db.sadd(f"{NAME}:woken", waiter)

    background = asyncio.gather(watch(), queue.work(lambda item: db.incr(f"{NAME}:handled")))
    async with pool.register(NAME, ttl=TTL), pool.view() as view:
        while request := await asyncio.to_thread(sys.stdin.readline):
            if request == "write\n":
                print_sums(*await asyncio.gather(*(write() for write in writes(db, lock, queue))))
            elif request == "wait\n":
                background = asyncio.gather(background, *(wait(*waiter) for waiter in waiters(db, receive).items()))
                print("waiting", flush=True)
            else:
                print_status(lock, view)
    background.cancel()


if NAME == "sync":
    drive()
else:
    asyncio.run(drive_asyncio())
