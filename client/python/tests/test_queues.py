"""Queue workers."""

import concurrent.futures
import signal
import sys
import threading
from datetime import UTC, datetime, timedelta

import pytest
import redis
from support import WITHIN, eventually, info

import coordd
from coordd._protocol import fields


def backlog(db, key):
    counts = info(db, "QUEUEINFO", key)
    return counts["ready"] + counts["reserved"] + counts["delayed"]


def test_items_are_handled_concurrently_and_kept_beyond_their_ttl(db, key):
    queue, seen = db.queue(key, ttl=3), []
    together = threading.Barrier(2, action=queue.stop)

    def handle(item):
        together.wait(WITHIN)
        seen.append((item.value, item.tries, item.wait_lost(3.5)))

    queue.push("a", "b")
    queue.work(handle, concurrency=2)
    assert sorted(seen) == [("a", 1, False), ("b", 1, False)]
    assert backlog(db, key) == 0


def test_calendar_options_reach_the_server(db, key):
    queue = db.queue(key)
    queue.schedule("digest", cron="30 7 * * *", tz="Europe/Berlin", skip_if_pending=True)
    listed = str(db.execute_command("SCHEDULESCAN", key, 0))
    assert all(text in listed for text in ("30 7 * * *", "Europe/Berlin", "skip-if-pending"))
    with pytest.raises(ValueError, match="cron excludes"):
        queue.schedule("bad", cron="@daily", delay=1)


def test_scheduled_items_arrive_unless_they_are_cancelled(db, key):
    queue, in_an_hour = db.queue(key), datetime.now(UTC).replace(microsecond=0) + timedelta(hours=1)
    cancelled = queue.schedule("never", at=in_an_hour)
    _, (listed,) = db.execute_command("SCHEDULESCAN", key, 0, "WITHDUE")
    assert fields(listed)["due"] == in_an_hour.timestamp() * 1000
    assert (queue.unschedule(cancelled), queue.unschedule(cancelled)) == (True, False)

    queue.schedule("later", delay=3600)
    assert queue.schedule("tick", every=0.05, id="ticker") == "ticker"
    assert [db.brpop(key, WITHIN)[1] for _ in range(3)] == ["tick"] * 3
    assert info(db, "QUEUEINFO", key)["scheduled"] == 2
    assert queue.unschedule("ticker")
    for bad in ({"delay": -1}, {"every": 0}, {"delay": 1, "at": in_an_hour}):
        with pytest.raises(ValueError, match=r"delay|every"):
            queue.schedule("bad", **bad)


def test_a_failing_item_is_retried_and_dead_lettered(nodes, key, caplog):
    tries = []

    def handle(item):
        tries.append((item.value, item.tries))
        if item.tries == 2:
            queue.stop()
        raise StopIteration

    with coordd.connect(nodes) as db:
        queue = db.queue(key, max_tries=2, retry_delay=0.01)
        queue.push(b"\xff")
        queue.work(handle)
        assert tries == [(b"\xff", 1), (b"\xff", 2)]
        assert db.lrange(key + ":dead", 0, -1) == [b"\xff"]
    assert "StopIteration" in caplog.text


def test_lost_replies_cost_no_item_and_no_try(proxy, proxied, key, caplog):
    queue, seen = proxied.queue(key), []
    for command in "QUEUEPUSH", "RESERVE", "ACK":
        proxy.lose_reply(command)
    queue.push("a", "b")
    queue.work(lambda item: (seen.append((item.value, item.tries)), item.value == "b" and queue.stop()))
    assert seen == [("a", 1), ("b", 1)]
    assert backlog(proxied, key) == 0
    assert not caplog.text


@pytest.mark.parametrize("how", ["Ctrl-C", "exit"])
def test_an_exit_waits_for_running_handlers(db, key, how):
    queue, main = db.queue(key), threading.get_ident()

    def handle(item):
        if how == "exit":
            sys.exit()
        signal.pthread_kill(main, signal.SIGINT)
        item.wait_lost(0.2)

    queue.push("a")
    with pytest.raises(SystemExit if how == "exit" else KeyboardInterrupt):
        queue.work(handle)
    assert backlog(db, key) == (how == "exit")


def test_an_error_reply_ends_the_work(db, key):
    db.set(key, 1)
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        db.queue(key).work(print, concurrency=2)
    with pytest.raises(ValueError, match="concurrency"):
        db.queue(key).work(print, concurrency=0)


def test_close_ends_the_work(nodes, db, key):
    client = coordd.connect(nodes)
    client.queue(key).push("a")
    with concurrent.futures.ThreadPoolExecutor() as threads:
        working = threads.submit(client.queue(key).work, lambda item: None)
        eventually(lambda: backlog(db, key) == 0)
        client.close()
        assert isinstance(working.exception(WITHIN), coordd.ClosedError)


def test_a_handler_that_does_not_run_leaves_its_item_untried(db, key):
    async def coroutine(item):
        pass

    def generator(item):
        yield

    queue = db.queue(key, max_tries=1)
    queue.push("a")
    for handle in coroutine, lambda item: coroutine(item), generator, None:
        with pytest.raises(TypeError):
            queue.work(handle)
        assert info(db, "QUEUEINFO", key)["ready"] == 1
    for lead in coroutine, lambda term: coroutine(term):
        with pytest.raises(TypeError, match="async def"):
            db.election(key + "leader").run(lead)
