"""Django's cache under gunicorn's gevent worker, and an RQ worker with its scheduler, while their node is killed."""

import concurrent.futures
import contextlib
import http.client
import os
import socket
import subprocess
import sys
from datetime import timedelta

import rq
from rig import ADDRS, eventually, kill_leader, main, require

import coordd

URL = "redis://{}:{}".format(*ADDRS[-1])  # only the node that is killed
VISITS, WITHIN = 32, 60


@contextlib.contextmanager
def running(command, **options):
    env = {**os.environ, "WEBAPP_URL": URL}
    with subprocess.Popen([sys.executable, "-m", *command.split()], env=env, stdout=sys.stderr, **options) as process:
        try:
            yield
        finally:
            process.terminate()


def visit(address):
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=WITHIN)) as web:
        web.request("GET", "/")
        return int(web.getresponse().read())


def surviving_a_kill():
    db, listener = coordd.connect(URL), socket.create_server(("127.0.0.1", 0))
    queue, fd = rq.Queue(connection=db), listener.fileno()

    def run_jobs():
        jobs = queue.enqueue("jobs.count"), queue.enqueue_in(timedelta(), "jobs.count")
        eventually("RQ's jobs", lambda: all(job.is_finished for job in jobs), WITHIN)

    with (
        running(f"gunicorn -k gevent --no-control-socket -b fd://{fd} webapp", pass_fds=[fd]),
        running(f"rq.cli worker --with-scheduler --connection-class coordd.Client --url {URL}"),
        concurrent.futures.ThreadPoolExecutor(8) as threads,
    ):
        run_jobs()
        visits = [threads.submit(visit, listener.getsockname()) for _ in range(VISITS)]
        visits[VISITS // 4].result()
        kill_leader()
        counts = sorted([*(done.result() for done in visits), visit(listener.getsockname())])
        run_jobs()
    require(counts == list(range(1, VISITS + 2)), f"the cache counted {counts}")
    require(int(db.get("total")) == VISITS + 1, "the lock did not protect the total")
    require(int(db.get("jobs")) == 4, "the jobs did not run once each")


main(surviving_a_kill)
