"""Programs that need an interpreter of their own."""

import importlib.util
import subprocess
import sys

import pytest
from support import WITHIN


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
