"""What new connections cost the event loop."""

import asyncio
import importlib.metadata

import pytest
from support import WITHIN, done, in_asyncio

import coordd


@in_asyncio
async def test_a_connection_reads_no_package_metadata(connect, proxy, key, monkeypatch):
    async with connect(proxy.address) as client:
        lookups = []
        monkeypatch.setattr(importlib.metadata, "version", lambda name: lookups.append(name) or "1")
        proxy.recover()
        await done(client.incr(key + "n"))
        await done(client.fenced_lock(key))
        await done(client.pubsub().subscribe(key))
        assert not lookups


@in_asyncio
async def test_calls_do_not_each_dial_a_dead_node(proxy, key, monkeypatch):
    dials = []

    async def refuse(*address, **_):
        dials.append(address)
        raise ConnectionRefusedError

    async with coordd.asyncio.connect(proxy.address, timeout=WITHIN) as client:
        with monkeypatch.context() as dead:
            dead.setattr(asyncio, "open_connection", refuse)
            proxy.recover()
            calls = asyncio.gather(*(client.incr(key) for _ in range(50)))
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(asyncio.shield(calls), 0.1)  # long enough for several retries of each
        assert max(await calls) == 50
        assert len(dials) < 25
