"""The client as a redis.Redis."""

import concurrent.futures
import gc
import os
import signal
import socket
import threading

import pytest
import redis
from support import WITHIN, eventually, info, is_blocked

import coordd


def exercise(db, key):
    """Returns the results of commands whose replies redis-py parses in different ways."""
    a, h, s, z = (key + name for name in "ahsz")
    db.delete(a, h, s, z)
    script = db.register_script(f"return redis.call('INCR', KEYS[1]) -- {key}")
    results = [db.set(a, 1), db.hset(h, mapping={"f": "é"}), db.sadd(s, 1), db.zadd(z, {"m": 1.5}), db.ping()]
    results += [db.hgetall(h), db.smembers(s), db.zrange(z, 0, -1, withscores=True), db.dump(a), db.mget([])]
    results += [db.config_get("maxmemory"), db.blpop(key + "none", 0.01), db.sscan(s), db.publish(key, 1)]
    for transaction in False, True:
        pipe = db.pipeline(transaction)
        script([a], client=pipe)
        pipe.hgetall(h).lpush(a, 1).mget([]).smembers(s).zscore(z, "m")
        results += [repr(result) for result in pipe.execute(raise_on_error=False)]
        with pytest.raises(redis.ResponseError, match=r"Command # 2 .*WRONGTYPE"):
            pipe.get(a).lpush(a, 1).execute()
        results.append(pipe.execute())
    return results


def test_replies_are_those_of_redis_py(nodes, options, key):
    host, port = nodes[0].split(":")
    with coordd.connect(",".join(nodes), **options) as db, redis.Redis(host, port, **options) as plain:
        assert isinstance(db, redis.Redis)
        assert exercise(db, key) == exercise(plain, key)


def test_an_invalid_command_aborts_its_transaction(db, key):
    with pytest.raises(redis.ResponseError, match="wrong number of arguments"):
        db.pipeline().incr(key).execute_command("GET").execute()
    assert db.incr(key) == 1


def test_commands_over_several_groups_keep_their_order(db, key):
    keys = [f"{key[1:-1]}{i}" for i in range(20)]
    pipe = db.pipeline(transaction=False).incr(keys[0]).delete(*keys).incr(keys[0])
    assert pipe.mget(keys[:2]).execute() == [1, 1, 1, ["1", None]]


def test_a_write_whose_reply_is_lost_runs_once(proxy, proxied, key):
    proxy.lose_reply("INCRBY")
    assert proxied.incr(key) == 1
    proxy.lose_reply("INCRBY")
    assert proxied.pipeline(transaction=False).incr(key).incr(key).execute() == [2, 3]
    proxy.lose_reply("EXEC")
    assert proxied.pipeline().incr(key).incr(key).execute() == [4, 5]
    proxied.rpush(key + "list", "a", "b")
    proxy.lose_reply("BLPOP")
    assert list(proxied.blpop(key + "list")) == [key + "list", "a"]


def test_a_delayed_copy_of_a_write_does_not_run(proxy, proxied, key):
    proxy.delay("INCRBY")
    assert [proxied.incr(key), proxied.incr(key)] == [1, 2]
    assert proxy.deliver_delayed().startswith(b"-STALE")


def test_a_transaction_under_watch_is_not_repeated(proxy, proxied, key):
    def increment(pipe):
        value = int(pipe.get(key) or 0)
        pipe.multi()
        pipe.set(key, value + 1)

    proxied.transaction(increment, key)
    proxy.lose_reply("EXEC")
    with pytest.raises(coordd.UnknownOutcomeError):
        proxied.transaction(increment, key)
    assert proxied.get(key) == "2"
    with proxied.pipeline() as pipe:
        pipe.watch(key)
        proxied.incr(key)
        with pytest.raises(redis.WatchError):
            increment(pipe), pipe.execute()


def test_an_old_server_is_refused_until_it_is_upgraded(proxy, key):
    proxy.intercept = lambda data: data.replace(b"QUEUEFIND", b"UNKNOWN-1")
    with pytest.raises(coordd.ServerTooOldError, match="upgrade it"):
        coordd.connect(proxy.address)
    with coordd.Client.from_url(f"redis://{proxy.address}") as lazy:
        calls = [
            lambda: lazy.incr(key),
            lambda: lazy.pipeline().incr(key).execute(),
            lambda: lazy.fenced_lock(key),
            lambda: lazy.election(key).campaign(),
            lambda: lazy.pool(key).register("a"),
            lambda: lazy.pool(key).view(),
            lambda: lazy.queue(key).work(print),
            lambda: lazy.pubsub().subscribe(key),
        ]
        for call in calls:
            with pytest.raises(coordd.ServerTooOldError):
                call()
        proxy.intercept = lambda data: data
        assert lazy.incr(key) == 1
        eventually(lambda: not lazy._background.thread.sender.nodes.connections.busy)  # a probe may be asking too
        asked = proxy.count("QUEUEFIND")
        with lazy.fenced_lock(key + "lock"):
            assert proxy.count("QUEUEFIND") == asked


def test_a_worker_is_refused_below_feature_version_9(proxy, proxied, key):
    proxy.intercept = lambda data: data.replace(b"CRASHES", b"UNKNOWN")
    with pytest.raises(coordd.ServerTooOldError, match="feature version 9"):
        proxied.queue(key).work(print)


@pytest.mark.parametrize("error", ["CLUSTERDOWN", "UNKNOWN", "TRYAGAIN", "LOADING", "BUSY"])
def test_temporary_errors_are_retried(proxy, proxied, key, error):
    proxy.answer("INCRBY", f"-{error} not now")
    assert proxied.incr(key) == 1


def test_moved_is_followed(nodes, proxy, proxied, key):
    proxy.answer("INCRBY", f"-MOVED 1 {nodes[1]}")
    proxy.answer("INCRBY", ":99")
    assert [proxied.incr(key), proxied.incr(key)] == [1, 99]


def test_a_retry_does_not_reorder_a_pipeline(proxy, proxied, key):
    proxy.answer("SET", "-CLUSTERDOWN no leader", "+OK")
    with pytest.raises(coordd.UnknownOutcomeError, match="only part of the pipeline ran"):
        proxied.pipeline(transaction=False).set(key, 1).set(key, 2).execute()
    assert proxied.get(key) is None


def test_a_refusal_after_a_lost_reply_is_an_unknown_outcome(proxy, proxied, key):
    proxy.lose_reply("INCRBY")
    proxy.answer("INCRBY", "-NOPERM no longer")
    with pytest.raises(coordd.UnknownOutcomeError):
        proxied.incr(key)


def test_timeout_ends_a_call_unless_it_blocks(proxy, db, key):
    with concurrent.futures.ThreadPoolExecutor() as threads, coordd.connect(proxy.address, timeout=2) as client:
        popping = threads.submit(client.blpop, key + "list")
        eventually(lambda: proxy.count("BLPOP"))
        client.ping()
        proxy.silent = True
        with pytest.raises(coordd.UnknownOutcomeError):
            client.incr(key)
        with pytest.raises(coordd.UnavailableError):
            client.get(key)
        db.rpush(key + "list", "a")
        proxy.recover()
        assert popping.result(WITHIN)[1] == b"a"


def test_pubsub(db, key):
    with db.pubsub() as subscriber:
        subscriber.subscribe(key)
        assert subscriber.get_message(timeout=WITHIN)["type"] == "subscribe"
        db.publish(key, "hello")
        assert subscriber.get_message(timeout=WITHIN)["data"] == "hello"


def test_watch_leaves_a_frozen_node(nodes, proxy, key):
    with coordd.connect([proxy.address, nodes[1]]) as db:
        with db.pipeline() as pipe:
            pipe.watch(key)
            proxy.silent = True
            with pytest.raises(redis.WatchError):
                pipe.get(key)
        assert db.transaction(lambda pipe: (pipe.multi(), pipe.incr(key)), key) == [1]


def test_threads_share_a_client(db, key):
    with concurrent.futures.ThreadPoolExecutor(8) as threads:
        assert sorted(threads.map(lambda _: db.incr(key), range(200))) == list(range(1, 201))


def test_a_forked_child_has_its_own_sessions_and_leaves_locks_alone(db, key):
    queue = db.queue(key + "jobs")
    with db.fenced_lock(key + "lock") as lock:
        db.incr(key)
        if (child := os.fork()) == 0:
            try:
                queue.push("from the child")
                ok = lock.lost and db.incr(key) == 2
                lock.__exit__(None, None, None)
                db.close()
                gc.collect()
                os._exit(0 if ok else 1)
            finally:
                os._exit(2)
        assert os.waitpid(child, 0)[1] == 0
        assert [db.incr(key), db.llen(key + "jobs")] == [3, 1]
        assert info(db, "LOCKINFO", key + "lock")["token"] == lock.token


def test_close_ends_waiting_calls(nodes, db, key):
    client = coordd.connect(nodes)
    lock = client.fenced_lock(key)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        waiting = threads.submit(client.fenced_lock, key)
        eventually(lambda: info(db, "LOCKINFO", key)["waiting"])
        client.close()
        assert isinstance(waiting.exception(WITHIN), coordd.ClosedError)
    assert lock.lost
    with pytest.raises(coordd.ClosedError):
        client.ping()


def test_a_forgotten_client_stops_its_thread(nodes, key):
    before = set(threading.enumerate())
    lock = coordd.connect(nodes).fenced_lock(key)
    (thread,) = (thread for thread in set(threading.enumerate()) - before if thread.name == "coordd")
    gc.collect()
    lock.release()
    del lock
    eventually(lambda: (gc.collect(), not thread.is_alive())[1])


@pytest.mark.parametrize(
    ("addresses", "arguments", "kind", "message"),
    [
        ("localhost", {}, ValueError, "must be host:port, not 'localhost'"),
        ([], {}, ValueError, "at least one node"),
        (None, {"timeout": 0}, ValueError, "timeout must be a positive number"),
        (None, {"socket_timeout": 1}, TypeError, "unsupported option 'socket_timeout'"),
        (None, {"ssl_ca_certs": "ca.pem"}, ValueError, "need ssl=True"),
        (None, {"db": 999}, redis.ResponseError, "out of range"),
    ],
)
def test_bad_arguments(nodes, addresses, arguments, kind, message):
    with pytest.raises(kind, match=message):
        coordd.connect(nodes if addresses is None else addresses, **arguments)


def test_connect_skips_a_dead_node_and_names_it(nodes):
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        dead = f"127.0.0.1:{unused.getsockname()[1]}"
        with coordd.connect([dead, nodes[0]]) as db:
            assert db.ping()
        with pytest.raises(coordd.UnavailableError, match=dead):
            coordd.connect(dead)


def test_commands_do_not_need_the_background_thread(db, key):
    with db.fenced_lock(key + "lock", ttl=600) as lock:
        db._background.thread.soon((resume := threading.Event()).wait)
        try:
            assert [db.incr(key), lock.fence("INCR", key), *db.pipeline().incr(key).execute()] == [1, 2, 3]
        finally:
            resume.set()


@pytest.mark.parametrize("kind", [TimeoutError, KeyError, KeyboardInterrupt])
def test_a_signal_handlers_exception_reaches_the_caller(nodes, key, kind):
    def expire(*_):
        raise kind

    def interrupt():
        eventually(lambda: is_blocked(key))
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

    signal.signal(signal.SIGUSR1, expire)
    with coordd.connect(nodes, client_name=key) as client:
        threading.Thread(target=interrupt).start()
        with pytest.raises(kind):
            client.blpop(key + "list")
        assert client.incr(key) == 1


def test_an_idle_client_finds_nodes_that_were_unknown_at_first(proxy, proxied):
    proxy.hides_nodes = False
    eventually(lambda: len(proxied._background.thread.sender.nodes.known().seeds) > 1)
