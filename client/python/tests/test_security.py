"""TLS and ACL users."""

import os
import ssl
import threading

import pytest
import redis
from support import WITHIN, eventually, in_asyncio

import coordd


@pytest.fixture
def tls(nodes):
    """The address of a node that requires a client certificate, and the options for it."""
    files = {"ssl_ca_certs": "TEST_CA", "ssl_certfile": "TEST_CERT", "ssl_keyfile": "TEST_KEY"}
    return os.environ["TEST_TLS_NODE"], {"ssl": True, **{name: os.environ[var] for name, var in files.items()}}


def test_tls(tls, key):
    address, options = tls
    with coordd.connect(address, **options) as db, db.fenced_lock(key + "lock") as lock:
        assert lock.fence("INCR", key) == 1
        assert db.transaction(lambda pipe: (pipe.multi(), pipe.incr(key)), key) == [2]
    with pytest.raises(coordd.UnavailableError, match=r"(?i)certificate"):
        coordd.connect(address, **{**options, "ssl_ca_certs": None})


@in_asyncio
async def test_tls_in_asyncio(tls, key):
    address, options = tls
    async with coordd.asyncio.connect(address, **options) as db, db.pipeline() as pipe:
        assert await db.incr(key) == 1
        await pipe.watch(key)
        assert await pipe.get(key) == b"1"


def test_a_user_needs_only_its_own_commands_and_keys(nodes, db, options, key):
    user = key[1:-1]
    db.execute_command("ACL", "SETUSER", user, "on", ">secret", f"~{key}*", "+lock", "+unlock", "+fence", "+incr")
    with pytest.raises(redis.RedisError, match="invalid username-password"):
        coordd.connect(nodes[0], username=user, password="wrong", **options)
    with coordd.connect(nodes[0], username=user, password="secret", **options) as client:
        with client.fenced_lock(key + "lock", wait=WITHIN) as lock:
            assert lock.fence("INCR", key) == 1
        with pytest.raises(redis.exceptions.NoPermissionError):
            client.execute_command("INCR", "other")


def test_a_restricted_user_leaves_a_frozen_node(nodes, db, proxy, key):
    user = key[1:-1]
    db.execute_command("ACL", "SETUSER", user, "on", ">secret", f"~{key}*", "+incrby")
    with coordd.connect(nodes[1]) as other:
        eventually(lambda: user in other.acl_users() or user.encode() in other.acl_users())
    with coordd.connect([proxy.address, nodes[1]], username=user, password="secret") as client:
        proxy.silent = True
        assert client.incr(key) == 1


@in_asyncio
async def test_certificates_are_reloaded_beside_the_event_loop(tls, key, monkeypatch):
    address, options = tls
    threads = []
    load = ssl.SSLContext.load_cert_chain

    def record(*args, **kwargs):
        threads.append(threading.current_thread())
        load(*args, **kwargs)

    monkeypatch.setattr("coordd._tls._RELOAD_AFTER", 0)
    async with coordd.asyncio.connect(address, **options) as db:
        monkeypatch.setattr(ssl.SSLContext, "load_cert_chain", record)
        assert await db.incr(key) == 1
    assert threading.current_thread() not in eventually(lambda: threads)
