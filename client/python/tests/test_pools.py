"""Registration and picks."""

import asyncio

import pytest
import redis
from support import bulk, done, eventually, in_asyncio, info, until

import coordd
from coordd._protocol import fields

BY_SUBJECT = ["small", "large", "large", "large", "large", "small"]  # the other packages choose the same


def test_picks(nodes, options, key):
    with coordd.connect(nodes, **options) as db:
        pool = db.pool(key)
        with pool.register("large", weight=2), pool.register("small"):
            assert sorted(pool.pick() for _ in range(3)) == ["large", "large", "small"]
            assert len({pool.pick(subject="user:7") for _ in range(5)}) == 1
            assert pool.pick(exclude=["large"]) == "small"
            with pool.pick_least() as first, pool.pick_least() as second:
                assert first != second
            assert [fields(member)["outstanding"] for member in info(db, "PICKINFO", key).values()] == [0, 0]
        with pytest.raises(coordd.NoMemberError):
            pool.pick()


def test_only_a_weight_of_one_fits_a_set(db, key):
    db.sadd(key, "other")
    with db.pool(key).register("a", weight=1):
        assert db.sismember(key, "a")
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        db.pool(key).register("a", weight=2)


@pytest.mark.parametrize("leased", [False, True])
def test_leaving_spares_a_successor(nodes, options, key, leased):
    with coordd.connect(nodes, **options) as db, db.lease() as lease:
        old = db.pool(key).register("a", lease=lease if leased else None)
        with db.pool(key).register("a"):
            old.leave()
            assert db.sismember(key, "a")
        assert not db.exists(key)
        db.pool(key).register("a", lease=lease).leave()
        assert not db.exists(key)


def test_a_drained_member_leaves_and_rejoins_drained(nodes, options, key):
    with coordd.connect(nodes, **options) as db, db.pool(key).register("a", weight=2) as member:
        db.zadd(key, {"a": 0})  # also detaches it from its lease
        db.execute_command("PICKMARK", key, "a", "DOWN")
        member.leave()
        assert not db.exists(key)
        member.rejoin()
        state = fields(info(db, "PICKINFO", key)["a"])
        assert (float(state["weight"]), state["up-in"], member.error) == (0, -1, None)


def test_a_member_returns_after_its_lease_was_lost(db, key):
    with db.pool(key).register("a", ttl=3):
        cursor, ids = 0, []
        while not ids:
            cursor, page = db.execute_command("LEASE", "LIST", cursor)
            ids = [lease["id"] for lease in map(fields, page) if f"register {key} a" in lease["name"]]
        db.execute_command("LEASE", "REVOKE", *ids)
        eventually(lambda: not db.exists(key))
        eventually(lambda: db.sismember(key, "a"))


def test_an_outage_longer_than_the_ttl_does_not_undo_a_drain(proxy, proxied, db, key):
    with proxied.pool(key).register("a", weight=2, ttl=3) as member:
        proxy.silent = True
        eventually(lambda: member.error)
        eventually(lambda: not db.exists(key))
        db.zadd(key, {"a": 0})
        proxy.recover()
        eventually(lambda: member.error is None)
        assert db.zscore(key, "a") == 0


def test_a_member_under_the_callers_lease_ends_with_it(db, key):
    with db.lease(ttl=3) as lease:
        member = db.pool(key).register("a", lease=lease)
    assert isinstance(eventually(lambda: member.error), coordd.LostError)
    assert not db.exists(key)


def test_closing_the_client_in_a_block_keeps_the_exit_status(db, key):
    pool = db.pool(key)
    with pytest.raises(SystemExit), pool.register("a"), pool.pick_least(), pool.view(), db.lease(), db:
        raise SystemExit(7)


def test_a_refused_weight_names_the_way_to_convert_the_pool(db, key):
    with db.pool(key).register("a", ttl=600):
        with pytest.raises(redis.ResponseError, match=r"^WRONGTYPE .* weight.*POOLCONVERT"):
            db.pool(key).register("canary", weight=0.1)
        db.execute_command("POOLCONVERT", key)
        with db.pool(key).register("canary", weight=0.1):
            assert db.execute_command("PTTL", key, "a") > 0
    assert info(db, "PICKINFO", key, "FULL") == {}


def test_a_view_shows_drains_and_marks(db, key):
    db.execute_command("POOLDRAIN", key, "a")
    with db.pool(key).view() as view:
        db.zadd(key, {"a": 2, "b": 1, "c": 1, "d": 0})
        view.wait_for(bool)
        assert view.members == {"a": 0, "b": 1, "c": 1, "d": 0}
        db.execute_command("PICKMARK", key, "b", "DOWN")
        db.execute_command("POOLUNDRAIN", key, "a")
        view.wait_for(lambda members: members["a"] == 2)
        assert view.states == {"a": "up", "b": "down", "c": "up", "d": "drained"}


@in_asyncio
async def test_picks_outlive_the_cluster(connect, proxy, db, key, caplog):
    db.zadd(key, {"large": 3, "small": 1, "drained": 1, "marked": 1})
    db.execute_command("POOLDRAIN", key, "drained")
    db.execute_command("PICKMARK", key, "marked", "DOWN")
    async with connect(proxy.address) as client:

        async def pick(**options):
            return await done(client.pool(key).pick(fallback=True, **options))

        await pick()
        await until(lambda: sum(bulk("PICKINFO") in data for data in proxy.requests) >= 2)
        proxy.silent = True
        assert sorted([await pick() for _ in range(8)]) == ["large"] * 6 + ["small"] * 2
        assert await pick(exclude=["large"]) == "small"
        assert [await pick(subject=subject) for subject in "abcdef"] == BY_SUBJECT
        assert sum(bulk("PICK") in data for data in proxy.requests) < 8  # the later ones have not waited
        await until(lambda: "members last seen" in caplog.text)

        proxy.recover()
        while fields(info(db, "PICKINFO", key)["small"])["picks"] < 5:
            await pick()
            await asyncio.sleep(0.01)  # for the client's background work
        assert caplog.text.count("members last seen") == 1
