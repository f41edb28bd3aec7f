"""Takes the steps of integration/internal/late from standard input."""

import asyncio
import logging
import threading
import time

import redis
from steps import read_steps

import coordd
import coordd.asyncio

clients, holds, tasks = {}, {}, {}
background = []


class Membership:
    def __init__(self, member):
        self.member, self.release = member, member.leave

    @property
    def lost(self):
        return isinstance(self.member.error, coordd.LostError)


class Loops(logging.Handler):
    def __init__(self, name):
        super().__init__()
        self.prefix = name + ":"
        self.running, self.reported, self.served = set(), set(), set()
        logging.getLogger("coordd").addHandler(self)

    def emit(self, record):
        self.reported |= {loop for loop in self.running if self.prefix + loop in record.getMessage()}

    async def start(self, db):
        async def watch():
            async for update in db.watch_key(self.prefix + "watch"):
                if update.events:
                    return

        view = await db.pool(self.prefix + "view").view()
        queue = db.queue(self.prefix + "worker")
        for loop, work in {
            "election": db.election(self.prefix + "election").campaign(),
            "view": view.wait_for(bool),
            "watch": watch(),
            "worker": queue.work(lambda _: queue.stop()),
        }.items():
            self.running.add(loop)
            background.append(asyncio.create_task(self.run(loop, work)))

    async def run(self, loop, work):
        try:
            background.append(await work)
            self.served.add(loop)
        except redis.RedisError:
            self.running.remove(loop)


async def reserve(queue):
    reserved = asyncio.Queue()

    async def handle(item):
        reserved.put_nowait(item)
        await asyncio.Future()

    background.append(asyncio.create_task(queue.work(handle)))
    return await reserved.get()


async def acquire(db, kind, name, ttl, wait):
    if kind == "term":
        return await db.election(name, ttl=ttl).campaign()
    if kind == "lease":
        lease = await db.lease(ttl=ttl)
        await lease.do("SET", name, lease.id)
        return lease
    if kind == "member":
        return Membership(await db.pool(name).register("me", ttl=ttl))
    if kind == "tenant":
        return Membership(await db.pool(name).register("me", lease=await db.lease(ttl=ttl)))
    if kind == "item":
        return await reserve(db.queue(name, ttl=ttl))
    if kind == "leased":
        return await db.fenced_lock(name, wait=wait, lease=await db.lease(ttl=ttl))
    owner = "me" if kind == "named" else None
    return await db.fenced_lock(name, ttl=ttl, wait=wait, owner=owner, shared=kind == "shared")


def lead(name, term):
    while True:
        term.fence("SET", name + ":data", 1)
        time.sleep(0.1)


async def hold_briefly(db, name):
    async with db.fenced_lock(name):
        pass


async def take(address, step, *args):
    hold = holds.get(address)
    try:
        if step == "connect":
            clients[address] = await coordd.asyncio.connect(address)
            return "connected"
        if step == "acquire":
            holds[address] = await acquire(clients[address], args[0], args[1], int(args[2]) / 1000, int(args[3]) / 1000)
            return "held"
        if step == "lead":  # the synchronous interface, which cannot cancel lead
            db = await asyncio.to_thread(coordd.connect, address, timeout=3)
            run = db.election(args[0], ttl=2).run
            threading.Thread(target=run, args=[lambda term: lead(args[0], term)], daemon=True).start()
            return "started"
        if step == "crowd":
            db = clients[address] = await coordd.asyncio.connect(address)
            await asyncio.gather(*(hold_briefly(db, args[0]) for _ in range(int(args[1]))))
            return "done"
        if step == "stand":
            db = clients[address]
            campaigns = (db.election(f"{{{args[0]}}}{i + 1}").campaign() for i in range(int(args[1])))
            background.append(asyncio.gather(*campaigns, return_exceptions=True))
            return "started"
        if step == "loops":
            clients[address] = await coordd.asyncio.connect(address, timeout=10)
            holds[address] = Loops(args[0])
            await holds[address].start(clients[address])
            return "started"
        if step in ("running", "reported", "served"):
            return " ".join(sorted(getattr(hold, step))) or "none"
        if step == "release":
            await hold.release()
            return "released"
        if step == "fence":
            await hold.fence("SET", hold.name + ":data", 1)
            return "ok"
        return "yes" if hold.lost else "no"
    except (asyncio.CancelledError, coordd.ClosedError, coordd.HeldError, coordd.UnavailableError):
        return "failed"
    except coordd.FencedError:
        return "fenced"
    except coordd.LostError:
        return "lost"
    except redis.ResponseError:
        return "failed"


async def answer(address, *step):
    print(address, await take(address, *step), flush=True)


async def main():
    async with asyncio.TaskGroup() as steps:
        async for address, *step in read_steps():
            if step == ["cancel"]:
                tasks[address].cancel()
            elif step == ["close"]:
                if address in clients:
                    steps.create_task(clients[address].aclose())
            else:
                tasks[address] = steps.create_task(answer(address, *step))


asyncio.run(main())
