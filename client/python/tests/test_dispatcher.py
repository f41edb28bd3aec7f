"""The requests that the loops of a worker share."""

import asyncio
import contextlib
import threading
import time

import pytest
from support import WITHIN, bulk, in_asyncio, info, until

import coordd


class Jobs:
    """A worker whose handlers each wait until the test ends them."""

    def __init__(self, queue, concurrency):
        self.queue, self.running = queue, {}
        self.work = asyncio.create_task(queue.work(self._handle, concurrency))

    async def _handle(self, item):
        await self.running.setdefault(item.ticket, asyncio.Future())

    async def wait_for(self, count):
        await until(lambda: len(self.running) >= count)
        assert len(self.running) == count

    def end(self, count, error=None):
        for ticket in list(self.running)[:count]:
            handler = self.running.pop(ticket)
            handler.set_exception(error) if error else handler.set_result(None)


@pytest.fixture
def working(proxy, key):
    @contextlib.asynccontextmanager
    async def start(concurrency, items, **options):
        async with coordd.asyncio.connect(proxy.address) as client:
            queue = client.queue(key, **options)
            await queue.push(*items)
            jobs = Jobs(queue, concurrency)
            await jobs.wait_for(min(concurrency, len(items)))
            proxy.requests.clear()
            yield jobs
            assert queue._stopped or not jobs.work.done()
            jobs.work.cancel()
            await asyncio.wait([jobs.work])

    return start


def writes(proxy):
    """The requests with ONCE, without the acknowledgements of sessions."""
    return [data for data in proxy.requests if bulk("ONCE") in data and bulk("PERSIST") not in data]


def counts(db, key):
    found = info(db, "QUEUEINFO", key)
    return found["ready"], found["reserved"], found["delayed"]


@in_asyncio
async def test_jobs_that_end_together_share_a_request(working, proxy, db, key):
    async with working(5, ["a"] * 20, retry_delay=600) as jobs:
        assert counts(db, key) == (15, 5, 0)
        jobs.end(3)
        jobs.end(1, ValueError())
        await jobs.wait_for(5)
        assert len(writes(proxy)) == 1
        assert [proxy.count(word) for word in ("ACK", "NACK", "RESERVE", "BLOCK")] == [1, 1, 1, 0]
        assert counts(db, key) == (11, 5, 1)


@in_asyncio
async def test_an_idle_worker_waits_for_no_more_items_than_it_runs(working, proxy):
    async with working(8, "a"):
        await until(lambda: proxy.count("RESERVE"))
        assert not proxy.count("COUNT")


@in_asyncio
async def test_no_ack_waits_for_a_later_job(working, proxy, db, key):
    async with working(3, "ab") as jobs:
        jobs.end(1)
        await until(lambda: counts(db, key) == (0, 1, 0))
        assert not any(
            bulk("ACK") in data and (bulk("BLOCK") in data or bulk("COUNT") in data) for data in writes(proxy)
        )
        db.lpush(key, *"cdef")
        await jobs.wait_for(3)
        assert counts(db, key) == (2, 3, 0)


@in_asyncio
async def test_requests_merge_while_four_are_in_flight(working, proxy):
    answer = threading.Event()
    async with working(7, ["a"] * 20) as jobs:
        proxy.intercept = lambda data: data if bulk("ACK") not in data or answer.wait(WITHIN) else b""
        for sent in 1, 2, 3, 4, 4, 4, 4:
            jobs.end(1)
            await until(lambda sent=sent: proxy.count("ACK") >= sent)
        answer.set()
        await jobs.wait_for(7)
        assert proxy.count("ACK") == 5


@in_asyncio
async def test_a_stopping_worker_only_acknowledges(working, proxy, db, key):
    async with working(2, "abc") as jobs:
        jobs.queue.stop()
        jobs.end(2)
        await jobs.work
        assert not proxy.count("RESERVE")
        assert counts(db, key) == (1, 0, 0)


@pytest.mark.parametrize("how", ["stop", "cancel"])
@in_asyncio
async def test_items_that_arrive_too_late_are_handed_back(working, proxy, db, key, how):
    answer = threading.Event()
    async with working(2, "abcd") as jobs:
        proxy.intercept = lambda data: data if bulk("ACK") not in data or answer.wait(WITHIN) else b""
        jobs.end(2)
        await until(lambda: proxy.count("RESERVE"))
        jobs.queue.stop()
        if how == "cancel":
            jobs.work.cancel()
        answer.set()
        await asyncio.wait([jobs.work])
        assert not jobs.running
        assert counts(db, key) == (2, 0, 0)
        assert db.execute_command("RESERVE", key, "w", "PX", 1000)[2] == 1


@in_asyncio
async def test_a_loop_is_not_free_before_its_failure_hook_returns(working, proxy):
    async with working(1, "ab", on_failure=lambda *_: None) as jobs:
        jobs.end(1, ValueError())
        await jobs.wait_for(1)
        assert [bulk("RESERVE") in data for data in writes(proxy)] == [False, True]


@in_asyncio
async def test_each_lost_item_of_an_ack_is_reported(working, db, key, caplog):
    async with working(3, "abcdef") as jobs:
        db.execute_command("ACK", key, *list(jobs.running)[:2])
        jobs.end(3)
        await jobs.wait_for(3)
        assert caplog.text.count("was lost") == 2


@in_asyncio
async def test_an_ack_is_repeated_after_its_reserve_has_run(working, proxy, db, key, caplog):
    async with working(1, "a") as jobs:
        proxy.answer("ACK", "-CLUSTERDOWN no leader ", "*-1")
        jobs.end(1)
        await until(lambda: caplog.text or counts(db, key) == (0, 0, 0))
        assert not caplog.text


@in_asyncio
async def test_a_refused_count_or_deadletter_is_done_without(working, proxy, db, key):
    async with working(2, "abcd", retry_delay=600) as jobs:
        proxy.intercept = lambda data: data.replace(b"COUNT", b"WRONG").replace(b"DEADLETTER", b"NOTCOMMAND")
        jobs.end(2, coordd.PermanentError())
        await jobs.wait_for(2)
        await until(lambda: counts(db, key) == (0, 2, 2))


@in_asyncio
async def test_large_items_take_more_commands_but_keep_the_concurrency(working, proxy, monkeypatch):
    monkeypatch.setattr("coordd.asyncio._reserver._MAX_REPLY_BYTES", 250)
    async with working(5, ["a" * 100] * 12) as jobs:
        jobs.end(5)
        await jobs.wait_for(5)
        assert len(writes(proxy)) == 1
        assert (proxy.count("RESERVE"), proxy.count("COUNT")) == (3, 2)


@in_asyncio
async def test_a_job_is_acknowledged_before_the_next_handler_blocks_the_event_loop(proxy, key):
    acks = []

    async def handle(item):
        if item.value == b"first":
            await until(lambda: len(acks) == 3)
            return
        time.sleep(0.3)  # the proxy has a thread
        acks.append(sum(bulk("ACK") in data for data in writes(proxy)))
        if len(acks) == 3:
            queue.stop()

    async with coordd.asyncio.connect(proxy.address) as client:
        queue = client.queue(key)
        await asyncio.gather(*(client.incr(key + "n") for _ in range(4)))  # opens the connections
        await queue.push("first", "a", "b", "c")  # the last two come in one reply
        await queue.work(handle, 4)
    assert acks == [0, 1, 2]
