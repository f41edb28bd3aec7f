"""Takes the steps of integration/internal/late/jobs.go from standard input. Its argument is sync or asyncio."""

import asyncio
import concurrent.futures
import contextlib
import logging
import os
import re
import sys
import threading
import time
import traceback

from steps import read_steps

import coordd
import coordd.asyncio

POLL_INTERVAL = 0.1

log = []  # the messages, each with its traceback


class Log(logging.Handler):
    def emit(self, record):
        log.append(self.format(record))


class Worker:
    def __init__(self, address, names, concurrency, options):
        self.address, self.names, self.concurrency = address, names, concurrency
        self.failures = []
        self.options = {
            "retry_first": "first" in options,
            "worker": options.get("worker"),
            "on_failure": self.hang if "hook" in options else lambda item, error: self.failures.append(item.ticket),
        }
        if "tries" in options:
            self.options["max_tries"] = int(options["tries"])
        durations = {"delay": "retry_delay", "max-delay": "max_retry_delay", "timeout": "timeout", "ttl": "ttl"}
        durations["stop-timeout"] = "stop_timeout"
        self.options |= {name: int(options[word]) / 1000 for word, name in durations.items() if word in options}

    async def start(self):
        self.running, self.most = [], 0
        db = self.db = await self.connect()
        self.queues = [db.queue(name, **self.options) for name in self.names]
        work = [self.work(db, name, queue) for name, queue in zip(self.names, self.queues, strict=True)]
        self.working = asyncio.gather(*work, return_exceptions=True)

    @contextlib.contextmanager
    def handling(self, item):
        """Yields the item's word and seconds."""
        word, ms = item.value.split(":")
        running = self.running
        running.append(item)
        self.most = max(self.most, len(running))
        try:
            yield word, int(ms) / 1000
        finally:
            running.remove(item)

    def own_log(self):
        """The process has the workers of all cases."""
        own = re.compile(rf"'{re.escape(self.names[0].partition(':')[0])}[':]")
        return " ".join(line for line in log if own.search(line))

    async def take(self, step, *args):
        if step == "also":
            in_background(self.work(self.db, args[0], self.db.queue(args[0], **self.options)))
            return "started"
        if step == "enqueue":
            await self.call(args[0], lambda queue: queue.push(args[1]))
            return "pushed"
        if step == "unique":
            name, item, id, window = args
            added = await self.call(name, lambda queue: queue.push_unique(item, id=id, window=int(window) / 1000))
            return "added" if added else "duplicate"
        if step == "limit":
            rate, per, concurrency = map(int, args[1:])
            limits = {"rate": rate, "per": per / 1000} if rate else {}
            await self.call(args[0], lambda queue: queue.set_limits(**limits, concurrency=concurrency or None))
            return "limited"
        if step == "logs":
            return "yes" if " ".join(args).lower() in self.own_log().lower() else "no"
        if step == "stack":
            return "yes" if ", in conclude" in self.own_log() else "no"
        if step == "failures":
            return len(self.failures)
        if step == "most":
            return self.most
        if step == "logged":
            text = self.own_log()
            return "yes" if re.search(r"job '\w+', ticket \d+, try 2", text) and "fail:0" not in text else "no"
        for queue in self.queues:
            queue.stop()
        return "failed" if any(await self.working) else "stopped"


def name_of(item):
    return f"{item.id}@{round(item.enqueued.timestamp() * 1000)}"


def conclude(word, seconds, is_up):
    if word == "final":
        raise coordd.PermanentError("boom")
    if word == "wrapped":
        raise RuntimeError("outer") from coordd.PermanentError("boom")
    if word == "grouped":
        raise ExceptionGroup("outer", [ValueError("other"), coordd.PermanentError("boom")])
    if word == "later" and not is_up:
        raise coordd.PostponeError(seconds)
    if word not in ("good", "slow", "quit", "locked") and not is_up:
        raise (AssertionError if word == "panic" else ValueError)("boom")


async def ignoring_cancellation(work):
    task = asyncio.ensure_future(work)
    while not task.done():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.wait([task])
    return task.result()


class AsyncWorker(Worker):
    async def call(self, name, method):
        return await method(self.db.queue(name))

    async def hang(self, item, error):
        await asyncio.sleep(600)

    async def connect(self):
        return await coordd.asyncio.connect(self.address, decode_responses=True)

    async def work(self, db, name, queue):
        async def run(item, word, seconds):
            await db.rpush(name + ":log", f"{item.value}/{item.tries}")
            if word == "named":
                await db.sadd(name + ":names", name_of(item))
            if word == "locked":
                async with db.fenced_lock(name + ":lock"):
                    await db.incr(name + ":writes")
            if word == "after":
                raise coordd.RetryAfterError(seconds)
            if word != "later":
                await asyncio.sleep(seconds)
            while word == "slow" and not await db.exists(name + ":up"):
                await asyncio.sleep(POLL_INTERVAL)
            if word == "quit":
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.sleep(600)
            if word == "crash":
                in_background(self.restart(db))
            if word in ("crash", "hang"):
                await ignoring_cancellation(asyncio.Event().wait())
            conclude(word, seconds, word in ("needs", "named", "later") and await db.exists(name + ":up"))

        async def handle(item):
            with self.handling(item) as (word, seconds):
                running = run(item, word, seconds)
                try:
                    await (ignoring_cancellation(running) if word in ("slow", "hang") else running)
                except coordd.ClosedError:  # its process has crashed
                    await ignoring_cancellation(asyncio.Event().wait())

        await queue.work(handle, self.concurrency)

    async def close(self):
        await self.db.aclose()

    async def restart(self, db):
        await db.aclose()
        await self.start()


class SyncWorker(Worker):
    async def call(self, name, method):
        return await on_thread(lambda: method(self.db.queue(name)))

    async def close(self):
        await on_thread(self.db.close)

    def hang(self, item, error):
        time.sleep(600)

    async def connect(self):
        return await on_thread(lambda: coordd.connect(self.address, decode_responses=True))

    async def work(self, db, name, queue):
        loop = asyncio.get_running_loop()

        def is_up():
            try:
                return db.exists(name + ":up")
            except coordd.ClosedError:  # its process has crashed
                threading.Event().wait()

        def handle(item):
            with self.handling(item) as (word, seconds):
                db.rpush(name + ":log", f"{item.value}/{item.tries}")
                if word == "named":
                    db.sadd(name + ":names", name_of(item))
                if word == "locked":
                    with db.fenced_lock(name + ":lock"):
                        db.incr(name + ":writes")
                if word == "after":
                    raise coordd.RetryAfterError(seconds)
                if word != "later":
                    time.sleep(seconds)
                while word == "slow" and not is_up():
                    time.sleep(POLL_INTERVAL)
                if word == "quit":
                    item.wait_lost()
                if word == "crash":
                    db.close()
                    asyncio.run_coroutine_threadsafe(self.start(), loop)
                if word in ("crash", "hang"):
                    threading.Event().wait()
                conclude(word, seconds, word in ("needs", "named", "later") and is_up())

        await on_thread(lambda: queue.work(handle, self.concurrency))


def on_thread(function):
    """Is asyncio.to_thread without a limit on threads."""
    executor = concurrent.futures.ThreadPoolExecutor(1)
    return asyncio.wrap_future(executor.submit(function))


tasks = set()


def in_background(work):
    tasks.add(asyncio.create_task(work))


workers = {}


async def answer(address, step, *args):
    if step == "close":
        if address in workers:
            await workers[address].close()
        return
    if step == "work":
        names, concurrency, *options = args
        kind = SyncWorker if sys.argv[1] == "sync" else AsyncWorker
        workers[address] = kind(address, names.split("+"), int(concurrency), dict(o.split("=") for o in options))
        await workers[address].start()
    print(address, "started" if step == "work" else await workers[address].take(step, *args), flush=True)


async def main():
    logging.getLogger("coordd").addHandler(Log())
    async with asyncio.TaskGroup() as steps:
        async for words in read_steps():
            steps.create_task(answer(*words))


try:
    asyncio.run(main())
except Exception:
    traceback.print_exc()
    os._exit(1)  # the threads of the workers would keep it alive, and the test waiting
