"""The Python worker of "make bench-workers". Usage: worker.py HOST:PORT PAYLOAD

For each line "jobs concurrency" on standard input, it fills a queue and drains it. It then prints the
seconds from the first job to the last.
"""

import sys
import time

import coordd


def drain(db: coordd.Client, payload: str, jobs: int, concurrency: int) -> float:
    queue = db.queue("python")
    queue.push(*[payload] * jobs)
    starts: list[float] = []

    def handle(_: object) -> None:
        starts.append(time.monotonic())
        if len(starts) >= jobs:
            queue.stop()

    queue.work(handle, concurrency=concurrency)
    return starts[-1] - starts[0]


def main(address: str, payload: str) -> None:
    with coordd.connect(address) as db:
        for line in sys.stdin:
            jobs, concurrency = map(int, line.split())
            print(drain(db, payload, jobs, concurrency), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
