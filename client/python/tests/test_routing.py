"""Writes that go straight to their leader. Two proxies of one node play the client's node and a leader."""

import asyncio
import contextlib
import pickle
import socket
import time

import pytest
import redis
from support import WITHIN, Proxy, bulk, done, eventually, in_asyncio

import coordd
from coordd import _routes
from coordd._config import Config
from coordd._protocol import IDEMPOTENT

BLOCKING = {"BLMOVE", "BLMPOP", "BLPOP", "BRPOP", "BRPOPLPUSH", "BZMPOP", "BZPOPMAX", "BZPOPMIN"}


@pytest.fixture
def leader(nodes):
    with Proxy(nodes[0]) as leader:
        yield leader


@pytest.fixture
def process(nodes):
    with redis.Redis.from_url(f"redis://{nodes[0]}") as plain:
        return plain.client_id() >> 24


@pytest.fixture
def node(proxy, leader, process):
    """The client's node, whose ROUTES names the leader."""
    proxy.routes = routes_to(leader.address, process)
    return proxy


def routes_to(address, process):
    host, port = address.split(":")
    return b"*3\r\n:0\r\n$0\r\n\r\n*1\r\n*3\r\n%b:%b\r\n:%d\r\n" % (bulk(host), port.encode(), process)


async def write_until(client, key, check):
    """Checks that each write is applied once."""
    async with asyncio.timeout(WITHIN):
        last = await done(client.incr(key))
        while not check():
            await asyncio.sleep(0.005)
            last += 1
            assert await done(client.incr(key)) == last


async def write_for(client, key, seconds):
    deadline = time.monotonic() + seconds
    await write_until(client, key, lambda: time.monotonic() > deadline)


async def learn(client, leader, key):
    leader.requests.clear()
    await write_until(client, key + "n", lambda: leader.count("INCRBY"))
    leader.requests.clear()


@pytest.mark.parametrize(
    ("command", "key"),
    [
        ("SET k v", "k"),
        ("DEL k", "k"),
        ("EVAL script 1 k", "script"),
        ("FCALL name 0", "name"),
        ("LEASE DO 7 sadd k m", "k"),
        ("BITOP AND k a b", "k"),
        ("XGROUP CREATE k g 0", "k"),
        ("XREADGROUP GROUP g streams STREAMS k >", "k"),
        *((command, None) for command in ("DEL a b", "LEASE REVOKE 7", "EVAL_RO script 1 k", "SET", "EVAL")),
    ],
)
def test_the_key_of_a_command(command, key):
    assert _routes.key_of(command.split()) == key


def test_the_writes_are_those_of_the_server(nodes):
    with redis.Redis.from_url(f"redis://{nodes[0]}") as plain:
        plain.response_callbacks.clear()
        flags = {name.decode().upper(): flags for name, _, flags, *_ in plain.execute_command("COMMAND")}
    writes = {name for name in flags if b"write" in flags[name]} | {"XGROUP"}
    kept = BLOCKING | IDEMPOTENT | {"DEL", "FLUSHALL", "FLUSHDB", "ONCE", "PFDEBUG", "SWAPDB", "UNLINK"}
    assert {name for name in flags if _routes.key_of((name, 1, 1, 1, "STREAMS", 1))} == writes - kept


def test_the_slots_are_those_of_the_server(db):
    for key in b"", b"a", b"{a}b", b"a{}{b}", b"a{b", b"}{{a}}", b"\xff{\xfe}":
        assert _routes.slot_of(key) == db.execute_command("CLUSTER", "KEYSLOT", key)


def test_each_write_goes_to_the_leader_of_its_group(nodes, db, key, monkeypatch):
    reached, exchange = [], coordd._connection.BlockingConnection.exchange

    def record(conn, *args):
        reached.append(conn.address.port)
        return exchange(conn, *args)

    def reaches_leader(name):
        slot = db.execute_command("CLUSTER", "KEYSLOT", name)
        _, slots, leaders = client.execute_command("ROUTES")
        client.incr(name)
        return reached[-1] == (leaders[slots[slot]] or [None, int(nodes[0].split(":")[1])])[1]

    monkeypatch.setattr(coordd._connection.BlockingConnection, "exchange", record)
    with coordd.connect(nodes[0]) as client:
        eventually(lambda: all(reaches_leader(f"{key[1:-1]}é{i}") for i in range(12)))
        with pytest.raises(redis.DataError):
            client.incr(object())


@in_asyncio
async def test_what_is_routed(connect, node, leader, key):
    async with connect(node.address) as client:
        await done(client.get(key))
        assert not node.count("ROUTES")
        await learn(client, leader, key)
        pool, queue = client.pool(key + "pool"), client.queue(key + "jobs")
        member = await done(pool.register("a"))
        await done(pool.pick())
        await done(member.leave())
        await done((await done(client.fenced_lock(key + "lock", wait=WITHIN))).release())
        await done((await done(client.lease())).release())
        await done(client.eval("return 1", 1, key))
        await done(client.getbit(key, 0))
        await done(client.publish(key, 1))
        await done(client.delete(key + "a", key + "b"))
        await done(client.pipeline().setnx(key, 1).execute())
        await done(client.pipeline(transaction=False).append(key, 1).append(key, 1).execute())
        await done(queue.push("a", "b", "c"))
        await done(client.brpop(key + "jobs", 1))
        await done(queue.work(lambda item: item.value == b"c" and queue.stop()))
    routed = {"PICK": 1, "LOCK": 1, "UNLOCK": 1, "EVAL": 1, "LPUSH": 1, "ACK": 2, "RESERVE": 1}
    assert {name: leader.count(name) for name in routed} == routed
    assert leader.count("ONCE") == sum(routed.values())
    assert node.count("RESERVE") == node.count("BLOCK") == 1


@in_asyncio
async def test_the_switch(api, node, key):
    pool = api.ConnectionPool.from_url(f"redis://{node.address}?routing=false")
    copied = api.Client(**pickle.loads(pickle.dumps(pool.connection_kwargs)))
    for client in await done(api.connect(node.address, routing=False)), api.Client(connection_pool=pool), copied:
        await write_for(client, key, 0.03)
        await done(client.close())
    await done(pool.disconnect())
    assert not node.count("ROUTES")
    assert Config.parse(node.address, 1, {}).routing


@pytest.mark.parametrize(("reply", "asks_again"), [("NOPERM no", False), ("ERR unknown command", False), ("ERR", True)])
@in_asyncio
async def test_a_refusal_of_routes(connect, proxy, key, reply, asks_again, monkeypatch):
    monkeypatch.setattr(_routes, "_REFRESH_AFTER", 0)
    proxy.routes = f"-{reply}\r\n".encode()
    async with connect(proxy.address) as client:
        await write_until(client, key, lambda: proxy.count("ROUTES") > asks_again)
        await write_for(client, key, 0.05)
    assert (proxy.count("ROUTES") > 1) == asks_again


@pytest.mark.parametrize("fault", ["closed", "silent", "wrong"])
@in_asyncio
async def test_a_leader_that_fails_verification_is_not_used(connect, node, leader, process, key, fault, monkeypatch):
    monkeypatch.setattr(_routes, "_REFRESH_AFTER", 0)
    leader.silent = fault == "silent"
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}" if fault == "closed" else leader.address
        node.routes = routes_to(address, process + 1)
        async with connect(node.address) as client:
            await write_until(client, key, lambda: node.count("ROUTES") > 3 and (fault == "closed" or leader.requests))
            await write_for(client, key, 0.05)
            assert not leader.count("ONCE")
            assert leader.connections == (fault != "closed")
            leader.silent = False
            node.routes = routes_to(leader.address, process)  # a new process is tried at once
            await learn(client, leader, key)


def replace_process(leader, nodes):
    host, port = nodes[1].split(":")
    leader.node = host, int(port)
    leader.recover()


def refuse_login(leader, reply):
    leader.recover()
    leader.answer("HELLO", reply)


FAULTS = {
    "killed": lambda leader, _: leader.__exit__(),
    "killed after the write": lambda leader, _: leader.lose_reply("INCRBY"),
    "frozen": lambda leader, _: setattr(leader, "silent", True),
    "replaced": replace_process,
    "full": lambda leader, _: refuse_login(leader, "-ERR max number of clients reached"),
    "login": lambda leader, _: refuse_login(leader, "-NOAUTH Authentication required."),
    "CLUSTERDOWN": lambda leader, _: leader.answer("INCRBY", "-CLUSTERDOWN no leader "),
    "UNKNOWN": lambda leader, _: leader.answer("INCRBY", "-UNKNOWN the outcome "),
    "LOADING": lambda leader, _: leader.answer("INCRBY", "-LOADING Redis is loading"),
    "MOVED": lambda leader, _: leader.answer("INCRBY", f"-MOVED 1 {leader.address}"),
}


@pytest.mark.parametrize("fault", FAULTS)
@in_asyncio
async def test_a_failing_leader_costs_no_error_and_no_repeated_write(connect, nodes, node, leader, key, fault, caplog):
    caplog.set_level("INFO", "coordd")
    async with connect(node.address) as client:
        await learn(client, leader, key)
        node.requests.clear()
        FAULTS[fault](leader, nodes)
        await done(client.ping())  # lets an event loop notice the closed connections
        started = time.monotonic()
        assert [await done(client.incr(key)) for _ in range(2)] == [1, 2]
        assert time.monotonic() - started < 10  # the reply timeout is 15 s
    assert node.count("INCRBY") == 2
    assert leader.count("INCRBY") <= (fault != "replaced")
    assert not caplog.text


@in_asyncio
async def test_a_leader_is_dropped_only_for_a_while_and_not_for_an_answer(connect, node, leader, key, monkeypatch):
    monkeypatch.setattr(_routes, "_DROPPED_PAUSE", 0.05)
    async with connect(node.address) as client:
        await learn(client, leader, key)
        for _ in range(2):
            with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
                await done(client.lpush(key + "n", 1))
        assert (leader.count("LPUSH"), node.count("LPUSH")) == (2, 0)
        leader.lose_reply("INCRBY")
        await done(client.incr(key))
        await learn(client, leader, key)


@in_asyncio
async def test_a_caller_with_a_short_deadline_leaves_a_silent_leader(node, leader, key):
    async with coordd.asyncio.connect(node.address) as client:
        await learn(client, leader, key)
        leader.intercept = lambda data: b"" if bulk("INCRBY") in data else data
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(client.incr(key), 0.01)
        await client.lpush(key + "list", 1)
    assert not leader.count("LPUSH")


@in_asyncio
async def test_no_write_overtakes_a_subscription(connect, node, leader, key, monkeypatch):
    async with connect(node.address) as client:
        await learn(client, leader, key)
        monkeypatch.setattr(_routes, "_SUBSCRIPTION_PAUSE", WITHIN)
        subscriber = client.pubsub()
        await done(subscriber.subscribe(key))
        await done(client.incr(key))
        assert not leader.count("INCRBY")
        monkeypatch.setattr(_routes, "_SUBSCRIPTION_PAUSE", 0.01)
        await done(subscriber.unsubscribe(key))
        await learn(client, leader, key)
        await done(getattr(subscriber, "aclose", subscriber.close)())


@pytest.mark.parametrize("why", ["old", "another node's"])
@in_asyncio
async def test_outdated_routes_are_not_used(nodes, node, leader, key, why, monkeypatch):
    async with coordd.asyncio.connect(node.address) as client:
        await learn(client, leader, key)
        if why == "old":
            monkeypatch.setattr(_routes, "_MAX_AGE", 0)
        else:
            client._sender.nodes.current = Config.parse(nodes[0], 1, {}).seeds[0]
        await client.incr(key)
    assert not leader.count("INCRBY")


@in_asyncio
async def test_scripts_are_not_routed_with_several_groups(node, leader, key):
    node.routes = node.routes.replace(b"$0\r\n", b"$16384\r\n" + bytes(16384))
    async with coordd.asyncio.connect(node.address) as client:
        await learn(client, leader, key)
        async with client.fenced_lock(key) as lock:
            await client.eval("return 1", 1, key + "a")
            await client.execute_command("FENCE", key, lock.token, "EVAL", "return 1", 1, key + "a")
    assert (leader.count("EVAL"), node.count("EVAL")) == (0, 2)
