"""Whether the exception that ends a with block means that a service has failed."""

import signal

from ..errors import StoppedError
from ._verdict import Verdict

_CLEAN_EXITS = (None, 0, 128 + signal.SIGTERM, 128 + signal.SIGINT)  # the last two are those of a requested stop


def failure_of(error: BaseException | None) -> str | None:
    """Returns the reason to record, or None for a clean exit."""
    return Verdict.of(error).reason if error is not None and _is_failure(error) else None


def _is_failure(error: BaseException) -> bool:
    """KeyboardInterrupt and cancellation ask for a stop, and so are no Exception."""
    if isinstance(error, BaseExceptionGroup):
        return any(map(_is_failure, error.exceptions))
    if isinstance(error, SystemExit):
        return error.code not in _CLEAN_EXITS
    return isinstance(error, Exception) and not isinstance(error, StoppedError)
