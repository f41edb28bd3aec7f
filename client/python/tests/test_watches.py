"""Watches and pool views."""

import pytest
import redis
from support import WITHIN, eventually

import coordd


def changes(update):
    return [(event.kind, event.key, event.value) for event in update.events]


def test_a_watch_gives_the_state_and_then_each_change(nodes, options, key):
    with coordd.connect(nodes, **options) as db:
        db.mset({f"{key}{i}": i for i in range(1500)})  # more than one page
        updates = db.watch_prefix(key)
        state = next(updates)
        assert (state.reset, len(state.events)) == (True, 1500)
        db.delete(key + "7")
        update = next(update for update in updates if update.events)
        name = key + "7" if options["decode_responses"] else key.encode() + b"7"
        assert (update.reset, changes(update)) == (False, [("del", name, None)])
        assert changes(next(db.watch_prefix(key, cursor=state.cursor))) == changes(update)


def test_a_watch_resumes_and_reloads(proxy, proxied, key):
    proxied.set(key, 1)
    updates = proxied.watch_key(key, cursor="$")
    assert changes(next(updates)) == []
    proxied.set(key, 2)
    proxy.lose_reply("CHANGES")
    proxy.answer("CHANGES", "-UNBLOCKED shutting down")
    assert changes(next(updates)) == [("set", key, "2")]
    proxy.answer("CHANGES", "-COMPACTED too old")
    update = next(updates)
    assert (update.reset, changes(update)) == (True, [("set", key, "2")])


def test_a_refused_watch_raises(db, key):
    with pytest.raises(redis.ResponseError, match="cursor"):
        next(db.watch_key(key, cursor="nonsense"))


def test_a_view_follows_its_pool(nodes, options, key):
    with coordd.connect(nodes, **options) as db:
        db.zadd(key, {"a": 2, "b": 0})
        with db.pool(key).view() as view:
            assert view.members == {"a": 2, "b": 0}
            assert not view.wait_for(lambda members: "c" in members, 0.01)
            db.zrem(key, "a")
            assert view.wait_for(lambda members: members == {"b": 0}, WITHIN)
            db.set(key, "no pool")
            assert "is a string" in str(eventually(lambda: view.error))
            with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
                db.pool(key).view()
            db.pipeline().delete(key).sadd(key, "c").execute()
            assert view.wait_for(lambda members: members == {"c": 1}, WITHIN)
            assert view.error is None
        with pytest.raises(coordd.ClosedError):
            view.wait_for(lambda members: not members)


def test_a_view_keeps_its_state_through_an_outage(proxy, db, key):
    db.sadd(key, "a")
    with coordd.connect(proxy.address) as client, client.pool(key).view() as view:
        proxy.silent = True
        assert isinstance(eventually(lambda: view.error), coordd.UnavailableError)
        db.sadd(key, "b")
        assert view.members == {"a": 1}
        proxy.recover()
        assert view.wait_for(lambda members: len(members) == 2, WITHIN)
        eventually(lambda: view.error is None)
