"""Wrong options are refused by name."""

import inspect
import time

import pytest
from support import done, in_asyncio, info

import coordd

WRONG = {"a number": 2.5, "a text": "3", "a flag": True, "an object": object()}


async def use(result):
    """Some calls do nothing until they are entered or iterated."""
    result = await done(result)
    for start in "__enter__", "__aenter__", "__next__", "__anext__":
        if hasattr(result, start):
            await done(getattr(result, start)())


def fits(parameter, description):
    accepted = {"a number": "float", "a text": "str", "a flag": "bool"}.get(description)
    return accepted is not None and accepted in str(parameter.annotation)


@in_asyncio
async def test_every_option_refuses_the_wrong_types(connect, nodes, key):
    async with connect(nodes) as client:
        pool, queue = client.pool(key), client.queue(key + "q")
        calls = [
            (client.fenced_lock, key), (client.lease,), (client.election, key), (client.queue, key),
            (client.watch_key, key), (client.watch_prefix, key), (pool.register, "a"), (pool.pick,), (pool.pick_least,),
            (pool.call, print), (queue.schedule, "a"), (queue.set_limits,), (queue.push_unique, "a"),
            (queue.work, print),
        ]  # fmt: skip
        for method, *args in calls:
            parameters = list(inspect.signature(method).parameters.values())[len(args) :]
            required = {"id": "a"} if method == queue.push_unique else {}
            for parameter in parameters:
                for description, value in WRONG.items():
                    if not fits(parameter, description):
                        with pytest.raises((TypeError, ValueError), match=parameter.name):
                            await use(method(*args, **required | {parameter.name: value}))


@pytest.mark.parametrize("option", ["ssl", "routing", "decode_responses"])
def test_a_text_is_no_flag(nodes, option):
    with pytest.raises(TypeError, match=option):
        coordd.connect(nodes, **{option: "false"})


def test_at_takes_a_timestamp_in_seconds(db, key):
    queue, tomorrow = db.queue(key), time.time() + 86400
    for name, value in ("at", tomorrow * 1000), ("at", 86400), ("at", float("nan")), ("delay", tomorrow):
        with pytest.raises(ValueError, match=f"^{name} must"):
            queue.schedule("a", **{name: value})
    queue.schedule("a", at=tomorrow)
    assert 86_000_000 < info(db, "QUEUEINFO", key)["next-ms"] < 86_500_000


def test_a_repeating_schedule_is_declared_once(db, key):
    queue, ids = db.queue(key), set()
    for day in range(2):
        ids.add(queue.schedule("b", at=4e9 + 86400 * day, every=86400))
        for times in {"cron": "@daily"}, {"cron": "@hourly"}, {"cron": "@daily", "tz": "Asia/Tokyo"}, {"every": 3600}:
            ids |= {queue.schedule(item, **times) for item in ("é", "é".encode(), "b")}
        queue.schedule("once", delay=3600)
    assert info(db, "QUEUEINFO", key)["scheduled"] == 11
    assert ids >= {"90e85fcf99f2cfdc2b55", "17621bb3410a0aaab2bd"}  # as in the other packages
