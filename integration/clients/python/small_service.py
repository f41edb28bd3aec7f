"""The Python program of docs/guides/SERVICE.md. Usage: small_service.py NODES ADDRESS"""

# doc: service-py
import contextlib
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import coordd


class Hello(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"hello\n")


def send_mail(item):
    print("sending", item.value, flush=True)
    time.sleep(1)  # your work
    print("sent", item.value, flush=True)


def plan(term):
    while not term.lost and not stopping.wait(0.5):
        term.fence("INCR", "plans")


nodes, address = sys.argv[1:]
host, port = address.rsplit(":", 1)
db = coordd.connect(nodes, password=os.environ.get("COORDD_PASSWORD"), decode_responses=True)
server = ThreadingHTTPServer((host, int(port)), Hello)
server.daemon_threads = False  # so that open requests finish
queue = db.queue("mail", timeout=20, stop_timeout=25)
election = db.election("planner", candidate=address)
stopping = threading.Event()

signal.signal(signal.SIGTERM, signal.default_int_handler)  # raises KeyboardInterrupt, like Ctrl-C
with contextlib.suppress(KeyboardInterrupt), server, ThreadPoolExecutor() as threads:
    tasks = [threads.submit(server.serve_forever)]
    try:
        tasks += [threads.submit(queue.work, send_mail, 4), threads.submit(election.run, plan)]
        with db.pool("svc:web").register(address, weight=1):
            next(as_completed(tasks)).result()  # until a signal, or a task has failed
    finally:
        stopping.set()
        election.stop()
        queue.stop()
        server.shutdown()
# end
