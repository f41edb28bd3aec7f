"""The RQ program of "make bench-libraries". Usage: rq_jobs.py --version | ADDRESS

For each number on standard input, it adds that many jobs one by one, and then processes them. It prints
the seconds that both took.
"""

import sys

import redis
import rq


def measure(queue: rq.Queue, jobs: int) -> float:
    worker = rq.SimpleWorker([queue], connection=queue.connection)  # Worker would mostly measure fork
    added = [queue.enqueue(abs, user) for user in range(jobs)]
    worker.work(burst=True, logging_level="WARNING")
    if queue.finished_job_registry.count != jobs:
        sys.exit(f"{queue.finished_job_registry.count} of {jobs} jobs have finished")
    added[-1].refresh()
    return (added[-1].ended_at - added[0].created_at).total_seconds()  # the worker takes a while to stop


def serve(address: str) -> None:
    queue = rq.Queue(connection=redis.Redis.from_url(f"redis://{address}"))
    for line in sys.stdin:
        print(measure(queue, int(line)), flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "--version":
        print(rq.VERSION)
    else:
        serve(sys.argv[1])
