"""Prints the Python client's CPU time per call beside redis-py's, with all threads counted. Usage: cpu.py COORDD"""

import socket
import statistics
import subprocess
import sys
import time

import redis

import coordd

ROUNDS, CALLS = 15, 2000


def microseconds(call):
    start = time.process_time()
    for _ in range(CALLS):
        call("counter")
    return (time.process_time() - start) / CALLS * 1e6


def compare(port):
    print(f"\nredis-py {redis.__version__}, medians of {ROUNDS} alternating rounds\n")
    print("| command | redis-py, µs | coordd, µs | ratio | lowest and highest |\n| --- | ---: | ---: | ---: | ---: |")
    with redis.Redis("127.0.0.1", port) as plain, coordd.connect(f"127.0.0.1:{port}") as db:
        db.set("counter", 0)
        for name in "get", "incr":
            rounds = [(microseconds(getattr(plain, name)), microseconds(getattr(db, name))) for _ in range(ROUNDS)]
            ratios = [ours / theirs for theirs, ours in rounds]
            theirs, ours, ratio = map(statistics.median, (*zip(*rounds, strict=True), ratios))
            print(
                f"| {name.upper()} | {theirs:.0f} | {ours:.0f} | {ratio:.2f} | {min(ratios):.2f}, {max(ratios):.2f} |"
            )


def main():
    with socket.create_server(("127.0.0.1", 0)) as a, socket.create_server(("127.0.0.1", 0)) as b:
        port, peer_port = a.getsockname()[1], b.getsockname()[1]
    flags = f"--ephemeral yes --port {port} --peer-addr 127.0.0.1:{peer_port}".split()
    with subprocess.Popen([sys.argv[1], *flags], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as server:
        try:
            if not server.stdout.readline():
                sys.exit("coordd did not start")
            compare(port)
        finally:
            server.kill()


main()
