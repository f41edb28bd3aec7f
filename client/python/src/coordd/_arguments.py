"""Refuses an argument of the wrong type by its name."""

from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from numbers import Integral, Real
from typing import Any, NamedTuple


class Kind(NamedTuple):
    description: str
    accepts: Callable[[Any], bool]


def _instance(description: str, *types: type) -> Kind:
    return Kind(description, lambda value: isinstance(value, types) and not isinstance(value, bool))


COUNT = _instance("an integer", int, Integral)
DURATION = _instance("a number of seconds or a timedelta", float, int, timedelta, Real)
FLAG = Kind("True or False", lambda value: value in (True, False))
FUNCTION = Kind("a function", callable)
NUMBER = _instance("a number", float, int, Real)
SUBJECT = _instance("a string", str, bytes, int)
TEXT = _instance("a string", str, bytes)
TEXTS = _instance("a list of strings", Iterable)
TIME = _instance("a datetime or a Unix time in seconds", datetime, Real)


def require(kind: Kind, **arguments: object) -> None:
    """None passes, since it stands for an option's default."""
    for name, value in arguments.items():
        if value is not None and not kind.accepts(value):
            raise TypeError(f"{name} must be {kind.description}, not {value!r}")


def require_counts(least: int, **arguments: int | None) -> None:
    require(COUNT, **arguments)
    for name, value in arguments.items():
        if value is not None and value < least:
            raise ValueError(f"{name} must be at least {least}, not {value!r}")


def require_lease(lease: object, lease_class: type) -> None:
    if lease is not None:
        require(_instance("a Lease of the same interface", lease_class), lease=lease)
