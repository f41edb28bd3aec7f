"""Calls of a pool, and health checks."""

import asyncio
import contextlib
import functools
import socket
import sys
import threading
import time
import urllib.error
import urllib.request

import pytest
from support import done, in_asyncio, info, until

import coordd
from coordd._faults import fault_of
from coordd._protocol import fields

REPLIES = {"good": b"HTTP/1.0 200 OK\r\n\r\n", "error": b"HTTP/1.0 500 No\r\n\r\n", "closes": b""}
REPLIES["truncates"] = b"HTTP/1.0 200 OK\r\nContent-Length: 9\r\n\r\nhalf"
REPLIES["redirects"] = b"HTTP/1.0 303 See Other\r\nLocation: http://127.0.0.2:PORT/\r\n\r\n"  # nothing listens there


@pytest.fixture
def backends(db, key):
    """Fills the pool with backends of some kinds, to be picked in that order. Returns the kinds that got requests."""
    received = []

    def serve(listener, kind):
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as conn:
                    conn.recv(4096)
                    received.append(kind)
                    conn.sendall(REPLIES[kind].replace(b"PORT", b"%d" % listener.getsockname()[1]))

    def start(kinds):
        for position, kind in enumerate(kinds.split()):
            listener = stack.enter_context(socket.socket())
            listener.bind(("127.0.0.1", 0))
            if kind != "dead":
                listener.listen()
                threading.Thread(target=serve, args=[listener, kind], daemon=True).start()
            db.zadd(key, {f"127.0.0.1:{listener.getsockname()[1]}": 100 ** (4 - position)})
        return received

    with contextlib.ExitStack() as stack:
        yield start


def get(member):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{member}/") as response:
        response.read()
        return response.status


def members(db, key):
    return [fields(about) for about in info(db, "PICKINFO", key, "FULL").values()]


@pytest.mark.parametrize(
    ("kinds", "options", "outcome", "received", "down"),
    [
        ("dead dead good", {}, 200, "good", 2),
        ("dead dead good", {"attempts": 2}, urllib.error.URLError, "", 2),
        ("dead dead", {}, urllib.error.URLError, "", 1),
        ("closes good", {}, ConnectionError, "closes", 1),
        ("closes good", {"idempotent": True}, 200, "closes good", 1),
        ("closes closes closes good", {"idempotent": True}, ConnectionError, "closes closes closes", 2),
        ("truncates good", {"idempotent": True}, 200, "truncates good", 1),
        ("redirects good", {}, urllib.error.URLError, "redirects", 0),
        ("error good", {"idempotent": True}, urllib.error.HTTPError, "error", 0),
        ("", {}, coordd.NoMemberError, "", 0),
    ],
)
@in_asyncio
async def test_a_call(api, connect, nodes, db, key, backends, kinds, options, outcome, received, down):
    requests = backends(kinds)
    function = get if api is coordd else lambda member: asyncio.to_thread(get, member)
    async with connect(nodes) as client:
        with contextlib.nullcontext() if outcome == 200 else pytest.raises(outcome):
            assert await done(client.pool(key).call(function, down_for=600, **options)) == outcome
        await until(lambda: sum(member["state"] == "down" for member in members(db, key)) == down)
    assert requests == received.split()


def test_a_call_does_without_the_cluster(proxy, proxied, key, backends):
    received, pool = backends("dead good"), proxied.pool(key)
    pool.pick(fallback=True)
    while not proxied._background.thread.sender.fallbacks.of(key)._members:
        time.sleep(0.01)
    proxy.silent = True
    assert [pool.call(get) for _ in range(3)] == [200] * 3
    assert received == ["good"] * 3
    proxy.recover()


def test_only_the_error_of_the_request_counts(db, key, backends):
    def chained(outer, inner):
        outer.__context__ = inner
        return outer

    refused = ConnectionRefusedError()
    assert not fault_of("a", chained(RuntimeError(), refused)).received
    assert fault_of("a", chained(ConnectionResetError(), refused)).received
    assert fault_of("a", ExceptionGroup("", [refused, TimeoutError()])).received
    for error in ValueError(), FileNotFoundError(), chained(coordd.UnavailableError(), refused):
        assert fault_of("a", error) is None
        assert fault_of("a", ExceptionGroup("", [refused, error])) is None

    received = backends("error good")
    try:
        raise refused
    except OSError:
        with pytest.raises(urllib.error.HTTPError):
            db.pool(key).call(get)
    assert received == ["error"]


@in_asyncio
async def test_a_timeout_while_connecting_has_sent_nothing():
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        with pytest.raises(TimeoutError) as blocking:
            socket.create_connection(full.getsockname(), timeout=0.05)
        with pytest.raises(TimeoutError) as cancelled:
            async with asyncio.timeout(0.05):
                await asyncio.open_connection(*full.getsockname())
    assert not fault_of("a", blocking.value).received
    assert not fault_of("a", cancelled.value).received


@pytest.mark.parametrize("leased", [False, True])
@in_asyncio
async def test_a_member_follows_its_health_check(api, connect, nodes, db, key, leased):
    health = "raises"

    def check():
        if health == "raises":
            raise RuntimeError("no database")
        while health == "hangs" and api is coordd:
            time.sleep(0.01)
        return asyncio.sleep(600) if health == "hangs" else health == "good"

    async def becomes(new_health, state, reason=""):
        nonlocal health
        health = new_health
        await until(lambda: any(m["state"] == state and reason in m["reason"] for m in members(db, key)))

    async with connect(nodes) as client:
        lease = await done(client.lease()) if leased else None
        member = await done(client.pool(key).register("a", weight=1, lease=lease, check=check, check_interval=0.1))
        assert [m["state"] for m in members(db, key)] == ["failed"]
        assert isinstance(member.error, coordd.LostError)
        await becomes("good", "up")
        await until(lambda: member.error is None)
        db.zadd(key, {"a": 5}, xx=True)
        await becomes("false", "failed", "it returned False")
        await becomes("raises", "failed", "RuntimeError: no database")
        await becomes("hangs", "failed", "no response within 0.1 s")
        await becomes("good", "up")
        assert db.zscore(key, "a") == 5
        await becomes("false", "failed")
        await done(member.leave())
        health = "good"
        await asyncio.sleep(0.3)
        assert members(db, key) == []
        await done(member.rejoin())
        await becomes("good", "up")
        await becomes("false", "failed")


@pytest.mark.parametrize("steps", ["rejoin leave", "leave rejoin", "leave rejoin leave", "rejoin leave rejoin"])
@in_asyncio
async def test_concurrent_leaves_and_rejoins_take_effect_in_order(nodes, db, key, steps):
    async with coordd.asyncio.connect(nodes) as client:
        member = await client.pool(key).register("a", check=lambda: True, check_interval=0.05)
        if steps.startswith("rejoin"):
            await member.leave()
        await asyncio.gather(*(getattr(member, step)() for step in steps.split()))
        assert db.exists(key) == steps.endswith("rejoin")
        await member.leave()
        await asyncio.sleep(0.2)
        assert not db.exists(key)


@in_asyncio
async def test_a_member_that_recovers_spares_its_successor(connect, nodes, db, key):
    healthy = True
    async with connect(nodes) as client:
        old = await done(client.pool(key).register("a", weight=1, check=lambda: healthy, check_interval=0.1))
        healthy = False
        await until(lambda: not db.exists(key))
        with db.pool(key).register("a", weight=5):
            healthy = True
            await until(lambda: old.error is None)
            await done(old.leave())
            assert db.zscore(key, "a") == 5


@in_asyncio
async def test_a_check_that_ends_oddly_fails_and_runs_again(api, connect, nodes, db, key):
    async def cancelled():
        raise asyncio.CancelledError

    for oddity in [sys.exit, cancelled] if api is coordd else [cancelled]:
        checks = iter([oddity])
        async with connect(nodes) as client:
            check = functools.partial(lambda checks: next(checks, lambda: True)(), checks)
            member = await done(client.pool(key).register("a", check=check, check_interval=0.3, check_passes=2))
            assert "health check failed" in str(member.error)
            await until(lambda: db.exists(key))
            await done(member.leave())


def test_a_member_without_a_weight_returns_to_a_plain_set(db, key):
    with db.pool(key).register("a") as member:
        member.leave()
        member.rejoin()
        assert db.type(key) == "set"
