"""Lock waiters beyond the limit, which these tests lower."""

import asyncio
import contextlib

import pytest
from support import WITHIN, bulk, in_asyncio, info, until

import coordd
from coordd._protocol import fields

BLOCKED = 2
TURNS = 2


@pytest.fixture(autouse=True)
def low_limits(monkeypatch):
    monkeypatch.setattr("coordd._waiters._MAX_BLOCKED", BLOCKED)
    monkeypatch.setattr("coordd._waiters._MIN_TURN", 0.01)
    monkeypatch.setattr("coordd._turns._CONNECTIONS", TURNS)


@contextlib.asynccontextmanager
async def standing_campaigns(db, client, key, count):
    names = [f"{key}{i}" for i in range(count)]
    for name in names:
        db.execute_command("LOCK", name, "leader", 600_000)
    campaigns = [asyncio.ensure_future(client.election(name).campaign()) for name in names]
    await until(lambda: sum(info(db, "LOCKINFO", name)["waiting"] for name in names) >= min(count, BLOCKED + TURNS))
    yield
    db.delete(*names)
    await asyncio.gather(*campaigns)


@pytest.mark.parametrize(("standing", "may_ask"), [(BLOCKED, True), (8, True), (BLOCKED + TURNS, False)])
@in_asyncio
async def test_a_waiter_gets_a_lock_that_is_never_free(nodes, db, proxy, key, standing, may_ask):
    async def take_turns(other):
        while True:
            async with other.fenced_lock(key):
                await asyncio.sleep(0.04)  # the wait queue outlasts the first turns

    if not may_ask:
        proxy.intercept = lambda data: data.replace(b"LOCKINFO", b"REFUSED!")
    async with (
        coordd.asyncio.connect(nodes) as other,
        coordd.asyncio.connect(proxy.address) as client,
        standing_campaigns(db, client, key, standing),
    ):
        rivals = [asyncio.create_task(take_turns(other)) for _ in range(3)]
        await until(lambda: info(db, "LOCKINFO", key).get("waiting"))
        async with client.fenced_lock(key, wait=WITHIN):
            for rival in rivals:
                rival.cancel()
            await asyncio.wait(rivals)


@in_asyncio
async def test_waiters_that_nobody_passes_end_no_turn(db, proxy, key):
    async with coordd.asyncio.connect(proxy.address) as client, standing_campaigns(db, client, key, 8):
        await until(lambda: sum(bulk("LOCKINFO") in data for data in proxy.requests) >= 20)
        assert sum(bulk("WAIT") in data for data in proxy.requests) == BLOCKED + TURNS


@in_asyncio
async def test_waiters_keep_their_order_while_they_live(nodes, db, proxy, key):
    def waiters():
        cursor, locks = 0, []
        while not locks:
            cursor, locks = db.execute_command("LOCKSCAN", cursor, "MATCH", key, "COUNT", 10_000)
        return fields(locks[0])["waiters"]

    db.execute_command("LOCK", key, "holder", 600_000)
    async with coordd.asyncio.connect(proxy.address) as client:
        waits = []
        for owner in "first", "second":
            waits.append(asyncio.ensure_future(client.fenced_lock(key, ttl=3, owner=owner)))
            await until(lambda: len(waiters()) == len(waits))
        while sum(bulk("WAIT") in data for data in proxy.requests) < 6:
            assert waiters() == ["first", "second"]
            await asyncio.sleep(0.02)
        proxy.silent = True
        await until(lambda: not waiters())
        for wait in waits:
            wait.cancel()
        await asyncio.wait(waits)


@in_asyncio
async def test_a_waiter_outlasts_a_silent_server(nodes, db, proxy, key):
    db.execute_command("LOCK", key, "holder", 600_000)
    async with coordd.asyncio.connect(proxy.address, timeout=1) as client:
        wait = asyncio.ensure_future(client.fenced_lock(key, ttl=2))
        await until(lambda: any(bulk("WAIT") in data for data in proxy.requests))
        proxy.silent = True
        done, _ = await asyncio.wait([wait], timeout=6)  # longer than a request with the client's timeout
        assert not done
        proxy.silent = False
        db.delete(key)
        await (await asyncio.wait_for(wait, WITHIN)).release()
