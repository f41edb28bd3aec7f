"""What the asyncio interface adds to the shared logic: its own client class, and cancellation."""

import asyncio
import contextlib

import pytest
import redis.asyncio
from support import in_asyncio, info, until

import coordd


async def cancel(task):
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


@in_asyncio
async def test_writes_run_once(proxy, options, key):
    async def increment(pipe):
        pipe.multi()
        pipe.incr(key)

    async with coordd.asyncio.connect(proxy.address, **options) as db:
        assert isinstance(db, redis.asyncio.Redis)
        proxy.lose_reply("INCRBY")
        assert await db.incr(key) == 1
        for transaction, expected in (False, [2, True]), (True, [3, True]):
            proxy.lose_reply("INCRBY")
            assert await db.pipeline(transaction).incr(key).expire(key, 60).execute() == expected
        proxy.lose_reply("EXEC")
        with pytest.raises(coordd.UnknownOutcomeError):
            await db.transaction(increment, key)
        assert await db.register_script(f"return redis.call('INCR', KEYS[1]) -- {key}")([key]) == 5
    with pytest.raises(coordd.ClosedError):
        await db.ping()


@in_asyncio
async def test_many_calls_share_few_connections(nodes, key):
    async with coordd.asyncio.connect(nodes[0], client_name=key) as db:
        assert sorted(await asyncio.gather(*(db.incr(key) for _ in range(300)))) == list(range(1, 301))
        assert len([client for client in await db.client_list() if client["name"] == key]) < 100


@in_asyncio
async def test_a_cancelled_call_does_not_disturb_the_next(nodes, db, key):
    async with coordd.asyncio.connect(nodes) as client:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.blpop(key + "list"), 0.1)
        assert await client.incr(key) == 1


@in_asyncio
async def test_a_cancelled_acquisition_leaves_no_lock(proxy, db, key):
    async with coordd.asyncio.connect(proxy.address) as client, client.lease(ttl=600) as lease:
        proxy.lose_reply("LOCK")
        acquiring = asyncio.ensure_future(client.fenced_lock(key, lease=lease))
        while not db.exists(key):  # blocks the event loop, so the grant is not seen before the cancellation
            await asyncio.sleep(0)
        await cancel(acquiring)
        await until(lambda: not db.exists(key))


@in_asyncio
async def test_a_cancelled_holder_releases(nodes, db, key):
    async def hold():
        async with client.fenced_lock(key, ttl=600):
            held.set()
            await asyncio.Future()

    async with coordd.asyncio.connect(nodes) as client:
        held = asyncio.Event()
        holding = asyncio.create_task(hold())
        await held.wait()
        await cancel(holding)
        assert not db.exists(key)


@in_asyncio
async def test_a_lost_term_cancels_the_leader(nodes, key):
    tokens = []

    async def lead(term):
        tokens.append(term.token)
        if len(tokens) == 1:
            await db.delete(key)
            await asyncio.Future()
        return await election.leader()

    async with coordd.asyncio.connect(nodes) as db:
        election = db.election(key, candidate="a", ttl=3)
        assert await election.run(lead) == ("a", tokens[1])


@in_asyncio
async def test_a_cancelled_worker_returns_its_item_untried(nodes, db, key):
    async def handle(item):
        await tries.put(item.tries)
        await asyncio.Future()

    async with coordd.asyncio.connect(nodes) as client:
        queue, tries = client.queue(key), asyncio.Queue()
        await queue.push("a")
        for _ in range(2):
            working = asyncio.create_task(queue.work(handle))
            assert await tries.get() == 1
            await cancel(working)
            assert info(db, "QUEUEINFO", key)["ready"] == 1


@in_asyncio
async def test_pools_and_watches(nodes, key):
    async with coordd.asyncio.connect(nodes) as db, contextlib.aclosing(db.watch_key(key)) as updates:
        pool = db.pool(key)
        async with pool.register("a:80"), pool.view() as view, pool.pick_least() as member:
            assert member == await pool.pick() == "a:80"
            assert view.members == {"a:80": 1}
            assert [event.member for event in (await anext(updates)).events] == [b"a:80"]
        assert not await db.exists(key)


def test_a_client_belongs_to_one_event_loop(nodes):
    async def connect():
        return await coordd.asyncio.connect(nodes)

    with asyncio.Runner() as runner:
        db = runner.run(connect())
        with pytest.raises(RuntimeError, match="only on the event loop that connected it"):
            asyncio.run(db.ping())
        runner.run(db.aclose())


@in_asyncio
async def test_a_stray_cancellation_is_a_failure_of_the_handler(nodes, key):
    async def handle(item):
        if item.value == b"raises":
            raise asyncio.CancelledError
        if item.value == b"cancels itself":
            asyncio.current_task().cancel()
            await asyncio.Future()
        queue.stop()

    async with coordd.asyncio.connect(nodes) as db:
        queue = db.queue(key, max_tries=1)
        await queue.push("raises", "cancels itself", "good")
        await queue.work(handle)
        assert [await db.llen(key), await db.llen(key + ":dead")] == [0, 2]


@in_asyncio
async def test_a_lock_protects_one_block(nodes, key):
    async with coordd.asyncio.connect(nodes) as db:
        async with db.fenced_lock(key) as lock:
            with pytest.raises(RuntimeError, match="already in a with block"):
                await lock.__aenter__()
        with pytest.raises(coordd.LostError, match="released"):
            await lock.__aenter__()
