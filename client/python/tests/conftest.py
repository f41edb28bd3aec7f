"""Fixtures. TestPythonPackage in integration/clients starts the nodes, and names them in the environment."""

import contextlib
import os
import secrets
import signal

import pytest
import redis
from support import WITHIN, Proxy, done

import coordd

signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job starts with it ignored

PROTOCOLS = [{}, {"protocol": 3}] if redis.VERSION >= (5,) else [{}]


@pytest.fixture(autouse=True)
def time_limit():
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail("the test hangs"))
    signal.alarm(2 * WITHIN)
    yield
    signal.alarm(0)


@pytest.fixture(scope="session")
def nodes():
    """The addresses of three nodes with three groups."""
    if "TEST_NODES" not in os.environ:
        pytest.exit("run these tests with: go test ./integration/clients -run TestPythonPackage")
    return os.environ["TEST_NODES"].split(",")


@pytest.fixture
def db(nodes):
    with coordd.connect(nodes, decode_responses=True) as client:
        yield client


@pytest.fixture(
    params=[{**protocol, "decode_responses": decode} for protocol in PROTOCOLS for decode in (False, True)], ids=str
)
def options(request):
    """Each way in which replies can be represented."""
    return request.param


@pytest.fixture
def key():
    """A new name, which is also a hash tag."""
    return "{" + secrets.token_hex(6) + "}"


@pytest.fixture
def proxy(nodes):
    with Proxy(nodes[0]) as proxy:
        yield proxy


@pytest.fixture
def proxied(proxy):
    """A client that reaches the cluster only through the proxy."""
    with coordd.connect(proxy.address, decode_responses=True) as client:
        yield client


@pytest.fixture(params=[coordd, coordd.asyncio], ids=["sync", "asyncio"])
def api(request):
    return request.param


@pytest.fixture
def connect(api):
    """Connects through either interface, in an async with."""

    @contextlib.asynccontextmanager
    async def connected(addresses, **options):
        client = await done(api.connect(addresses, **options))
        try:
            yield client
        finally:
            await done(client.close())

    return connected
