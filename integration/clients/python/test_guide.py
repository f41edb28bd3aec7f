"""The pytest example of docs/guides/TESTING.md."""

# doc: pytest
import socket
import subprocess
from collections.abc import Iterator

import pytest
import redis


@pytest.fixture
def db() -> Iterator[redis.Redis]:
    with socket.create_server(("127.0.0.1", 0)) as a, socket.create_server(("127.0.0.1", 0)) as b:
        port, peer_port = a.getsockname()[1], b.getsockname()[1]
    command = f"coordd --ephemeral yes --port {port} --peer-addr 127.0.0.1:{peer_port}"
    with subprocess.Popen(command.split(), stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout
            assert server.stdout.readline(), "coordd did not start"  # the banner means that it listens
            with redis.Redis("127.0.0.1", port, decode_responses=True) as client:
                yield client
        finally:
            server.kill()


def test_reminder_is_due_after_a_day(db: redis.Redis) -> None:
    db.execute_command("SCHEDULE", "jobs", "reminder", "DELAY", 86_400_000)
    assert db.llen("jobs") == 0
    db.execute_command("DEBUG", "FAST-FORWARD", 86_400_000)
    assert db.rpop("jobs") == "reminder"
    # end
