"""Registration and picks."""

import json
from pathlib import Path
from urllib.parse import unquote_to_bytes

import pytest
import redis
from support import bulk, done, eventually, in_asyncio, info, until

import coordd
from coordd._protocol import fields, text

# client/pool_fallback_test.go describes the file, and checks it against the server.
STICKY_POOLS = json.loads((Path(__file__).parents[2] / "testdata" / "sticky_picks.json").read_text())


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
        db.execute_command("PICKMARK", key, "a", "DOWN", "REASON", "slow")
        member.leave()
        assert not db.exists(key)
        member.rejoin()
        state = fields(info(db, "PICKINFO", key, "FULL")["a"])
        assert text(state["health-reason"]) == "slow"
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
        db.execute_command("POOLDRAIN", key, "b")
        view.wait_for(lambda members: members["b"] == 0)
        assert (view.states["b"], view.health) == ("drained", {"a": "up", "b": "down", "c": "up", "d": "up"})


def test_a_view_shows_a_drain_without_pickinfo(proxy, proxied, db, key):
    db.sadd(key, "a", "b")
    db.execute_command("POOLDRAIN", key, "a")
    proxy.answer("PICKINFO", "-NOPERM denied")
    with proxied.pool(key).view() as view:
        assert view.members == {"a": 0, "b": 1}
        db.execute_command("POOLUNDRAIN", key, "a")
        view.wait_for(lambda members: members["a"] == 1)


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
        assert sum(bulk("PICK") in data for data in proxy.requests) < 8  # the later ones have not waited
        await until(lambda: "members last seen" in caplog.text)
        assert "fallback has ended" not in caplog.text

        proxy.recover()
        await until(lambda: "fallback has ended" in caplog.text)  # without another pick
        db.zadd(key, {"new": 1})
        assert await pick(exclude=["large", "small"]) == "new"
        assert caplog.text.count("members last seen") == caplog.text.count("fallback has ended") == 1


def test_the_fallback_chooses_like_the_server(proxy, proxied, db, key):
    for vectors in STICKY_POOLS:
        members = map(unquote_to_bytes, vectors["members"])
        db.zadd(key + vectors["name"], dict(zip(members, vectors["weights"], strict=True)))
        proxied.pool(key + vectors["name"]).pick(fallback=True)
    for name in [bulk(key + vectors["name"]) for vectors in STICKY_POOLS]:
        eventually(lambda name=name: sum(data.count(bulk("PICKINFO") + name) for data in proxy.requests) >= 2)
    proxy.silent = True
    for vectors in STICKY_POOLS:
        pool = proxied.pool(key + vectors["name"])
        for subject, indexes in vectors["picks"].items():
            wanted = [unquote_to_bytes(vectors["members"][index]) for index in indexes]
            picked = [
                pool.pick(subject=as_given(unquote_to_bytes(subject)), exclude=map(as_given, wanted[:n]), fallback=True)
                for n in range(len(wanted))
            ]
            assert picked == list(map(text, wanted)), (vectors["name"], subject)
    proxy.recover()


def as_given(name):
    """Returns a str if there is one for these bytes."""
    try:
        return name.decode()
    except UnicodeDecodeError:
        return name
