"""The program of test_green_threads. Usage: green.py gevent|eventlet early|late ADDRESS KEY"""

import importlib
import os
import sys

LIBRARY, WHEN, ADDRESS, KEY = sys.argv[1:]
os.environ["EVENTLET_NO_GREENDNS"] = "yes"  # it would ask a name server about localhost
if WHEN == "late":  # as under gunicorn --preload
    importlib.import_module("coordd")
if LIBRARY == "gevent":
    importlib.import_module("gevent.monkey").patch_all()
else:
    importlib.import_module("eventlet").monkey_patch()


def main():
    import asyncio
    import logging.handlers
    import time

    import coordd

    spawn = sys.modules[LIBRARY].spawn
    db, other = coordd.connect(ADDRESS), coordd.connect(ADDRESS.replace("127.0.0.1", "localhost"))
    assert asyncio._get_running_loop() is None, "Django would refuse queries"

    def wait_and_push():
        with other.fenced_lock(KEY):
            other.queue(KEY + "jobs").push("job")

    def pop_until_closed():
        try:
            other.blpop(KEY + "never")
        except coordd.UnknownOutcomeError:
            db.rpush(KEY + "interrupted", 1)

    with db.fenced_lock(KEY, ttl=3) as lock:
        spawn(pop_until_closed)
        spawn(wait_and_push)
        time.sleep(0.01)
        deadline = lock._inner._deadline
        while lock._inner._deadline == deadline:  # it is renewed although this greenlet never yields
            assert not lock.lost
            os.system("sleep 0.1")
    queue = db.queue(KEY + "jobs", retry_delay=0.01)
    logging.getLogger("coordd").addHandler(logged := logging.handlers.BufferingHandler(100))
    queue.work(lambda item: 1 / (item.tries - 1) and db.incr(KEY + "n") and queue.stop())
    assert logged.buffer[0].exc_info[0] is ZeroDivisionError
    other.close()
    db.blpop(KEY + "interrupted")
    if (child := os.fork()) == 0:
        with db.fenced_lock(KEY):
            db.incr(KEY + "n")
        os._exit(0)
    os.waitpid(child, 0)
    assert db.incr(KEY + "n") == 3


main()
