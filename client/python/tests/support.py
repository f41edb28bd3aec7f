"""Helpers of the tests."""

import asyncio
import contextlib
import functools
import inspect
import os
import socket
import threading
import time

import redis

from coordd._protocol import fields

WITHIN = 20  # seconds; only a failing test waits that long


def eventually(check):
    deadline = time.monotonic() + WITHIN
    while not (result := check()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.02)
    return result


def in_asyncio(test):
    @functools.wraps(test)
    def run(*args, **kwargs):
        asyncio.run(test(*args, **kwargs))

    return run


def info(db, *command):
    return fields(db.execute_command(*command) or [])


def is_blocked(name):
    """Whether a connection of that name is blocked at any node."""
    for node in os.environ["TEST_NODES"].split(","):
        with redis.Redis.from_url(f"redis://{node}") as plain:
            if any(client["name"] == name and "b" in client["flags"] for client in plain.client_list()):
                return True
    return False


async def done(result):
    """Lets one test use either interface."""
    return await result if inspect.isawaitable(result) else result


async def until(check):
    await asyncio.to_thread(eventually, check)


def bulk(name):
    return b"$%d\r\n%s\r\n" % (len(name), name.encode())


class Proxy:
    """Passes connections on to a node and injects faults. It hides the other nodes."""

    def __init__(self, node):
        host, port = node.rsplit(":", 1)
        self.node = host, int(port)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        self._sockets = []
        self._faults = []
        self.hides_nodes = True
        self.routes = b"-NOPERM hidden\r\n"  # the reply to ROUTES
        self.silent = False  # drops everything
        self.intercept = lambda data: data  # may change a request, or block its connection
        self.delayed = []
        self.requests = []
        self.connections = 0
        self.open = set()  # the connections of clients

    def __enter__(self):
        threading.Thread(target=self._accept, daemon=True).start()
        return self

    def __exit__(self, *_):
        _close(self._listener, *self._sockets)
        assert not self._faults, "a fault was not injected"

    def count(self, word):
        return sum(data.count(bulk(word)) for data in self.requests)

    def lose_reply(self, command):
        """Lets the next such command run, and closes its connection instead of passing on the reply."""
        self._faults.append((bulk(command), "lose"))

    def delay(self, command):
        """Keeps the next such command in delayed, and closes its connection."""
        self._faults.append((bulk(command), "delay"))

    def answer(self, command, *replies):
        """Answers the next request that holds the command, without running it."""
        self._faults.append((bulk(command), "".join(f"{reply}\r\n" for reply in replies).encode()))

    def recover(self):
        """Ends the silence. The connections that have lost data break."""
        _close(*self._sockets)
        self.silent = False

    def deliver_delayed(self):
        with socket.create_connection(self.node) as node:
            node.sendall(self.delayed.pop())
            return node.recv(4096)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, node = self._listener.accept()[0], socket.create_connection(self.node)
                self.connections += 1
                self.open.add(client)
                self._sockets += client, node
                losing = threading.Event()
                for direction in self._requests, self._replies:
                    threading.Thread(target=direction, args=(client, node, losing), daemon=True).start()

    def _requests(self, client, node, losing):
        with contextlib.suppress(OSError):
            while data := client.recv(1 << 16):
                self.requests.append(data)
                data = self.intercept(data)
                fault = self._faults.pop(0)[1] if self._faults and self._faults[0][0] in data else None
                if self.hides_nodes and (bulk("SENTINEL") in data or bulk("NODES") in data):
                    fault = b"-NOPERM hidden\r\n"
                if bulk("ROUTES") in data:
                    fault = self.routes
                if fault == "delay":
                    self.delayed.append(data)
                    break
                if fault == "lose":
                    losing.set()
                    node.sendall(data + b"ECHO done\r\n")
                elif fault:
                    client.sendall(fault)
                elif not self.silent:
                    node.sendall(data)
        _close(client, node)
        self.open.discard(client)

    def _replies(self, client, node, losing):
        lost = b""
        with contextlib.suppress(OSError):
            while data := node.recv(1 << 16):
                if self.silent:
                    continue
                if not losing.is_set():
                    client.sendall(data)
                    continue
                lost += data
                if bulk("done") in lost:  # after MONITOR, more lines may follow it
                    break
        _close(client, node)


def _close(*sockets):
    for sock in sockets:
        with contextlib.suppress(OSError):
            sock.shutdown(socket.SHUT_RDWR)
        sock.close()
