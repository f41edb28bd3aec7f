"""The exceptions that coordd adds to those of redis-py. All derive from redis.RedisError."""

import redis


class UnavailableError(redis.ConnectionError):
    """No node served the command in time. It did not run, or is safe to repeat."""


class UnknownOutcomeError(redis.RedisError):
    """The command ran once or not at all.

    It is not a ConnectionError, so that code that retries those does not repeat the write.
    """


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
