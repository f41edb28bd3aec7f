"""What a handler's exception means for its job. A wrapped or grouped one counts as what it contains."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Self

from ..errors import PermanentError, PostponeError, RetryAfterError

_MAX_REASON_LENGTH = 600  # a little more than the server keeps


@dataclass(frozen=True)
class Verdict:
    reason: str
    is_permanent: bool = False
    is_postponement: bool = False
    delay: float | None = None  # that the handler has asked for

    @classmethod
    def of(cls, error: BaseException) -> Self:
        reason = "; ".join(dict.fromkeys(map(_describe, _walk(error, _contents))))[:_MAX_REASON_LENGTH]
        errors = _walk(error, _deciding_contents)
        delay = max((each.delay for each in errors if isinstance(each, RetryAfterError)), default=None)
        is_permanent = any(isinstance(each, PermanentError) for each in errors)
        if is_permanent or delay is not None:
            return cls(reason, is_permanent=is_permanent, delay=delay)
        delay = _postponement(error)
        return cls(reason, is_postponement=delay is not None, delay=delay)


def _postponement(error: BaseException) -> float | None:
    """Returns the longest delay if error contains nothing but postponements, whatever caused those."""

    def contents(each: BaseException) -> Sequence[BaseException]:
        return each.exceptions if isinstance(each, BaseExceptionGroup) else _deciding_contents(each)

    innermost = [each for each in _walk(error, contents) if not contents(each)]
    delays = [each.delay for each in innermost if isinstance(each, PostponeError)]
    return max(delays) if delays and len(delays) == len(innermost) else None


def _deciding_contents(error: BaseException) -> Sequence[BaseException]:
    """The cause of a handler's decision only explains it."""
    return [] if isinstance(error, PermanentError | RetryAfterError | PostponeError) else _contents(error)


def _contents(error: BaseException) -> Sequence[BaseException]:
    """Leaves out __context__, which is only what was being handled when error was raised."""
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
    return members if error.__cause__ is None else (*members, error.__cause__)


def _walk(error: BaseException, contents: Callable[[BaseException], Sequence[BaseException]]) -> list[BaseException]:
    """Returns error and all that it contains, depth first. Each appears once, also in a cycle."""
    found: dict[int, BaseException] = {}
    pending = [error]
    while pending:
        each = pending.pop()
        if id(each) not in found:
            found[id(each)] = each
            pending += reversed(contents(each))
    return list(found.values())


def _describe(error: BaseException) -> str:
    try:
        message = str(error)
    except Exception:
        message = "(its __str__ failed)"
    return f"{type(error).__name__}: {message}".removesuffix(": ")
