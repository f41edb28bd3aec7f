"""The snippets and patterns of the manual that use the package coordd."""

import asyncio
import concurrent.futures
import contextlib
import http.server
import os
import signal
import sys
import threading
import time
import urllib.request

import redis
from rig import ADDRS, eventually, main, raises, require

import coordd

NODES = ",".join(f"{host}:{port}" for host, port in ADDRS)


def terminate():
    os.kill(os.getpid(), signal.SIGTERM)


def connecting():
    # doc: connect-py
    db = coordd.connect(NODES, decode_responses=True)  # NODES is "a:6379,b:6379,c:6379"
    db.incr("visits")  # applied once, even if a node fails before it replies
    with db.fenced_lock("report", ttl=10) as lock:  # renews itself
        lock.fence("SET", "report:status", "running")
    # end
    require(db.get("report:status") == "running", "the fenced write")


def connecting_in_asyncio():
    async def report():
        async with coordd.asyncio.connect(NODES) as db, db.fenced_lock("report", ttl=10) as lock:
            await lock.fence("SET", "report:status", "done")

    asyncio.run(report())
    require(db.get("report:status") == "done", "the fenced write")


def locking():
    rows = ["a", "b"]
    # doc: lock-py
    with db.fenced_lock("export", ttl=10, wait=60) as lock:  # HeldError after 60 s
        for row in rows:
            lock.fence("RPUSH", "export:rows", row)  # LostError or FencedError once it is lost
    # end
    require(db.lrange("export:rows", 0, -1) == rows, "the rows")


def electing():
    reelected = threading.Event()

    def interfere():
        try:  # it leads again after it has lost its first term
            eventually("a plan", lambda: db.exists("leader:plan"))
            leaders = db.election("leader").leaders()
            next(leaders)
            db.pipeline().delete("leader").execute_command("LOCK", "leader", "other", 100).execute()
            if [next(leaders).candidate, next(leaders).candidate] == ["other", "node-1"]:
                reelected.set()
        finally:
            terminate()

    threading.Thread(target=interfere, daemon=True).start()

    def campaign():
        election = db.election("leader", candidate="node-1", ttl=10)
        stopping = threading.Event()

        def lead(term):
            while not term.lost and not stopping.is_set():
                term.fence("SET", "leader:plan", "the plan of node-1")
                time.sleep(0.1)

        def stop(*_):
            stopping.set()  # a leader resigns
            election.stop()  # a candidate stops waiting

        signal.signal(signal.SIGTERM, stop)
        with contextlib.suppress(coordd.StoppedError):
            election.run(lead)

    campaign()
    require(reelected.is_set(), "a second term")
    require(db.election("leader").leader() is None, "it has resigned")

    def terminate_the_waiter():
        eventually("a waiter", lambda: any("node-1" in str(part) for part in db.execute_command("LOCKINFO", "leader")))
        terminate()

    with db.fenced_lock("leader"):
        threading.Thread(target=terminate_the_waiter, daemon=True).start()
        campaign()
    require(db.election("leader").leader() is None, "it has stopped waiting")


def calling():
    class Hello(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"hello")

    def serve():
        db.zadd("svc:web", {f"127.0.0.2:{server.server_port}": 100})  # nothing listens there

        # doc: call-py
        def hello(address):
            with urllib.request.urlopen(f"http://{address}/hello", timeout=5) as response:
                return response.read()

        reply = db.pool("svc:web").call(hello, idempotent=True)
        # end
        require(reply == b"hello", "the reply")

    with http.server.HTTPServer(("127.0.0.1", 0), Hello) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        address, database = f"127.0.0.1:{server.server_port}", db
        # doc: check-py
        with db.pool("svc:web").register(address, weight=1, check=database.ping):
            serve()
        # end
        server.shutdown()
    db.delete("svc:web")


def balancing():
    def call(address):
        require(address == "10.0.0.1:80", address)

    def serve():
        # doc: pick-py
        pool = db.pool("svc:web")
        call(pool.pick())  # weighted round robin; NoMemberError if no member is in rotation
        call(pool.pick(subject="user:7"))  # always the same member
        with pool.pick_least() as address:  # counts as load until the block ends
            call(address)
        # end
        # doc: view-py
        with db.pool("svc:web").view() as view:
            view.wait_for(lambda members: len(members) >= 1)
            print(view.members)  # {"10.0.0.1:80": 1.0}, kept current in the background
        # end
        terminate()
        time.sleep(15)

    def register():
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))  # by default, SIGTERM would not end the block
        with db.pool("svc:web").register("10.0.0.1:80", weight=1, ttl=10):
            serve()

    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    raises(SystemExit, "SIGTERM", register)
    require(not db.execute_command("PICKINFO", "svc:web", "FULL"), "the member has left without a record")


def registering_in_asyncio():
    async def serve():
        terminate()
        await asyncio.sleep(15)
        require(False, "it was not cancelled")

    signal.signal(signal.SIGTERM, signal.SIG_DFL)

    # doc: register-asyncio-py
    async def service():
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)
        async with coordd.asyncio.connect(NODES) as db, db.pool("svc:web").register("10.0.0.1:80", weight=1, ttl=10):
            await serve()

    with contextlib.suppress(asyncio.CancelledError):
        asyncio.run(service())
    # end
    require(not db.execute_command("PICKINFO", "svc:web", "FULL"), "the member has left without a record")


def watching():
    class Done(Exception):
        pass

    def use(config):
        if config == {"config:a": "1"}:
            db.delete("config:a")
        elif not config:
            raise Done

    db.set("config:a", 1)
    try:
        # doc: watch-py
        config = {}
        for update in db.watch_prefix("config:"):
            if update.reset:  # the events are the whole state: at the start and after COMPACTED
                config.clear()
            for event in update.events:
                if event.kind == "set":
                    config[event.key] = event.value
                else:
                    config.pop(event.key, None)
            use(config)
        # end
    except Done:
        pass


class BadAddressError(Exception):
    pass


def working():
    def send_mail(value):
        require(value == "welcome:ann", value)
        os.kill(os.getpid(), signal.SIGTERM)

    db.lpush("mail", "welcome:ann")

    # doc: queue-py
    def handle(item):
        try:
            send_mail(item.value)
        except BadAddressError as error:
            raise coordd.PermanentError(error) from error

    queue = db.queue("mail", timeout=20, stop_timeout=25)
    signal.signal(signal.SIGTERM, lambda *_: queue.stop())
    queue.work(handle, concurrency=4)  # until SIGTERM or Ctrl-C
    # end
    require(db.execute_command("QUEUEINFO", "mail")[1:8:2] == [0, 0, 0, 0], "the queue is empty")

    # doc: schedule-py
    reminder = queue.schedule("reminder:ann", delay=3600)
    queue.unschedule(reminder)
    queue.schedule("digest", cron="30 7 * * *", tz="Europe/Berlin", id="daily-digest")  # at the start of every host
    # end
    require(db.execute_command("QUEUEINFO", "mail")[-2:] == ["scheduled", 1], "the digest is scheduled")

    queue = db.queue("orders")
    if not queue.push_unique("charge:1234", id="order-1234", window=7 * 86400):
        print("this order was already queued")
    require(not queue.push_unique("charge:1234", id="order-1234"), "the ID is taken")

    # doc: limits-py
    queue.set_limits(rate=100, per=60, concurrency=5)  # at the start of every host
    # end
    queue.push(*"abcdef")
    require(len(db.execute_command("RESERVE", "orders", "w", "PX", 1000, "COUNT", 9)) == 5, "five run at once")


def working_idempotently():
    def work_twice():
        def fail_once(item):
            credit(item)
            if item.tries == 1:
                raise coordd.RetryAfterError(0.01)
            credits.stop()

        credits.work(fail_once)

    # doc: idempotent-py
    credits = db.queue("credits")
    credits.push_unique(25, id="order-1234")  # the producer

    credit_once = db.register_script("""
        if redis.call('SET', KEYS[1], 1, 'NX', 'EX', 30 * 86400) then redis.call('INCRBY', KEYS[2], ARGV[1]) end""")

    def credit(item):  # the handler, for credits.work(credit)
        credit_once(keys=[f"credited:{item.id}", "balance"], args=[item.value])

    # end
    credits.push_unique(25, id="order-1234")
    work_twice()
    require(db.get("balance") == "25", "one credit")


def working_on_several_queues():
    def run(stop_signal):
        together = threading.Barrier(2, action=lambda: os.kill(os.getpid(), stop_signal))

        def send_receipt(item):
            together.wait(15)

        build_report = send_receipt

        receipts = db.queue("receipts", timeout=20, stop_timeout=25)
        reports = db.queue("reports", timeout=600, stop_timeout=25)

        def stop(*_):
            receipts.stop()
            reports.stop()

        signal.signal(signal.SIGTERM, stop)
        signal.signal(signal.SIGINT, stop)
        with concurrent.futures.ThreadPoolExecutor() as threads:
            workers = [threads.submit(receipts.work, send_receipt, 4), threads.submit(reports.work, build_report, 2)]
            concurrent.futures.wait(workers, return_when="FIRST_COMPLETED")
            stop()  # if one worker has failed, the process ends too
        for worker in workers:
            worker.result()  # raises that error

    for stop_signal in signal.SIGTERM, signal.SIGINT:
        db.lpush("receipts", "ann")
        db.lpush("reports", "weekly")
        run(stop_signal)
        for name in "receipts", "reports":
            require(db.execute_command("QUEUEINFO", name)[1:8:2] == [0, 0, 0, 0], f"{name} is empty")
    db.set("reports", "no list")
    raises(redis.ResponseError, "a worker that fails", run, signal.SIGTERM)


db = coordd.connect(NODES, decode_responses=True)
main(
    connecting,
    connecting_in_asyncio,
    locking,
    electing,
    calling,
    balancing,
    registering_in_asyncio,
    watching,
    working,
    working_idempotently,
    working_on_several_queues,
)
