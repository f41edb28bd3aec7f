"""Fails while suspended generators have everything open. The last argument says who closes them."""

import contextlib
import os
import sys
import threading

from support import eventually

import coordd

node, key, closer = sys.argv[1:]
db = coordd.connect(node, timeout=600)


def suspend(resource):
    def generate():
        with resource:
            yield

    generator = generate()
    next(generator)
    return generator


@contextlib.contextmanager
def finally_call(call):
    try:
        yield
    finally:
        with contextlib.suppress(coordd.ClosedError):
            call()


def resources():
    yield db.fenced_lock(key + "lock", ttl=600)
    yield db.election(key + "term", ttl=600).campaign()
    yield (lease := db.lease(ttl=600))
    lease.do("SET", key + "leased", 1)
    yield db.pool(key + "pool").register("a", ttl=600)
    yield db.pool(key + "pool").pick_least()
    yield db.pool(key + "pool").view()
    yield db.watch_key(key)
    yield finally_call(db.fenced_lock(key + "released", ttl=600).release)
    yield finally_call(db.pool(key + "pool").register("b", ttl=600).leave)
    yield coordd.connect(node)
    yield coordd.Client(connection_pool=db.connection_pool)


def calls_that_need_a_thread():
    lock = db.fenced_lock(key)
    yield lock.wait_lost
    yield lambda: lock.on_lost(print)
    yield lambda: db.fenced_lock(key)
    yield lambda: db.election(key).run(print)
    yield lambda: db.queue(key + "jobs").work(print)
    yield lambda: next(db.watch_key(key))
    yield lambda: coordd.connect(node)


def main():
    generators = [suspend(resource) for resource in resources()]
    if closer == "shutdown":
        generators += [suspend(finally_call(call)) for call in calls_that_need_a_thread()]
        generators.append(suspend(finally_call(lambda: os.write(1, db.echo("finalized")))))
        raise ValueError("the traceback keeps the generators")
    if closer == "client":
        db._background.thread.soon(generators.clear)
    else:  # as if under a lock that the client's thread needs
        resume = threading.Event()
        db._background.thread.soon(resume.wait)
        coordd._thread.GRACE = 0.01
        generators.clear()
        resume.set()
    eventually(lambda: not db.keys(key + "*"))
    print("finalized", end="")
    raise ValueError("done")


main()
