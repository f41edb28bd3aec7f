"""The exceptions that coordd adds to those of redis-py. Those that it raises derive from redis.RedisError."""

from datetime import timedelta

import redis

_CENTURY = 100 * 366 * 24 * 3600


def _check_delay(delay: float) -> None:
    try:
        if 0 <= delay <= _CENTURY:
            return
    except TypeError:
        raise TypeError(f"delay must be a number of seconds or a timedelta, not {delay!r}") from None
    raise ValueError(f"delay must be a number of seconds, from 0 to 100 years, not {delay!r}")


class UnavailableError(redis.ConnectionError):
    """No node served the command in time. It did not run, or is safe to repeat."""


class UnknownOutcomeError(redis.RedisError):
    """The command ran once or not at all.

    It is not a ConnectionError, so that code that retries those does not repeat the write.
    """


class ServerTooOldError(redis.RedisError):
    """The server must be upgraded to coordd 0.9.0 or later, and reach feature version 9. The command did not run."""


class ClosedError(redis.RedisError):
    """The client was closed."""


class StoppedError(redis.RedisError):
    """The election was stopped before this candidate was elected."""


class HeldError(redis.RedisError):
    """Another owner held the lock for as long as the caller would wait."""


class LostError(redis.RedisError):
    """A lock, lease or reservation has ended, or could not be renewed in time."""


class NoMemberError(redis.RedisError):
    """The pool is empty or has no member in rotation."""


class FencedError(redis.ResponseError):
    """The write was rejected because its fencing token is stale."""


class DeadlockError(redis.ResponseError):
    """Waiting for the lock would deadlock."""


class NoLeaseError(LostError, redis.ResponseError):
    """The server does not have the lease."""


class PermanentError(Exception):
    """A queue handler raises it to have its item dead-lettered at once."""


class RetryAfterError(Exception):
    """A queue handler raises it to have its item retried after delay seconds. The try counts."""

    def __init__(self, delay: float | timedelta, message: str = "") -> None:
        self.delay = delay.total_seconds() if isinstance(delay, timedelta) else delay
        _check_delay(self.delay)
        super().__init__(self.delay, message)

    def __str__(self) -> str:
        return str(self.args[1] or f"the handler asked for a retry after {self.delay:g} s")


class PostponeError(Exception):
    """A queue handler raises it to put its item off for delay seconds, without using a try."""

    def __init__(self, delay: float | timedelta) -> None:
        self.delay = delay.total_seconds() if isinstance(delay, timedelta) else delay
        _check_delay(self.delay)
        super().__init__(self.delay)

    def __str__(self) -> str:
        return f"the handler postponed its job by {self.delay:g} s"


class CrashError(Exception):
    """What on_failure gets for an item that was dead-lettered because its workers kept dying."""


class TimeLimitError(TimeoutError):
    """What on_failure gets when a queue handler has reached the timeout of its queue."""
