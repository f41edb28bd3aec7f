"""The package's logger."""

import asyncio
import contextlib
import functools
import logging
import sys
from typing import Any


class _Logger(logging.LoggerAdapter[logging.Logger]):
    """Leaves the call to a greenlet if the running event loop must not take logging's locks."""

    def log(self, level: int, msg: object, *args: object, **kwargs: Any) -> None:
        if not (deferred := getattr(asyncio._get_running_loop(), "deferred_logs", None)):
            self.logger.log(level, msg, *args, stacklevel=2, **kwargs)
            return
        error = sys.exception() if kwargs.get("exc_info") is True else kwargs.get("exc_info")
        with contextlib.suppress(asyncio.QueueFull):
            deferred.put_nowait(functools.partial(self.logger.log, level, msg, *args, exc_info=error))


log = _Logger(logging.getLogger("coordd"))
