"""What the synchronous and asyncio interfaces must do alike."""

import asyncio
import pickle
import re
from datetime import timedelta

import pytest
import redis
from support import WITHIN, Proxy, done, in_asyncio, is_blocked, until

import coordd


def start(call, *args, **kwargs):
    """Runs a call of either interface in the background."""

    async def run():
        return await done(await asyncio.to_thread(call, *args, **kwargs))

    return asyncio.create_task(run())


@pytest.mark.parametrize("when", ["idle", "closed"])
@in_asyncio
async def test_the_last_reply_is_acknowledged(connect, proxy, db, key, when):
    def acknowledged():
        return any(re.search(rb"ONCE.*\n1\r\n\$1\r\n1\r\n\$7\r\nPERSIST", data, re.DOTALL) for data in proxy.requests)

    db.rpush(key, "x" * 100)
    async with connect(proxy.address) as client:
        await done(client.lpop(key))
        if when == "idle":
            await until(acknowledged)
    await until(acknowledged)


@in_asyncio
async def test_a_write_waits_for_once_memory(connect, proxy, key):
    async with connect(proxy.address) as client:
        proxy.answer("INCRBY", "-OOM ONCE records exceed the limit")
        assert await done(client.incr(key)) == 1


@pytest.mark.parametrize(("position", "exists"), [("$", True), ("$", False), ("+", False)])
@in_asyncio
async def test_a_resent_xread_skips_nothing(connect, proxy, db, key, position, exists):
    if exists:
        db.xadd(key, {"n": 1}, "1-1")
    async with connect(proxy.address, client_name=key) as client:
        reading = start(client.xread, {key: position}, block=WITHIN * 1000)
        await until(lambda: is_blocked(key))
        proxy.silent = True
        db.pipeline().xadd(key, {"n": 2}, "2-1").xadd(key, {"n": 3}, "3-1").execute()
        proxy.recover()
        assert (await reading)[0][1][0][0] == b"2-1"


@in_asyncio
async def test_a_read_from_an_unknown_position_is_not_resent(connect, proxy, key):
    async with connect(proxy.address) as client:
        proxy.answer("XREVRANGE", "-NOPERM no")
        for read in (
            lambda: client.xread({key: "$"}, block=1),
            lambda: client.pipeline(False).xread({key: "$"}, block=1).xread({key: "$"}, block=1).execute(),
            lambda: client.execute_command("CHANGES", "KEY", key, "FROM", "$", "BLOCK", 1),
        ):
            proxy.delay("BLOCK")
            with pytest.raises(redis.ConnectionError, match="could skip entries"):
                await done(read())


@in_asyncio
async def test_a_call_leaves_a_frozen_redirect_target(connect, nodes, proxy, db, key):
    db.rpush(key, "a")
    with Proxy(nodes[1]) as target:
        target.silent = True
        async with connect(proxy.address) as client:
            proxy.answer("BLPOP", f"-MOVED 1 {target.address}")
            assert (await done(client.blpop(key)))[1] == b"a"


@in_asyncio
async def test_a_scripts_own_errors_are_returned(connect, nodes, db, key):
    script = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])"
    codes = "ASK", "BUSY", "CLUSTERDOWN", "ERR UNKNOWN", "LOADING", "MOVED", "OOM", "STALE", "TRYAGAIN", "UNKNOWN"
    async with connect(nodes) as client:
        for code in codes:
            command = "EVAL", script, 1, key, f"{code} of mine"
            with pytest.raises(redis.ResponseError, match="of mine"):
                await done(client.execute_command(*command))
            for transaction in False, True:
                with pytest.raises(redis.ResponseError, match="of mine"):
                    await done(client.pipeline(transaction).execute_command(*command).execute())
    assert int(db.get(key)) == 3 * len(codes)


@pytest.mark.parametrize("fault", ["WATCH", "GET", "no leader", "moved", "before EXEC", "conflict"])
@in_asyncio
async def test_a_transaction_starts_again(api, connect, proxy, db, key, fault):
    faults = {"before EXEC": proxy.recover, "conflict": lambda: db.set(key, 0)}

    def write(pipe, value):
        faults.pop(fault, tuple)()
        pipe.multi()
        pipe.set(key, int(value or 0) + 1)

    async def increment(pipe):
        write(pipe, await pipe.get(key))

    async with connect(proxy.address) as client:
        if fault in ("WATCH", "GET"):
            proxy.lose_reply(fault)
        elif fault == "no leader":
            proxy.answer("EXEC", "+OK", "+QUEUED", "-CLUSTERDOWN no leader accepted the request")
        elif fault == "moved":
            proxy.answer("GET", f"-MOVED 1 {proxy.address}")
        try:
            raise redis.ConnectionError("the application is handling this")
        except redis.ConnectionError:
            await done(
                client.transaction((lambda pipe: write(pipe, pipe.get(key))) if api is coordd else increment, key)
            )
    assert db.get(key) == "1"


@in_asyncio
async def test_rebuilt_clients_write_once(api, connect, proxy, key):
    options = {"decode_responses": True}
    plain = redis if api is coordd else redis.asyncio
    url = f"redis://{proxy.address}/1"
    async with connect(url, **options) as db:
        pool = db.connection_pool
        kind, kwargs = pickle.loads(pickle.dumps((pool.connection_class, pool.connection_kwargs)))
        for client in (
            api.Client(connection_pool=pool),
            api.Client(connection_pool=plain.ConnectionPool(connection_class=kind, **kwargs)),
            api.Client(connection_pool=plain.ConnectionPool.from_url(url, **options)),
            api.Client(**kwargs, socket_timeout=5),
            api.Client.from_url(url, **options),
            plain.Redis(connection_pool=pool),
            plain.Redis(connection_pool=plain.ConnectionPool(connection_class=kind, **kwargs)),
            plain.Redis(connection_pool=api.ConnectionPool.from_url(url, **options)),
        ):
            proxy.lose_reply("INCRBY")
            assert await done(client.incr(key)) == 1
            proxy.lose_reply("EXEC")
            assert await done(client.pipeline().incr(key).execute()) == [2]
            if isinstance(client, api.Client):
                await done(client.close())
            assert await done(client.pipeline(False).get(key).execute()) == [await done(db.getdel(key))]
            await done(client.connection_pool.disconnect())


@in_asyncio
async def test_a_rebuilt_client_knows_the_other_nodes(api, connect, nodes, proxy, key):
    async with connect([proxy.address, nodes[1]]) as db:
        client = api.Client(**db.connection_pool.connection_kwargs)
    proxy.silent = True
    assert await done(client.incr(key)) == 1
    await done(client.close())


@in_asyncio
async def test_a_subscriber_subscribes_again(connect, proxy, options, key):
    async with connect(proxy.address, **options) as client:
        subscriber = client.pubsub()
        await done(subscriber.subscribe(key))
        assert (await done(subscriber.get_message(timeout=WITHIN)))["type"] == "subscribe"
        proxy.recover()
        with pytest.raises(redis.ConnectionError):
            await done(subscriber.get_message(timeout=WITHIN))
        assert (await done(subscriber.get_message(timeout=WITHIN)))["type"] == "subscribe"


@in_asyncio
async def test_shared_connections_cannot_be_changed(connect, nodes, key):
    async with connect(nodes) as client:
        for command in "SELECT 1", "auth secret", "HELLO 3", "RESET", "MULTI", "SUBSCRIBE news":
            with pytest.raises(redis.DataError, match="calls share"):
                await done(client.execute_command(command))
            with pytest.raises(redis.DataError, match="calls share"):
                await done(client.pipeline().execute_command(command).execute())
        assert await done(client.select(0))
        dedicated = client.client()
        await done(dedicated.select(1))
        assert [await done(dedicated.incr(key)), await done(client.incr(key))] == [1, 1]


@in_asyncio
async def test_wait_is_kept_without_a_node(connect, proxy, key):
    async with connect(proxy.address, timeout=10 * WITHIN) as client:
        proxy.silent = True
        with pytest.raises(coordd.UnavailableError):
            await done(client.fenced_lock(key, wait=timedelta(milliseconds=10)))
        proxy.recover()


@in_asyncio
async def test_on_lost_reports_what_was_deleted_or_dropped(connect, nodes, db, key):
    lost, ttl = [], timedelta(seconds=3)
    async with connect(nodes) as client:
        held = {
            name: await done(client.fenced_lock(key + name, ttl=ttl)) for name in ("released", "deleted", "dropped")
        }
        held["lease"] = await done(client.lease(ttl=ttl))
        held["term"] = await done(client.election(key, ttl=ttl).campaign())
        for name in held:
            held[name].on_lost(lambda name=name: lost.append(name))
        await done(held.pop("released").release())
        db.delete(key + "deleted")
        del held["dropped"], held["lease"], held["term"]
        await until(lambda: len(lost) >= 4)
    assert sorted(lost) == ["deleted", "dropped", "lease", "term"]


def test_every_time_can_be_a_timedelta(nodes, key):
    hour, instant = timedelta(hours=1), timedelta(milliseconds=1)
    with coordd.connect(nodes, timeout=hour) as db:
        pool, queue = db.pool(key), db.queue(key + "jobs", ttl=hour, retry_delay=hour)
        with pool.register("a", ttl=hour), pool.pick_least(ttl=hour), pool.view() as view:
            assert not view.wait_for(lambda members: False, instant)
        queue.schedule("a", delay=instant, every=hour)
        queue.work(lambda item: item.wait_lost(instant) or queue.stop())
