"""Requests that go straight to their leader.

In most tests, two proxies of one node play the client's node and a leader. The others pause and configure the nodes, so
this file has a cluster to itself.
"""

import asyncio
import concurrent.futures
import contextlib
import functools
import pickle
import re
import socket
import threading
import time

import pytest
import redis
from support import WITHIN, Proxy, bulk, done, in_asyncio, info, until

import coordd
from coordd import _leader, _routes, _waiters
from coordd._config import Config
from coordd._leader import ATTEMPT_TIMEOUT, Leader
from coordd._protocol import fields

GENEROUS = 5  # seconds, for what takes ATTEMPT_TIMEOUT


@pytest.fixture(autouse=True)
def limit_attempts(monkeypatch):
    """Restores the time limit of an attempt. Until it is called, a busy machine cannot end a route."""
    monkeypatch.setattr(_leader, "ATTEMPT_TIMEOUT", WITHIN)
    return lambda: monkeypatch.setattr(_leader, "ATTEMPT_TIMEOUT", ATTEMPT_TIMEOUT)


@pytest.fixture
def leader(nodes):
    with Proxy(nodes[0]) as leader:
        yield leader


@pytest.fixture
def process(nodes):
    return run_at(nodes[0], "CLIENT ID") >> 24


@pytest.fixture
def node(proxy, leader, process):
    """The client's node, whose ROUTES names the leader."""
    proxy.routes = routes_to(leader.address, process)
    return proxy


@pytest.fixture
def attempts(monkeypatch):
    """The address of each attempt at a leader, and whether it succeeded."""
    seen, attempt = [], Leader.attempt

    async def record(leader, requests):
        await attempt(leader, requests)
        seen.append((str(leader._address), all(request.done for request in requests)))

    monkeypatch.setattr(Leader, "attempt", record)
    return seen


def run_at(address, *command):
    with redis.Redis.from_url(f"redis://{address}") as plain:
        return plain.execute_command(*command)


def routes_to(address, process):
    host, port = address.split(":")
    return b"*3\r\n:0\r\n$0\r\n\r\n*1\r\n*3\r\n%b:%b\r\n:%d\r\n" % (bulk(host), port.encode(), process)


def leader_of(key, node):
    """Returns the address that ROUTES names for a key, if any."""
    _, slots, leaders = run_at(node, "ROUTES", -1, "UNORDERED")
    row = leaders[slots[run_at(node, "CLUSTER", "KEYSLOT", key)]]
    return row and f"{row[0].decode()}:{row[1]}"


def once_of(proxy, command):
    """Returns the session and seq of each such request."""
    once = rb"ONCE\r\n\$\d+\r\n(\S+)\r\n\$\d+\r\n(\d+)\r\n[^*]*?" + re.escape(bulk(command))
    return re.findall(once, b"".join(proxy.requests))


async def push_until(client, key, check):
    async with asyncio.timeout(WITHIN):
        await done(client.queue(key).push("x"))
        while not check():
            await asyncio.sleep(0.005)
            await done(client.queue(key).push("x"))


async def push_for(client, key, seconds):
    deadline = time.monotonic() + seconds
    await push_until(client, key, lambda: time.monotonic() > deadline)


async def learn(client, leader, key):
    leader.requests.clear()
    await push_until(client, key + "warm", lambda: leader.count("QUEUEPUSH"))
    leader.requests.clear()


@contextlib.asynccontextmanager
async def entered(manager):
    """Enters a context manager of either interface."""
    async with contextlib.AsyncExitStack() as stack:
        is_async = hasattr(manager, "__aenter__")
        yield await done(stack.enter_async_context(manager) if is_async else stack.enter_context(manager))


# Each routed operation calls arm just before its request, and checks through db that it was applied once.


async def lock(client, db, key, arm, **options):
    arm()
    async with entered(client.fenced_lock(key, **options)) as held:
        assert info(db, "LOCKINFO", key)["token"] == held.token
    assert not db.exists(key)


async def lock_under_lease(client, db, key, arm):
    async with entered(client.lease()) as lease:
        await lock(client, db, key, arm, lease=lease)


async def campaign(client, db, key, arm):
    arm()
    async with entered(client.election(key).campaign()) as term:
        assert info(db, "LOCKINFO", key)["token"] == term.token


async def unlock(client, db, key, arm, **options):
    async with entered(client.fenced_lock(key, **options)):
        arm()
    assert not db.exists(key)


async def pick(client, db, key, arm):
    db.sadd(key, "a", "b", "c")
    first = db.execute_command("PICK", key)
    arm()
    assert {first, await done(client.pool(key).pick()), db.execute_command("PICK", key)} == {"a", "b", "c"}


def load_of(db, key):
    return fields(info(db, "PICKINFO", key)["a"])["outstanding"]


async def pick_least(client, db, key, arm):
    db.sadd(key, "a")
    arm()
    async with entered(client.pool(key).pick_least()):
        assert load_of(db, key) == 1


async def return_ticket(client, db, key, arm):
    db.sadd(key, "a")
    db.execute_command("PICK", key, "LEAST", "PX", 60_000)
    async with entered(client.pool(key).pick_least()):
        arm()
    assert load_of(db, key) == 1


async def push(client, db, key, arm):
    arm()
    await done(client.queue(key).push("a", "b"))
    assert db.llen(key) == 2


async def work(client, db, key, arm, error=None, deliveries=("a1", "b1")):
    """The request that settles the first item also reserves the second."""
    db.lpush(key, "a", "b")
    queue, seen = client.queue(key, retry_delay=0.001), []

    def handle(item):
        seen.append(f"{item.value.decode()}{item.tries}")
        if len(seen) == len(deliveries):
            queue.stop()
        if len(seen) == 1:
            arm()
            if error:
                raise error("planned")

    await done(queue.work(handle))
    assert tuple(seen) == deliveries
    state = info(db, "QUEUEINFO", key)
    assert (db.llen(key), state.get("reserved", 0), db.llen(key + ":dead")) == (0, 0, error is coordd.PermanentError)


ROUTED = {
    "lock": ("LOCK", lock),
    "lock with wait=0": ("LOCK", functools.partial(lock, wait=0)),
    "lock with wait=1": ("LOCK", functools.partial(lock, wait=1)),
    "lock under a lease": ("LOCK", lock_under_lease),
    "campaign": ("LOCK", campaign),
    "unlock": ("UNLOCK", unlock),
    "unlock by token": ("UNLOCK", functools.partial(unlock, owner="me")),
    "pick": ("PICK", pick),
    "pick_least": ("PICK", pick_least),
    "end of pick_least": ("PICKDONE", return_ticket),
    "push": ("QUEUEPUSH", push),
    "ack": ("ACK", work),
    "nack": ("NACK", functools.partial(work, error=ValueError, deliveries=("a1", "b1", "a2"))),
    "dead letter": ("DEADLETTER", functools.partial(work, error=coordd.PermanentError)),
}


@in_asyncio
async def test_what_is_routed(connect, node, leader, db, key):
    async with connect(node.address) as client:
        for name, (command, operation) in ROUTED.items():
            await learn(client, leader, key)
            node.requests.clear()
            await operation(client, db, key + name, leader.requests.clear)
            assert leader.count(command), name
            assert not once_of(node, command), name
            assert not leader.count("BLOCK"), name
            assert bool(leader.count("RESERVE")) == (command in ("ACK", "NACK", "DEADLETTER")), name


async def wait_in_vain(client, key):
    with pytest.raises(coordd.HeldError):
        await done(client.fenced_lock(key + "lock", wait=0.05))


def unrouted_calls(client, key, held, lease):
    pool, queue, script = client.pool(key + "pool"), client.queue(key + "jobs"), "return redis.call('INCR', KEYS[1])"
    return [
        lambda: client.get(key),
        lambda: client.set(key, 1),
        lambda: client.incr(key),
        lambda: client.publish(key, 1),
        lambda: client.xadd(key + "stream", {"a": 1}),
        lambda: client.sadd(key + "pool", "a"),
        lambda: client.lpush(key + "jobs", "a", "b"),
        lambda: client.brpop(key + "jobs", 1),
        lambda: client.execute_command("RESERVE", key + "jobs", "me", "PX", 60_000),
        lambda: client.execute_command("ACK", key + "jobs", 1),
        lambda: client.execute_command("NACK", key + "jobs", 1),
        lambda: client.execute_command("LOCK", key + "own", "me", 60_000),
        lambda: client.execute_command("UNLOCK", key + "own", "me"),
        lambda: client.execute_command("PICK", key + "pool"),
        lambda: client.execute_command("PICKDONE", key + "pool", 1),
        lambda: client.execute_command("INCR", key, route_key=key),
        lambda: client.eval(script, 1, key),
        lambda: client.register_script(script)([key]),
        lambda: client.pipeline().lpush(key + "jobs", 1).execute(),
        lambda: client.pipeline(transaction=False).lpush(key + "jobs", 1).execute(),
        lambda: client.lock(key + "plain").acquire(),
        lambda: held.fence("LPUSH", key + "jobs", 1),
        lambda: held.fence("EVAL", script, 1, key),
        lambda: lease.do("SET", key + "leased", 1),
        lambda: lease.do("LOCK", key + "own", "me", 60_000),
        lambda: pool.pick(subject="s"),
        lambda: queue.schedule("a", delay=60, id="later"),
        lambda: queue.unschedule("later"),
        lambda: queue.push("a", b"x" * 2**20),
    ]


@in_asyncio
async def test_what_is_not_routed(connect, node, leader, key, monkeypatch):
    monkeypatch.setattr(_routes, "_MAX_AGE", 2 * WITHIN)
    async with connect(node.address) as client:
        await done(client.incr(key))
        assert not node.count("ROUTES")
        await learn(client, leader, key)
        held = await done(client.fenced_lock(key + "lock", ttl=3))
        leader.requests.clear()
        async with entered(client.lease()) as lease, entered(client.pool(key + "pool").register("b")) as member:
            for number, call in enumerate(unrouted_calls(client, key, held, lease)):
                await done(call())
                assert not leader.requests, number
            await done(member.leave())
            await done(member.rejoin())
        await until(lambda: any(bulk("TOKEN") in data and bulk(key + "lock") in data for data in node.requests))
        assert not leader.requests
        await wait_in_vain(client, key)  # too short for a route
        assert (leader.count("LOCK"), leader.count("UNLOCK")) == (0, 1)


@in_asyncio
async def test_a_waiter_polls_at_the_leader_and_blocks_at_its_node(node, leader, db, key, monkeypatch):
    monkeypatch.setattr(_waiters, "_MAX_BLOCKED", 0)
    async with coordd.asyncio.connect(node.address) as client:
        await learn(client, leader, key)
        turns = client._sender.waiters._turns
        turns.free = 0
        with db.fenced_lock(key):
            waiting = asyncio.ensure_future(client.fenced_lock(key))
            await until(lambda: leader.count("LOCK") > 1)
            turns.free = 1
            await until(lambda: node.count("WAIT"))
        await (await waiting).release()
    assert not leader.count("WAIT")


@in_asyncio
async def test_a_call_with_a_short_timeout_is_not_routed(connect, node, key, monkeypatch):
    monkeypatch.setattr(coordd._sender, "MIN_TIME_LEFT", WITHIN)
    async with connect(node.address, timeout=WITHIN - 1) as client:
        await push_for(client, key, 0.05)
    assert not node.count("ROUTES")


@in_asyncio
async def test_an_attempt_is_not_taken_from_the_timeout(connect, node, leader, db, key, monkeypatch):
    async with connect(node.address, timeout=2) as client:
        await learn(client, leader, key)
        monkeypatch.setattr(_leader, "ATTEMPT_TIMEOUT", 2.1)
        await push(client, db, key, lambda: setattr(leader, "silent", True))


def go_silent(leader, command, nodes):
    leader.silent = True


def go_silent_after_request(leader, command, nodes):
    def forward_and_go_silent(data):
        leader.silent = True
        with socket.create_connection(leader.node) as direct:
            direct.sendall(data)
            direct.recv(1)
        return data

    leader.intercept = forward_and_go_silent


def replace_process(leader, command, nodes):
    host, port = nodes[1].split(":")
    leader.node = host, int(port)


def answer(error):
    return lambda leader, command, nodes: leader.answer(command, error, error)  # a worker's request has two commands


SILENCES = {"silent": go_silent, "silent after the request": go_silent_after_request}
FAULTS_OF_OPENING = {
    "killed": lambda leader, command, nodes: leader.__exit__(),
    "replaced": replace_process,
    "full": lambda leader, command, nodes: leader.answer("HELLO", "-ERR max number of clients reached"),
    "login": lambda leader, command, nodes: leader.answer("HELLO", "-NOAUTH Authentication required."),
}
FAULTS = {
    **SILENCES,
    **FAULTS_OF_OPENING,
    "broken": lambda leader, command, nodes: leader.delay(command),
    "broken after the request": lambda leader, command, nodes: leader.lose_reply(command),
    "OOM": answer("-OOM command not allowed when used memory > 'maxmemory'."),
    "NOPERM": answer("-NOPERM not here"),
    "UNKNOWN": answer("-UNKNOWN the outcome "),
}


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("name", ROUTED)
@in_asyncio
async def test_a_failing_route_is_invisible(
    connect, nodes, node, leader, db, key, name, fault, caplog, monkeypatch, limit_attempts
):
    command, operation = ROUTED[name]
    caplog.set_level("INFO", "coordd")
    monkeypatch.setattr(_leader, "_DROPPED_PAUSE", WITHIN)
    if fault in FAULTS_OF_OPENING:
        monkeypatch.setattr(Leader, "_put", Leader._close)

    def arm():
        if fault in SILENCES:
            limit_attempts()
        node.requests.clear()
        leader.requests.clear()
        FAULTS[fault](leader, command, nodes)

    async with connect(node.address) as client:
        await learn(client, leader, key)
        started = time.monotonic()
        await operation(client, db, key, arm)
        assert (ATTEMPT_TIMEOUT if fault in SILENCES else 0) < time.monotonic() - started < GENEROUS
        assert node.count(command)
        assert once_of(leader, command) in ([], once_of(node, command)[:1])
        await done(client.queue(key + "next").push("x"))
    assert not leader.count(key + "next")
    assert not leader.count("ROLE")
    assert all("planned" in message for message in caplog.messages)


@in_asyncio
async def test_a_late_copy_of_an_attempt_changes_nothing(connect, node, leader, db, key, monkeypatch):
    monkeypatch.setattr(_leader, "_DROPPED_PAUSE", 0)
    async with connect(node.address) as client:
        await learn(client, leader, key)
        with db.fenced_lock(key):
            leader.delay("LOCK")
            with pytest.raises(coordd.HeldError):
                await done(client.fenced_lock(key, wait=0))
        leader.deliver_delayed()
        assert not db.exists(key)
        await learn(client, leader, key)
        await push(client, db, key, lambda: leader.delay("QUEUEPUSH"))
        leader.deliver_delayed()
        assert db.llen(key) == 2


@in_asyncio
async def test_only_the_failed_part_of_a_request_is_repeated(connect, node, leader, db, key):
    async with connect(node.address) as client:
        await learn(client, leader, key)
        leader.intercept = lambda data: data.replace(bulk("RESERVE"), bulk("UNKNOWN"))
        await work(client, db, key, node.requests.clear)
    assert once_of(node, "RESERVE") == once_of(leader, "RESERVE") != []
    assert once_of(leader, "ACK")[0] not in once_of(node, "ACK")


@pytest.mark.parametrize(
    ("fault", "error"),
    [
        ("broken after the request", coordd.UnknownOutcomeError),
        ("UNKNOWN", coordd.UnknownOutcomeError),
        ("OOM", redis.exceptions.NoPermissionError),
    ],
)
@in_asyncio
async def test_the_nodes_refusal_counts_unless_the_attempt_may_have_run(connect, node, leader, key, fault, error):
    async with connect(node.address) as client:
        await learn(client, leader, key)
        FAULTS[fault](leader, "QUEUEPUSH", None)
        node.answer("QUEUEPUSH", "-NOPERM no longer")
        if error is redis.exceptions.NoPermissionError:  # then the push tries LPUSH
            node.answer("LPUSH", "-NOPERM no longer")
        with pytest.raises(error):
            await done(client.queue(key).push("a"))


@in_asyncio
async def test_the_limit_of_an_attempt_includes_its_login(connect, node, leader, key, monkeypatch):
    def slow_step(data):
        time.sleep(0.3)
        return data

    monkeypatch.setattr(Leader, "_put", Leader._close)
    async with connect(node.address, client_name="a", db=1) as client:
        await learn(client, leader, key)
        monkeypatch.setattr(_leader, "ATTEMPT_TIMEOUT", 0.4)
        leader.intercept = slow_step
        node.requests.clear()
        await done(client.queue(key).push("a"))
    assert node.count("QUEUEPUSH") == 1


def test_a_callers_thread_does_not_look_up_a_leader(node, leader, process, key, monkeypatch):
    node.routes = routes_to(leader.address.replace("127.0.0.1", "localhost"), process)
    hosts, look_up = set(), socket.getaddrinfo

    def record(host, *args, **kwargs):
        if threading.current_thread() is threading.main_thread():
            hosts.add(host)
        return look_up(host, *args, **kwargs)

    monkeypatch.setattr(socket, "getaddrinfo", record)
    with coordd.connect(node.address) as client:
        asyncio.run(learn(client, leader, key))
    assert "localhost" not in hosts


@in_asyncio
async def test_a_cancelled_attempt_drops_its_leader(node, leader, key, monkeypatch):
    monkeypatch.setattr(_leader, "_DROPPED_PAUSE", WITHIN)
    async with coordd.asyncio.connect(node.address) as client:
        await learn(client, leader, key)
        leader.intercept = lambda data: b"" if bulk("first") in data else data
        pushing = asyncio.create_task(client.queue(key).push("first"))
        await until(lambda: leader.count("first"))
        pushing.cancel()
        await asyncio.wait([pushing])
        await client.queue(key).push("second")
    assert not leader.count("second")


@in_asyncio
async def test_a_dropped_leader_is_used_again_after_a_second(connect, node, leader, db, key):
    db.set(key, 1)
    async with connect(node.address) as client:
        await learn(client, leader, key)
        dropped = time.monotonic()
        with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
            await done(client.queue(key).push("a"))
        await until(lambda: not leader.open)
        await learn(client, leader, key)
        assert time.monotonic() - dropped > 1


def hold_back(leader):
    """Makes the pushes of "held" wait at the leader until the returned event is set."""
    resume = threading.Event()

    def wait(data):
        if bulk("held") in data:
            resume.wait(WITHIN)
        return data

    leader.intercept = wait
    return resume


@contextlib.asynccontextmanager
async def burst(client, leader, key, size):
    """Keeps so many pushes waiting at the leader during the block."""
    resume, queue, loop = hold_back(leader), client.queue(key), asyncio.get_running_loop()

    async def push_one():
        await done(await loop.run_in_executor(threads, queue.push, "held"))

    with concurrent.futures.ThreadPoolExecutor(size) as threads:
        pushes = asyncio.gather(*(push_one() for _ in range(size)))
        try:
            await until(lambda: leader.count("held") == size)
            yield
        finally:
            resume.set()
            await pushes


@in_asyncio
async def test_a_leader_gets_at_most_32_connections(connect, node, leader, db, key):
    async with connect(node.address) as client:
        await learn(client, leader, key)
        async with burst(client, leader, key, 32):
            await done(client.queue(key).push("beyond"))
            assert (node.count("beyond"), len(leader.open)) == (1, 32)
        await done(client.queue(key).push("afterwards"))
        assert (leader.count("afterwards"), db.llen(key)) == (1, 34)
    await until(lambda: not leader.open)


@in_asyncio
async def test_idle_connections_close(connect, node, leader, key, monkeypatch):
    monkeypatch.setattr(_leader, "ATTEMPT_TIMEOUT", 3)  # also when a connection is first looked at
    monkeypatch.setattr(_leader, "_MAX_IDLE_TIME", 0.5)
    async with connect(node.address) as client:
        await learn(client, leader, key)
        async with burst(client, leader, key, 4):
            pass
        await push_until(client, key, lambda: len(leader.open) == 1)
        await until(lambda: not leader.open)
        await learn(client, leader, key)


@pytest.mark.parametrize("reply", [b"*3\r\n:0\r\n$0\r\n\r\n*1\r\n$-1\r\n", b"-ERR syntax error\r\n"])
@in_asyncio
async def test_a_withdrawn_leaders_connections_close(connect, node, leader, key, reply, monkeypatch):
    monkeypatch.setattr(_routes, "_REFRESH_AFTER", 0.01)
    monkeypatch.setattr(_leader, "_DROPPED_PAUSE", 0.01)
    monkeypatch.setattr(_routes, "_MAX_AGE", 2 * WITHIN)
    async with connect(node.address) as client:
        await learn(client, leader, key)
        named = node.routes
        async with burst(client, leader, key, 1):
            await learn(client, leader, key)
            node.routes = reply
            await push_until(client, key, lambda: len(leader.open) == 1)
        assert not node.count("held")
        await until(lambda: not leader.open)
        node.routes = named
        await learn(client, leader, key)


@in_asyncio
async def test_each_request_goes_to_the_leader_of_its_group(connect, nodes, key, attempts):
    async def reaches_leader(name):
        attempts.clear()
        await done(client.queue(name).push("a"))
        leader = leader_of(name, follower)
        return attempts == ([(leader, True)] if leader else [])

    names = [f"{key[1:-1]}é{i}" for i in range(12)]
    follower = next(node for node in nodes if leader_of(names[0], node))
    run_at(follower, "CONFIG SET", "notify-keyspace-events", "KEA")
    try:
        async with connect(follower) as client, asyncio.timeout(WITHIN):
            while not all([await reaches_leader(name) for name in names]):
                await asyncio.sleep(0.02)
            with pytest.raises(redis.DataError):
                await done(client.queue(object()).push("a"))
    finally:
        run_at(follower, "CONFIG SET", "notify-keyspace-events", "")


def test_the_slots_are_those_of_the_server(db):
    for key in b"", b"a", b"{a}b", b"a{}{b}", b"a{b", b"}{{a}}", b"\xff{\xfe}":
        assert _routes.slot_of(key) == db.execute_command("CLUSTER", "KEYSLOT", key)


@in_asyncio
async def test_the_switch(api, node, key):
    pool = api.ConnectionPool.from_url(f"redis://{node.address}?routing=false")
    copied = api.Client(**pickle.loads(pickle.dumps(pool.connection_kwargs)))
    for client in await done(api.connect(node.address, routing=False)), api.Client(connection_pool=pool), copied:
        await push_for(client, key, 0.03)
        await done(client.close())
    await done(pool.disconnect())
    assert not node.count("ROUTES")
    assert Config.parse(node.address, 1, {}).routing


@pytest.mark.parametrize("reply", ["NOPERM no", "OOM"])
@in_asyncio
async def test_a_refusal_of_routes(connect, proxy, key, reply, monkeypatch):
    monkeypatch.setattr(_routes, "_REFRESH_AFTER", 0)
    asks_again = not reply.startswith("NOPERM")
    proxy.routes = f"-{reply}\r\n".encode()
    async with connect(proxy.address) as client:
        await push_until(client, key, lambda: proxy.count("UNORDERED") > asks_again)
        await push_for(client, key, 0.05)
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
            await push_until(client, key, lambda: node.count("ROUTES") > 3 and (fault == "closed" or leader.requests))
            await push_for(client, key, 0.05)
            assert not leader.count("ONCE")
            assert leader.connections == (fault != "closed")
            leader.silent = False
            node.routes = routes_to(leader.address, process)  # a new process is tried at once
            await learn(client, leader, key)


@pytest.mark.parametrize("why", ["old", "another node's"])
@in_asyncio
async def test_outdated_routes_are_not_used(nodes, node, leader, key, why, monkeypatch):
    async with coordd.asyncio.connect(node.address) as client:
        await learn(client, leader, key)
        if why == "old":
            monkeypatch.setattr(_routes, "_MAX_AGE", 0)
        else:
            client._sender.nodes.current = Config.parse(nodes[0], 1, {}).seeds[0]
        await client.queue(key).push("a")
    assert not leader.count("QUEUEPUSH")
