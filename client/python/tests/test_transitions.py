"""How a job ends. The clients' shared table has the cases that all packages have in common."""

import asyncio
import math
import subprocess
import sys
import threading

import pytest
import redis
from support import WITHIN, eventually, in_asyncio, info

import coordd
from coordd import PermanentError, PostponeError, RetryAfterError
from coordd.asyncio._verdict import Verdict


def counts(db, key):
    found = info(db, "QUEUEINFO", key)
    return found["ready"], found["reserved"], found["delayed"], found["dead"]


def caused(error, cause):
    error.__cause__ = cause
    return error


def during(error, context):
    error.__context__ = context
    return error


def group(*errors):
    return ExceptionGroup("group", errors)


def cycle(error):
    return caused(error, caused(ValueError(), error))


@pytest.mark.parametrize(
    ("error", "meaning", "delay"),
    [
        (ValueError(), "fail", None),
        (caused(ValueError(), PermanentError()), "permanent", None),
        (during(ValueError(), PermanentError()), "fail", None),
        (group(PostponeError(1), group(caused(ValueError(), PermanentError()))), "permanent", None),
        (group(RetryAfterError(5), PermanentError()), "permanent", 5),
        (group(RetryAfterError(5), RetryAfterError(9), PostponeError(20), ValueError()), "fail", 9),
        (caused(RetryAfterError(5), PermanentError()), "fail", 5),
        (caused(PostponeError(0), ValueError()), "postpone", 0),
        (group(PostponeError(1), caused(ValueError(), PostponeError(2))), "postpone", 2),
        (group(PostponeError(1), ValueError()), "fail", None),
        (cycle(ValueError()), "fail", None),
        (cycle(PermanentError()), "permanent", None),
    ],
)
def test_an_error_counts_as_what_it_contains(error, meaning, delay):
    verdict = Verdict.of(error)
    assert (verdict.is_permanent, verdict.is_postponement) == (meaning == "permanent", meaning == "postpone")
    assert verdict.delay == delay


@in_asyncio
async def test_the_errors_of_a_task_group_are_recorded(nodes, db, key):
    async def send():
        raise PermanentError("bad address") from KeyError("ann")

    async def handle(item):
        queue.stop()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(send())

    async with coordd.asyncio.connect(nodes) as client:
        queue = client.queue(key)
        await queue.push("a")
        await queue.work(handle)
    assert "PermanentError: bad address; KeyError: 'ann'" in str(db.execute_command("DEADSCAN", key, 0))


@pytest.mark.parametrize("bad", [-1, math.nan, math.inf, "1"])
def test_bad_times_are_refused(db, key, bad):
    with pytest.raises((ValueError, TypeError), match="stop_timeout must be"):
        db.queue(key, stop_timeout=bad)
    with pytest.raises((ValueError, TypeError), match="delay must be"):
        PostponeError(bad)


@pytest.mark.parametrize(
    ("look", "is_done"),
    [("never", True), ("too early", True), ("lost", False), ("wait_lost", False), ("on_lost", False)],
)
def test_a_late_success_counts_unless_the_handler_was_told(db, key, look, is_done):
    failed = threading.Event()

    def handle(item):
        if item.tries > 1:
            queue.stop()
            raise PermanentError
        if look == "too early":
            assert not item.lost
        if look == "on_lost":
            item.on_lost(lambda: None)
        assert failed.wait(WITHIN)
        if look == "lost":
            assert item.lost
        if look == "wait_lost":
            assert item.wait_lost()

    def on_failure(item, error):
        assert item.lost  # the hook's look is not the handler's
        failed.set()

    queue = db.queue(key, timeout=1, ttl=600, retry_delay=0.001, on_failure=on_failure)
    queue.push("a")
    worker = threading.Thread(target=queue.work, args=[handle])
    worker.start()
    try:
        eventually(lambda: counts(db, key)[:3] == (0, 0, 0))
    finally:
        queue.stop()
        worker.join()
    assert counts(db, key) == (0, 0, 0, not is_done)


PROGRAMS = {
    "sync": """
queue = coordd.connect(node).queue(key, ttl=600, stop_timeout=0.1)
queue.work(lambda item: (os.kill(os.getpid(), signal.SIGINT), time.sleep(600)))
""",
    "asyncio": """
async def main():
    queue = (await coordd.asyncio.connect(node)).queue(key, ttl=600, stop_timeout=0.1)
    signal.signal(signal.SIGTERM, lambda *_: queue.stop())
    await queue.work(lambda item: os.kill(os.getpid(), signal.SIGTERM) or asyncio.sleep(600))
asyncio.run(main())
""",
}


@pytest.mark.parametrize("form", PROGRAMS)
def test_the_process_exits_after_the_stop_timeout(nodes, db, key, form):
    db.lpush(key, "a")
    program = "import asyncio, os, signal, sys, time, coordd\nnode, key = sys.argv[1:]" + PROGRAMS[form]
    command = sys.executable, "-c", program, nodes[0], key
    result = subprocess.run(command, capture_output=True, text=True, timeout=WITHIN)
    assert result.stderr.count("reached its stop timeout") == 1, result.stderr
    assert db.execute_command("RESERVE", key, "w", "PX", 1000)[1:] == ["a", 1]


def test_a_crash_reaches_the_hook(db, key):
    db.lpush(key, "a")
    db.execute_command("RESERVE", key, "gone", "PX", 1, "MAXTRIES", 1, "SUSPECTS")
    calls = []

    def on_failure(item, error):
        calls.append((item.value, item.tries, type(error)))
        queue.stop()

    queue = db.queue(key, max_tries=1, on_failure=on_failure)
    queue.work(calls.append)
    assert calls == [("a", 1, coordd.CrashError)]
    assert counts(db, key) == (0, 0, 0, 1)


def test_a_push_that_is_wrong_does_not_fall_back(proxy, proxied, key):
    proxied.set(key, 1)
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        proxied.queue(key).push("a")
    with pytest.raises(redis.ResponseError, match="wrong number"):
        proxied.queue(key + "new").push()
    proxied.queue(key + "new").push("a")
    assert not proxy.count("LPUSH")


WAITS = {
    "lock": lambda db, key: db.fenced_lock(key + "held"),
    "campaign": lambda db, key: db.election(key + "held").campaign(),
    "election": lambda db, key: db.election(key + "held").run(lambda term: None),
    "watch": lambda db, key: list(db.watch_key(key + "held")),
    "view": lambda db, key: db.pool(key + "pool").view().wait_for(lambda members: False),
}


@pytest.mark.parametrize("wait", WAITS)
@pytest.mark.parametrize("client", ["own", "other"])
def test_the_waits_of_a_handler_end_with_its_try(db, proxied, key, wait, client):
    errors = []

    def handle(item):
        queue.stop()
        for _ in "during the try", "after it":
            with pytest.raises(coordd.LostError, match="try of this job has ended") as raised:
                WAITS[wait](db if client == "own" else proxied, key)
            errors.append(raised)

    db.execute_command("LOCK", key + "held", "other", 600_000)
    queue = db.queue(key, timeout=0.2, retry_delay=600)
    queue.push("a")
    queue.work(handle)
    eventually(lambda: len(errors) == 2)
    assert counts(db, key) == (0, 0, 1, 0)  # that was no late success


def test_a_result_outlasts_an_outage(proxy, db, key, caplog):
    def handle(item):
        proxy.silent = True

    with coordd.connect(proxy.address, timeout=1) as client:
        queue = client.queue(key, ttl=600)
        db.lpush(key, "a")
        worker = threading.Thread(target=queue.work, args=[handle])
        worker.start()
        try:
            eventually(lambda: "ending the reservation" in caplog.text)
            proxy.recover()
            eventually(lambda: counts(db, key) == (0, 0, 0, 0))
        finally:
            queue.stop()
            worker.join()
