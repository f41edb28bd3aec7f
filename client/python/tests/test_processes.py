"""Programs that need an interpreter of their own."""

import contextlib
import importlib.util
import subprocess
import sys
from subprocess import PIPE

import pytest
from support import WITHIN, Proxy


def run(*args):
    result = subprocess.run([sys.executable, "-Wignore", *args], capture_output=True, text=True, timeout=1.5 * WITHIN)
    assert result.returncode == 0, result.stderr
    assert "Traceback" not in result.stderr, result.stderr


@pytest.mark.parametrize(("library", "when"), [("gevent", "early"), ("gevent", "late"), ("eventlet", "early")])
def test_green_threads(nodes, key, library, when):
    if not importlib.util.find_spec(library):
        pytest.skip(f"{library} is not installed for this interpreter")
    run("tests/green.py", library, when, nodes[0], key)


def test_a_worker_outlives_the_main_thread(nodes, db, key):
    program = f"""
import coordd, threading
def work():
    threading.main_thread().join()
    queue.work(lambda item: db.incr("{key}n") and queue.stop())
db = coordd.connect("{nodes[0].replace("127.0.0.1", "localhost")}")
queue = db.queue("{key}")
threading.Thread(target=work).start()
"""
    db.lpush(key, "a")
    run("-c", program)
    assert db.get(key + "n") == "1"


# Each program fails with something open. Its node has become unreachable just before.
PRELUDE = """
import asyncio, coordd, coordd.asyncio, signal, sys, threading, time
def fail(*_):
    time.sleep(0.3)
    print("failing", flush=True)
    sys.stdin.readline()
    raise SystemExit(7)
def forever(_):
    return asyncio.sleep(1e4)
def in_thread(work):
    threading.Thread(target=work, daemon=True).start()
"""
SYNC = PRELUDE + "db = coordd.connect(NODE, timeout=600)\n{}\nfail()"
ASYNC = (
    PRELUDE
    + """async def main():
    db = await coordd.asyncio.connect(NODE, timeout=600)
    {}
    await asyncio.sleep(0.3)
    fail()
asyncio.run(main())"""
)
OPEN_AT_EXIT = [
    SYNC.format("with db.lease(ttl=600), db.fenced_lock(KEY, ttl=600), db.pool(KEY + 'p').register('m'): fail()"),
    SYNC.format("def hold():\n  with db.fenced_lock(KEY, ttl=600): yield\nsuspended = hold(); next(suspended)"),
    SYNC.format("db.election(KEY, ttl=600).run(fail)"),
    SYNC.format("watch = db.watch_key(KEY); next(watch); view = db.pool(KEY).view()"),
    SYNC.format("lock = db.fenced_lock(KEY); in_thread(lambda: db.fenced_lock(KEY))"),
    SYNC.format("in_thread(lambda: db.queue(KEY).work(print))"),
    SYNC.format("signal.signal(signal.SIGALRM, fail); signal.alarm(1); db.queue(KEY).work(print)"),
    SYNC.format("db.lpush(KEY, 1); db.queue(KEY, ttl=600).work(fail)"),
    ASYNC.format("kept = await db.fenced_lock(KEY), asyncio.ensure_future(db.fenced_lock(KEY))"),
    ASYNC.format("kept = db.watch_key(KEY); await anext(kept)"),
    ASYNC.format("await db.lpush(KEY, 1); kept = asyncio.create_task(db.queue(KEY, ttl=600).work(forever, 2))"),
    ASYNC.format("kept = asyncio.create_task(db.election(KEY, ttl=600).run(forever))"),
]


@pytest.mark.parametrize("part", range(4))  # those of a part wait side by side
def test_an_exception_ends_the_program_in_an_outage(nodes, key, part):
    with contextlib.ExitStack() as stack:
        running = []
        for i, program in enumerate(OPEN_AT_EXIT[part::4]):
            proxy = stack.enter_context(Proxy(nodes[0]))
            code = program.replace("NODE", repr(proxy.address)).replace("KEY", repr(f"{key}{i}"))
            process = stack.enter_context(subprocess.Popen([sys.executable, "-c", code], stdin=PIPE, stdout=PIPE))
            stack.callback(process.kill)
            assert process.stdout.readline() == b"failing\n"
            proxy.__exit__()
            process.stdin.close()
            running.append(process)
        assert [process.wait(WITHIN) for process in running] == [7] * len(running)


@pytest.mark.parametrize("closer", ["shutdown", "client", "caller"])
def test_finalizers_do_not_hang(nodes, key, closer):
    command = sys.executable, "tests/finalizers.py", nodes[0], key, closer
    result = subprocess.run(command, capture_output=True, text=True, timeout=1.5 * WITHIN)
    assert (result.returncode, result.stdout) == (1, "finalized"), result.stderr
    assert result.stderr.count("Traceback") == 1, result.stderr
