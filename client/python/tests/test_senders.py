"""Every public way in which redis-py sends a command, through a connection that breaks."""

import contextlib
import functools
import inspect
from typing import Any, NamedTuple

import pytest
import redis
import redis.asyncio
import redis.asyncio.retry
import redis.retry
from redis.backoff import NoBackoff
from redis.commands import AsyncCoreCommands, AsyncSentinelCommands, CoreCommands, SentinelCommands
from support import WITHIN, done, in_asyncio

import coordd

INCR = "return redis.call('INCRBY', KEYS[1], 1)"
ONCE = None  # the outcome of a call that succeeds


class Call(NamedTuple):
    """A way to add 1 to a key."""

    send: Any
    error: type | None = ONCE
    without_once: type | None = redis.ConnectionError  # the error on a connection of the caller's own
    breaks_at: str = "INCRBY"
    needs: str = "execute_command"  # a method that not every version or interface has


def plain_of(api):
    return redis if api is coordd else redis.asyncio


def is_async(client):
    return isinstance(client, redis.asyncio.Redis)


async def script_in_pipeline(client, key):
    pipe = client.pipeline()
    await done(client.register_script(INCR)([key], client=pipe))
    await done(pipe.execute())


async def script_object(client, key):
    await done(client.script_load(INCR))
    await done(client.register_script(INCR)([key]))


async def function(client, key):
    body = "function(keys) return redis.call('INCRBY', keys[1], 1) end"
    await done(client.function_load(f"#!lua name=senders\nredis.register_function('add', {body})", replace=True))
    await done(client.fcall("add", 1, key))


async def explicit_multi(client, key):
    pipe = client.pipeline(transaction=False)
    pipe.multi()
    await done(pipe.incr(key).execute())


async def after_discard(client, key):
    pipe = client.pipeline()
    await done(pipe.discard())
    await done(pipe.incr(key).execute())


async def watch(client, key):
    """Starts again after WatchError, as redis-py's manual does."""
    pipe = client.pipeline()
    while True:
        with contextlib.suppress(redis.WatchError):
            await done(pipe.watch(key))
            pipe.multi()
            return await done(pipe.incr(key).execute())


async def with_lock(client, key):
    lock = client.lock(key + "lock", blocking_timeout=0)
    assert await done(lock.acquire())
    await done(client.incr(key))
    await done(lock.release())


async def scan(client, key):
    found = client.sscan_iter(key + "set")
    assert not ([member async for member in found] if is_async(client) else list(found))
    await done(client.incr(key))


async def external_module(client, key):
    client.load_external_module("add", functools.partial(client.execute_command, "INCRBY"))
    await done(client.add(key, 1))


async def with_retry(client, key):
    retry = (redis.asyncio.retry if is_async(client) else redis.retry).Retry(NoBackoff(), 3, (redis.RedisError,))
    await done(client.ping())  # set_retry changes the connections that exist
    client.set_retry(retry)
    await done(client.incr(key))


@contextlib.asynccontextmanager
async def taken(client):
    pool = client.connection_pool
    conn = await done(pool.get_connection(*(["_"] if redis.VERSION < (5, 3) else [])))
    try:
        yield conn
    finally:
        await done(pool.release(conn))


def by_hand(send, replies=1):
    async def call(client, key):
        async with taken(client) as conn:
            await done(send(conn, ("INCRBY", key, 1)))
            for _ in range(replies):
                await done(conn.read_response())

    return call


async def after_raw_bytes(client, key):
    async with taken(client) as conn:
        await done(conn.send_packed_command([b"PING\r\n"]))
        await done(conn.read_response())
    await by_hand(lambda conn, incr: conn.send_command(*incr))(client, key)


async def on_pubsub(client, key):
    subscriber = client.pubsub()
    await done(subscriber.execute_command("INCRBY", key, 1))
    await done(subscriber.parse_response(block=False, timeout=WITHIN))


async def on_monitor(client, key):
    monitor = client.monitor()
    if is_async(client):
        await monitor.connect()
    await done(monitor.connection.send_command("MONITOR"))
    await done(monitor.connection.read_response())
    await done(monitor.connection.send_command("INCRBY", key, 1))
    while await done(monitor.connection.read_response()) != 1:
        pass


def in_namespace(name):
    return lambda client, key: getattr(client, name)().execute_command("INCRBY", key, 1)


def in_pipeline_of(name):
    return lambda client, key: getattr(client, name)().pipeline().execute_command("INCRBY", key, 1).execute()


UNDER_WATCH = coordd.UnknownOutcomeError, coordd.UnknownOutcomeError
NAMESPACES = "bf", "cf", "cms", "ft", "graph", "json", "tdigest", "topk", "ts", "vset"
CALLS = {
    "command": Call(lambda client, key: client.incr(key)),
    "execute_command": Call(lambda client, key: client.execute_command("INCRBY", key, 1)),
    "pipeline": Call(lambda client, key: client.pipeline(transaction=False).get(key).incr(key).execute()),
    "pipeline as a transaction": Call(lambda client, key: client.pipeline().get(key).incr(key).execute()),
    "pipeline with multi": Call(explicit_multi),
    "pipeline after discard": Call(after_discard, coordd.UnknownOutcomeError),
    "pipeline under watch": Call(watch, *UNDER_WATCH),
    "transaction": Call(lambda client, key: client.transaction(lambda pipe: (pipe.incr(key), None))),
    "transaction under watch": Call(
        lambda client, key: client.transaction(lambda pipe: (pipe.multi(), pipe.incr(key)), key), *UNDER_WATCH
    ),
    "transaction writing at once": Call(
        lambda client, key: client.transaction(lambda pipe: pipe.incr(key), key + "other"), *UNDER_WATCH
    ),
    "eval": Call(lambda client, key: client.eval(INCR, 1, key), breaks_at="EVAL"),
    "register_script": Call(script_object, breaks_at="EVALSHA"),
    "register_script in a pipeline": Call(script_in_pipeline, breaks_at="EVALSHA"),
    "fcall": Call(function, breaks_at="FCALL"),
    "lock": Call(with_lock, breaks_at="SET"),
    "scan_iter": Call(scan, breaks_at="SSCAN"),
    "load_external_module": Call(external_module),
    "set_retry": Call(with_retry, needs="set_retry"),
    "send_command": Call(by_hand(lambda conn, incr: conn.send_command(*incr))),
    "pack_commands": Call(by_hand(lambda conn, incr: conn.send_packed_command(conn.pack_commands([incr])))),
    "pack_commands with MULTI": Call(
        by_hand(lambda conn, incr: conn.send_packed_command(conn.pack_commands([("MULTI",), incr, ("EXEC",)])), 3)
    ),
    "raw bytes": Call(
        by_hand(lambda conn, incr: conn.send_packed_command(conn.pack_command(*incr))), redis.ConnectionError
    ),
    "send_command after raw bytes": Call(after_raw_bytes),
    "pubsub": Call(on_pubsub, redis.ConnectionError),
    "monitor": Call(on_monitor, redis.ConnectionError),
    **{name: Call(in_namespace(name), needs=name) for name in NAMESPACES},
    **{f"{name} pipeline": Call(in_pipeline_of(name), needs=name) for name in ("ft", "json", "ts")},
}


def foreign_pool(api, pool, kind="ConnectionPool", **options):
    """Returns a pool of redis-py with the package's connections, as libraries make them."""
    return getattr(plain_of(api), kind)(connection_class=pool.connection_class, **pool.connection_kwargs | options)


def caching_client(api, db):
    pool = foreign_pool(api, db.connection_pool, protocol=3, cache_config=redis.cache.CacheConfig())
    return redis.Redis(connection_pool=pool)


# Each takes an interface and a connected client.
CLIENTS = {
    "connect": lambda api, db: db,
    "Redis on the pool": lambda api, db: plain_of(api).Redis(connection_pool=db.connection_pool),
    "client": lambda api, db: db.client(),
}
MORE_CLIENTS = {
    "from_url": lambda api, db: api.Client.from_url(f"redis://{db._config.seeds[0]}?retry_on_timeout=true"),
    "from_pool": lambda api, db: api.Client.from_pool(db.connection_pool),
    "Redis.from_pool": lambda api, db: plain_of(api).Redis.from_pool(db.connection_pool),
    "single_connection_client": lambda api, db: plain_of(api).Redis(
        connection_pool=db.connection_pool, single_connection_client=True
    ),
    "retry options": lambda api, db: api.Client(
        **db.connection_pool.connection_kwargs, retry_on_error=[redis.RedisError], health_check_interval=1
    ),
    "foreign pool": lambda api, db: plain_of(api).Redis(
        connection_pool=foreign_pool(api, db.connection_pool, retry_on_error=[redis.RedisError])
    ),
    "BlockingConnectionPool": lambda api, db: plain_of(api).Redis(
        connection_pool=foreign_pool(api, db.connection_pool, "BlockingConnectionPool")
    ),
    "caching": caching_client,
}
WITHOUT_ONCE = "caching", "client"
TABLE = [
    *((client, call) for client in CLIENTS for call in CALLS),
    *((client, call) for client in MORE_CLIENTS for call in ("command", "transaction under watch", "set_retry")),
]


def is_possible(api, kind, name):
    if api is coordd.asyncio and name in ("json pipeline", "ts pipeline"):  # redis-py makes them synchronous
        return False
    if (kind, name) == ("BlockingConnectionPool", "set_retry"):  # redis-py raises AttributeError
        return False
    if kind == "caching" and not hasattr(api.Client, "get_cache"):
        return False
    if "from_pool" in kind and not hasattr(api.Client, "from_pool"):
        return False
    return hasattr(api.Client, CALLS[name].needs)


@pytest.mark.parametrize("delivered", [False, True], ids=["request lost", "reply lost"])
@pytest.mark.parametrize(("kind", "name"), TABLE)
@in_asyncio
async def test_a_write_is_applied_once_or_fails(api, connect, proxy, db, key, kind, name, delivered):
    call = CALLS[name]
    if not is_possible(api, kind, name):
        pytest.skip("redis-py lacks it")
    if (kind, name) == ("caching", "set_retry"):
        pytest.skip("redis-py's cache wraps the connection, and repeats commands outside it")
    error = call.without_once if kind in WITHOUT_ONCE else call.error
    async with connect(proxy.address) as connected:
        client = (CLIENTS | MORE_CLIENTS)[kind](api, connected)
        (proxy.lose_reply if delivered else proxy.delay)(call.breaks_at)
        with pytest.raises(error) if error else contextlib.nullcontext():
            await done(call.send(client, key))
        await done(getattr(client, "aclose", client.close)())
        await done(client.connection_pool.disconnect())
    assert int(db.get(key) or 0) in ((0, delivered) if error else (1,))


def sentinel_pool(api, db):
    sentinel = plain_of(api).Sentinel([db._config.seeds[0]])
    return api.Client(connection_pool=plain_of(api).SentinelConnectionPool("coordd", sentinel))


# What the error names, and a call.
REFUSED = [
    ("single_connection_client", lambda api, db: api.Client(single_connection_client=True)),
    ("cache_config", lambda api, db: api.Client(cache_config=object())),
    ("cache", lambda api, db: api.ConnectionPool(cache=object())),
    ("redis_connect_func", lambda api, db: api.Client(redis_connect_func=print)),
    ("connection_class", lambda api, db: api.ConnectionPool(connection_class=redis.Connection)),
    ("Sentinel", sentinel_pool),
    ("MULTI", lambda api, db: by_hand(lambda conn, _: conn.send_command("MULTI"))(db, "")),
    ("WATCH", lambda api, db: db.execute_command("WATCH", "key")),
    ("CLIENT REPLY", lambda api, db: db.client_reply("OFF")),
    ("CLIENT REPLY", lambda api, db: db.pipeline(False).execute_command("client", "reply", "skip").ping().execute()),
]


@pytest.mark.parametrize(("name", "call"), REFUSED, ids=[name for name, _ in REFUSED])
@in_asyncio
async def test_the_rest_is_refused_by_name(api, connect, proxy, name, call):
    async with connect(proxy.address, timeout=2) as client:
        with pytest.raises((TypeError, ValueError, redis.DataError), match=name):
            await done(call(api, client))


SEND_NO_WRITE = {
    "aclose", "close", "get_cache", "get_connection_kwargs", "get_encoder", "get_retry", "initialize", "parse_response",
    "set_response_callback",
}  # fmt: skip


def test_the_table_has_every_method_of_redis_py(api):
    commands = AsyncCoreCommands, AsyncSentinelCommands, CoreCommands, SentinelCommands
    methods = {name for name, _ in inspect.getmembers(plain_of(api).Redis, inspect.isroutine) if name[0] != "_"}
    others = methods - {name for group in commands for name in dir(group)}
    assert not others - {*CALLS, *CLIENTS, *MORE_CLIENTS} - SEND_NO_WRITE
