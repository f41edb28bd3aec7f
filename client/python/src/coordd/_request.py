"""A request, and what each reply or failure means for it. Nothing here does I/O."""

import dataclasses
from collections.abc import Sequence
from typing import Any, Self

import redis

from . import _protocol as protocol
from ._protocol import Args, code_of, message_of
from .errors import ClosedError, UnavailableError, UnknownOutcomeError


@dataclasses.dataclass(slots=True)
class Request:
    """A command, or a transaction if args is EXEC. The command's name is an upper-case str."""

    args: Args
    queued: Sequence[Args] | None = None  # between MULTI and EXEC
    wrap: bool = True  # in ONCE
    idempotent: bool = False  # may be repeated without ONCE
    route_key: str | None = None  # if set, it may go to that key's leader, with the rest of its pipeline
    ordered: bool = True  # the earlier requests of its pipeline must not run after it
    resolved: bool = False  # an XREAD whose positions were looked up
    lent: Any = None  # a Session of the caller's
    session: bytes = b""
    seq: int = 0
    may_have_run: bool = False  # in an attempt that got no answer
    done: bool = False
    reply: Any = None  # until done, the last failure
    connection: Any = None  # of a successful WATCH, for the caller to keep

    @classmethod
    def transaction(cls, queued: Sequence[Args]) -> Self:
        """If a command ends it early, ONCE would not cover those that run, so it is not repeated."""
        return cls(("EXEC",), queued, wrap=not any(args[0] in ("DISCARD", "EXEC") for args in queued))

    @property
    def may_have_run_twice(self) -> bool:
        return self.may_have_run and not self.wrap

    def commands(self, acked: int) -> list[Args]:
        last = (b"ONCE", self.session, self.seq, acked, *self.args) if self.wrap else self.args
        return [last] if self.queued is None else [("MULTI",), *self.queued, last]

    def finish(self, reply: Any) -> None:
        self.done, self.reply = True, protocol.typed(reply)

    def give_up(self, closed: bool = False) -> None:
        cause = self.reply
        name, why = self.args[0], message_of(cause) or cause or "all connections were busy"
        if self.may_have_run and not self.idempotent:
            self.finish(UnknownOutcomeError(f"{name} ran once or not at all: {why}"))
        elif closed:
            self.finish(ClosedError("the client was closed during the call"))
        elif code_of(cause) == "OOM":
            self.finish(cause)
            return
        else:
            self.finish(UnavailableError(f"no node served {name}: {why}"))
        self.reply.__cause__ = cause

    def fail(self, error: Exception, may_have_run: bool) -> None:
        """Records a failed attempt, which ends the request if it cannot be repeated."""
        self.reply = error
        self.may_have_run |= may_have_run
        if may_have_run and not self.wrap and not self.idempotent:
            self.give_up()

    def receive(self, replies: list[Any]) -> None:
        """Takes the replies to the commands of one attempt."""
        reply = replies[-1]
        if not isinstance(reply, redis.ResponseError):
            self.done, self.reply = True, reply
            return
        if code_of(reply) == "EXECABORT":
            first = next(filter(code_of, replies))
            if not self.may_have_run or code_of(first) in protocol.TEMPORARY:
                reply = first
        code = protocol.cluster_code(self.args, reply)
        if self.wrap and self.needs_bare(reply):
            self.wrap = False
            self.may_have_run &= code != "CROSSSLOT"  # earlier attempts were refused too
            self.fail(reply, self.may_have_run)
        elif (
            code in protocol.TEMPORARY
            or (code == "UNBLOCKED" and self.args[0] == "CHANGES")
            or (self.wrap and message_of(reply).startswith("OOM ONCE "))
        ):
            self.fail(reply, may_have_run=False)
        elif code == "UNKNOWN":
            self.fail(reply, may_have_run=True)
        elif code in ("EXECABORT", "NOPERM", "STALE") and self.may_have_run and not self.idempotent:
            self.reply = reply
            self.give_up()
        else:
            self.finish(reply)

    def needs_bare(self, reply: Any) -> bool:
        """Whether reply says that the command can run only without ONCE."""
        message = message_of(reply)
        if message.startswith("CROSSSLOT"):
            return protocol.may_span_groups(self.args)
        return message.startswith("ERR ONCE cannot wrap") or (self.idempotent and message.startswith("OOM ONCE "))


def keep_order(requests: list[Request]) -> None:
    """Gives up the failed requests of a pipeline that a later write has overtaken.

    A redirected request belongs to another group than the later write, so their order is not observable.
    """
    overtaken = False
    for request in reversed(requests):
        if request.done:
            failed = isinstance(request.reply, Exception) and not protocol.is_script(request.args)
            overtaken |= request.ordered and not request.idempotent and not failed
        elif overtaken and code_of(request.reply) in ("BUSY", "CLUSTERDOWN", "OOM", "TRYAGAIN", "UNKNOWN"):
            request.give_up()
