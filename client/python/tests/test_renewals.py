"""Renewals, heartbeats and late grants. The cases mostly wait, so they run side by side."""

import asyncio
import threading
import time

import pytest
from support import WITHIN, Proxy, bulk, in_asyncio

import coordd
from coordd.asyncio._worker import Worker

TTL = 4
LONG_TTL = 7.5  # where only a quarter of it is left for a busy machine
GRANTS = {"lock": "LOCK", "shared": "LOCK", "term": "LOCK", "lease": "GRANT", "item": "RESERVE"}


async def until(check):
    """Unlike support.until, it occupies no thread."""
    async with asyncio.timeout(WITHIN):
        while not check():
            await asyncio.sleep(0.02)


async def acquire(db, key, kind, ttl=TTL):
    if kind == "term":
        return await db.election(key, ttl=ttl).campaign()
    if kind == "lease":
        return await db.lease(ttl=ttl)
    if kind == "item":
        await db.lpush(key, "a")
        worker = Worker(db.queue(key, ttl=ttl), None, concurrency=1)
        return await worker._receive(worker._dispatcher.claim_idle())
    return await db.fenced_lock(key, ttl=ttl, shared=kind == "shared")


async def a_reply_counts_after_the_next_renewal_was_sent(db, proxy, key, kind):
    overtaken = threading.Event()

    def answer_only_the_first(data):
        if bulk("EARLY") not in data:
            return data
        if proxy.count("EARLY") == 1:
            overtaken.wait(WITHIN)
            return data
        overtaken.set()
        return b""

    proxy.intercept = answer_only_the_first
    held = await acquire(db, key, kind, LONG_TTL)
    await until(lambda: held.lost or proxy.count("EARLY") >= 3)
    assert not held.lost


async def a_grant_is_confirmed_until_a_reply_is_in_time(db, proxy, key, kind):
    delays = [0.7 * TTL, 0.7 * TTL]
    requests = []

    def delay(data):
        if any(bulk(word) in data for word in (GRANTS[kind], "RENEW", "EXTEND")) and bulk("TOKEN") not in data:
            requests.append(data)
            if delays:
                time.sleep(delays.pop())  # as behind a slow command
        return data

    proxy.intercept = delay
    held = await acquire(db, key, kind)
    assert not held.lost
    assert len(requests) >= 3
    assert not proxy.count("EARLY")


async def a_confirmation_within_two_thirds_of_the_ttl_is_accepted(db, proxy, key, _):
    def delay(data):
        if bulk("ONCE") in data:
            time.sleep(0.35 * LONG_TTL)  # as behind slow commands that follow each other
        return data

    proxy.intercept = delay
    await db.fenced_lock(key, ttl=LONG_TTL, wait=WITHIN)
    assert proxy.count("ONCE") == 2


async def a_downgrade_ends_only_the_outer_hold(db, proxy, key, owner):
    outer = await db.fenced_lock(key, ttl=TTL, owner=owner)
    async with db.fenced_lock(key, ttl=TTL, owner=outer.owner, shared=True) as inner:
        assert await outer.wait_lost(TTL)
        with pytest.raises(coordd.LostError):
            await outer.release()
        assert not await inner.wait_lost(TTL / 2)


async def another_type_is_a_loss(db, proxy, key, kind):
    held = await acquire(db, key, kind)
    await db.pipeline().delete(key).set(key, 1).execute()
    assert await held.wait_lost(WITHIN)
    assert proxy.count("EARLY") == 1


async def many_holds_share_their_writes(db, proxy, key, _):
    locks = await asyncio.gather(*(db.fenced_lock(f"{key}{i}", ttl=2 * TTL) for i in range(20)))
    proxy.intercept = lambda data: b"" if bulk("EARLY") in data else data
    await until(lambda: proxy.count("EARLY") >= len(locks))
    assert sum(bulk("EARLY") in data for data in proxy.requests) < len(locks)


async def an_outage_of_one_group_costs_only_its_holds(db, proxy, key, _):
    first, stuck, *others = await asyncio.gather(*(db.fenced_lock(f"{key}{i}", ttl=LONG_TTL) for i in range(6)))
    proxy.intercept = lambda data: b"" if bulk(first.name) in data or bulk(stuck.name) in data else data
    assert await stuck.wait_lost(WITHIN)
    assert not any(await asyncio.gather(*(lock.wait_lost(0.5) for lock in others)))


async def a_heartbeat_spares_a_successor(db, proxy, key, _):
    old = await db.pool(key).register("a", ttl=TTL)
    await db.pool(key).register("a", ttl=600)
    await until(lambda: proxy.count("RENEW") >= 2)
    assert old.error is None
    await old.leave()
    assert await db.execute_command("PTTL", key, "a") > TTL * 1000


async def a_detached_member_is_kept(db, proxy, key, reply):
    def commit(data):
        """Replaces the heartbeat under the member's lease."""
        return data.replace(attached, b"*2\r\n" + bulk("ECHO") + bulk("COMMITTED"))

    member = await db.pool(key).register("a", ttl=TTL, weight=2)
    attached = next(data for data in proxy.requests if bulk("PEXPIREMEMBER") in data)
    if reply == "COMMITTED":
        proxy.intercept = commit
    await db.zadd(key, {"a": 0})
    await until(lambda: proxy.count("RENEW") >= 4)
    assert await db.zscore(key, "a") == 0
    assert member.error is None


async def a_removed_member_says_so(db, proxy, key, _):
    member = await db.pool(key).register("a", ttl=TTL)
    await db.delete(key)
    await until(lambda: isinstance(member.error, coordd.LostError))
    assert await db.sismember(key, "a")
    await until(lambda: member.error is None)


async def a_lease_outlasts_a_slow_registration(db, proxy, key, _):
    def delay(data):
        if bulk("SADD") in data:
            time.sleep(1.2 * TTL)  # as behind a slow command
        return data

    proxy.intercept = delay
    await db.pool(key).register("a", ttl=TTL)
    assert await db.sismember(key, "a")


async def a_blocked_repair_delays_no_heartbeat(db, proxy, key, _):
    await db.pool(key).register("a", ttl=TTL)
    proxy.intercept = lambda data: data if bulk("SADD") not in data else b""
    await db.delete(key)
    await until(lambda: sum(bulk("RENEW") in data and bulk("EARLY") in data for data in proxy.requests) >= 3)


CASES = {
    a_reply_counts_after_the_next_renewal_was_sent: GRANTS,
    a_grant_is_confirmed_until_a_reply_is_in_time: GRANTS,
    a_confirmation_within_two_thirds_of_the_ttl_is_accepted: [None],
    a_downgrade_ends_only_the_outer_hold: [None, "task"],
    another_type_is_a_loss: ["lock", "shared", "term"],
    many_holds_share_their_writes: [None],
    an_outage_of_one_group_costs_only_its_holds: [None],
    a_heartbeat_spares_a_successor: [None],
    a_detached_member_is_kept: [0, "COMMITTED"],
    a_removed_member_says_so: [None],
    a_lease_outlasts_a_slow_registration: [None],
    a_blocked_repair_delays_no_heartbeat: [None],
}


@in_asyncio
async def test_renewals(nodes, key):
    failures = []

    async def run(case, variant):
        name = f"{case.__name__}[{variant}]"
        with Proxy(nodes[0]) as proxy:
            try:
                async with coordd.asyncio.connect(proxy.address) as db:
                    await case(db, proxy, key + name, variant)
            except Exception as error:
                error.add_note(f"in the case {name}")
                failures.append(error)

    await asyncio.gather(*(run(case, variant) for case, variants in CASES.items() for variant in variants))
    if failures:
        raise ExceptionGroup(", ".join(error.__notes__[-1] for error in failures), failures)
