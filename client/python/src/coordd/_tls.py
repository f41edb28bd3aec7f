"""The TLS context of a client."""

import asyncio
import math
import ssl
import time

import redis.asyncio

from ._config import Config
from ._native import start_thread

_RELOAD_AFTER = 60.0
_RETRY_AFTER = 1.0


class Certificates:
    """Loading them is slow, so connections share them until the files may have changed. Any thread may use it."""

    def __init__(self, config: Config) -> None:
        self._options = {name: value for name, value in config.options.items() if name.startswith("ssl_")}
        self._context: ssl.SSLContext | None = None
        self._error: OSError | None = None  # of the last load
        self._load_at = -math.inf if config.options.get("ssl") else math.inf

    def context(self) -> ssl.SSLContext | None:
        """Returns None without TLS. An event loop waits only for the first load."""
        if time.monotonic() >= self._load_at:
            if asyncio._get_running_loop() and (self._context or self._error):
                self._load_at = time.monotonic() + _RELOAD_AFTER
                start_thread(self._load)
            else:
                self._load()
        if error := self._error:
            raise redis.ConnectionError(f"loading the certificates failed: {error}") from error
        return self._context

    def _load(self) -> None:
        try:
            self._context = redis.asyncio.SSLConnection(**self._options).ssl_context.get()
            self._error = None
        except OSError as error:
            self._error = error
        self._load_at = time.monotonic() + (_RETRY_AFTER if self._error else _RELOAD_AFTER)
