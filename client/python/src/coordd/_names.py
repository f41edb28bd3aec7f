"""Default names of owners, leases, candidates and workers."""

import os
import secrets
import socket


def process_name() -> str:
    """Returns a new name that tells an operator where to find this process.

    Its random part makes it unique by itself, since containers can share a host name and a process ID.
    """
    return f"{socket.gethostname()}:{os.getpid()}:{secrets.token_hex(10)}"
