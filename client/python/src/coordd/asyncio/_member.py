"""Registration in a pool. It uses the same commands as the Go client and "coordd register"."""

import asyncio
import contextlib
import os
import socket
import time
from typing import Any, Self

import redis

from .._arguments import NUMBER, require, require_lease
from .._log import log
from .._protocol import GRACE, Duration, code_of, fields, millis, seconds, text
from .._renewer import COMMITTED
from .._request import Request
from .._sender import Sender
from .._sessions import Session
from ..errors import ClosedError, LostError, NoLeaseError
from ._failure import failure_of
from ._health import Health
from ._heartbeat import Heartbeat
from ._held import DEFAULT_TTL, GONE, clean_up
from ._lease import Lease

_NO_LEASE = "0"


async def _cancel(task: "asyncio.Task[None] | None") -> None:
    if task and task.cancel():
        await asyncio.wait([task])


class Member:
    """A registration that is kept alive until leave.

    It is attached to a lease, which tells it from a successor of the same name. It also has a TTL, so that it
    expires even after an operator's ZADD has detached it.
    """

    def __init__(
        self,
        sender: Sender,
        pool: str,
        name: str,
        weight: float | None,
        ttl: Duration | None,
        lease: Lease | None,
        health: Health,
    ) -> None:
        require(NUMBER, weight=weight)
        require_lease(lease, Lease)
        if lease and ttl is not None:
            raise ValueError("ttl and lease cannot both be given")
        self._sender, self._pool, self._name, self._weight = sender, pool, name, weight
        self._ttl = lease._ttl if lease else DEFAULT_TTL if ttl is None else seconds(ttl)
        self._ttl_ms = millis("ttl", self._ttl)
        self._callers_lease = lease
        # A lease of its own is renewed by the heartbeat. Unlike a Lease, it continues after a long outage.
        self._lease_id = lease.id if lease else ""
        self._health = health
        self._session = Session()  # of its additions and removals, so that a late one cannot undo a later one
        self._registered = False  # until leave, also while its check keeps it out
        self._has_joined = False  # in this registration; if so, another member of its name is a successor
        self._turn = asyncio.Lock()  # of rejoin and leave
        self._checks: asyncio.Task[None] | None = None
        self._down_ms = 0  # of the mark that it had when it left; -1 if that was permanent
        self._mark_reason = b""  # empty if it had none
        self._heartbeat: asyncio.Task[None] | None = None
        self._repairing = asyncio.Lock()  # heartbeats overlap, but only one may grant or add
        self._extended = False  # by the last heartbeat
        self._confirmed = 0.0  # when the newest heartbeat that succeeded began
        self._failure = ""  # of the last heartbeat since then
        self.error: redis.RedisError | None = None
        """Why the member may be out of the pool."""

    async def _start(self) -> Self:
        if self._registered:
            return self
        self._registered, self.error = True, None
        try:
            await asyncio.sleep(0)  # an earlier leave takes its turn in a task, which must come first
            async with self._turn:
                self._has_joined = False
                await self._health.begin()
                await self._follow_health()
                if self._callers_lease:
                    self._callers_lease._on_failure.add(self.fail)
                if self._health.check:
                    self._checks = self._sender.nodes.spawn(self._keep_checking())
        except BaseException:
            self._registered, self.error = False, LostError(f"{self._name!r} is not in the pool {self._pool!r}")
            raise
        return self

    async def _keep_checking(self) -> None:
        while not (self._callers_lease and self._callers_lease._over):
            await self._health.update()
            try:
                await self._follow_health()
            except redis.RedisError as error:  # the next check repeats it
                self.error = error
                log.warning("updating %r in %r after its health check failed: %s", self._name, self._pool, error)

    async def _follow_health(self) -> None:
        if not (problem := self._health.problem):
            if not self._heartbeat:
                await self._join()
            return
        if self._heartbeat or not self.error:
            log.warning("%r is out of the pool %r: %s", self._name, self._pool, problem)
        self.error = LostError(problem)
        if heartbeat := self._heartbeat:
            self._heartbeat = None
            await _cancel(heartbeat)
            await self._remove()
        await self._record_failure(problem)

    async def _join(self) -> None:
        began = time.monotonic()
        if self._callers_lease:
            self._callers_lease._check()
        else:
            await self._grant()
        # Slow commands may delay the add beyond the lease's TTL.
        renewals = Heartbeat(self._ttl, lambda: self._renew_lease(self._lease_id), self._report)
        renewing = self._sender.nodes.spawn(renewals.run(began, None))
        try:
            if not self._has_joined or await self._removed():
                await self._add()
            self._has_joined = True
        except BaseException:
            withdrawing = self._sender.nodes.spawn(self._remove_under(self._lease_id))  # the add may still arrive
            withdrawing.add_done_callback(lambda task: task.cancelled() or task.exception())
            raise
        finally:
            renewing.cancel()
        self._heartbeat, self.error = self._sender.nodes.spawn(self._keep(began)), None
        self._confirmed, self._failure = began, ""

    async def _grant(self) -> None:
        label = f"{socket.gethostname()}:{os.getpid()} register {self._pool} {self._name}".encode()[:256]
        grant = ("LEASE", "GRANT", self._ttl_ms, "NAME", label.decode(errors="ignore"))
        self._lease_id = text(await self._sender.call_reserved(*grant))  # a duplicate expires

    async def _add(self) -> None:
        to_set = ("SADD", self._pool, self._name)
        to_sorted_set = ("ZADD", self._pool, 1 if self._weight is None else self._weight, self._name)
        first, second = (to_set, to_sorted_set) if self._weight is None else (to_sorted_set, to_set)
        try:
            await self._add_with(first)
        except redis.ResponseError as error:
            if isinstance(error, NoLeaseError) and self._callers_lease:
                self._callers_lease._lose(GONE)
            if code_of(error) != "WRONGTYPE":
                raise
            if self._weight not in (None, 1):
                raise redis.ResponseError(
                    f"WRONGTYPE the pool {self._pool!r} takes no weight, because it is not a sorted set. If it was "
                    "created without weights, 'coordd pool convert' or POOLCONVERT converts it and keeps its members' "
                    "expiry"
                ) from error
            await self._add_with(second)
        self._down_ms = 0
        self._extended = await self._extend()

    async def _add_with(self, add: tuple[Any, ...]) -> None:
        add = ("LEASE", "DO", self._lease_id, *add)
        if not self._down_ms:
            await self._send_in_order(*add)
            return
        # In one step, so that no client picks it between the two.
        mark = ("PICKMARK", self._pool, self._name, "DOWN", *(("PX", self._down_ms) if self._down_ms > 0 else ()))
        if self._mark_reason:
            mark = (*mark, "REASON", self._mark_reason)
        for reply in await self._sender.result(Request(("EXEC",), [add, mark], lent=self._session)):
            if isinstance(reply, Exception):
                raise reply

    async def _send_in_order(self, *args: Any) -> Any:
        """Once this has run, no earlier addition or removal can."""
        return await self._sender.result(Request(args, idempotent=True, lent=self._session))

    async def _extend(self) -> bool:
        """Resets the member's TTL. Returns False if it is absent or a successor's, or if the user may not."""
        reply = await self._extend_under(self._lease_id)
        if reply == COMMITTED:  # which does not tell whether it is still attached
            detached = self._sender.nodes.spawn(self._extend_under(_NO_LEASE))
            detached.add_done_callback(lambda task: task.cancelled() or task.exception())
        return bool(reply or await self._extend_under(_NO_LEASE))

    async def _extend_under(self, lease_id: str) -> Any:
        command = "PEXPIREMEMBER", self._pool, self._name, self._ttl_ms, "LEASE", lease_id
        try:
            return await self._sender.renewer.renew(command)
        except redis.exceptions.NoPermissionError:
            return None

    async def _removed(self) -> bool:
        """A user without PTTL finds that out by setting the TTL, even if it is a successor's."""
        with contextlib.suppress(redis.exceptions.NoPermissionError):
            return bool(await self._sender.call_reserved("PTTL", self._pool, self._name) == -2)
        command = "PEXPIREMEMBER", self._pool, self._name, self._ttl_ms
        try:
            return not await self._sender.renewer.renew(command, early=False)
        except redis.exceptions.NoPermissionError:
            return False

    async def _renew_lease(self, lease_id: str) -> bool:
        return bool(self._callers_lease or await self._sender.renewer.renew(("LEASE", "RENEW", lease_id)))

    async def _beat(self) -> None:
        """Leaves a member that is in the pool as it is, with its weight and lease."""
        began, lease_id = time.monotonic(), self._lease_id
        has_lease, extended = await asyncio.gather(self._renew_lease(lease_id), self._extend())
        was_extended, self._extended = self._extended, extended
        cause, added = self._cause_of_loss(has_lease), False
        with contextlib.ExitStack() as cleanup:
            if was_extended and not extended:  # slow commands can delay the repair, but must not delay the news
                loss = LostError(f"the registration has ended: {cause}")
                cleanup.callback(asyncio.get_running_loop().call_later(self._ttl / 6, self._report, loss).cancel)
            if not has_lease or not extended:
                added = await self._repair(None if has_lease else lease_id)
        self._confirmed = max(self._confirmed, began)
        if added:
            raise LostError(f"the member was removed, and has been added again: {cause}")

    def _cause_of_loss(self, has_lease: bool) -> str:
        """Explains why the member is missing. Within a TTL of a confirmed heartbeat, it cannot have expired."""
        if time.monotonic() - self._confirmed >= self._ttl:
            failure = self._failure or "no node answered, or this process was paused"
            return f"no heartbeat was confirmed within its TTL of {self._ttl:g} s: {failure}"
        return "another client removed or replaced it" if has_lease else "another client revoked its lease"

    async def _repair(self, lost_lease_id: str | None) -> bool:
        """Returns whether it has added the member."""
        async with self._repairing:
            if lost_lease_id == self._lease_id:
                await self._grant()
            if removed := await self._removed():
                await self._add()
            return removed

    def _report(self, error: redis.RedisError | None) -> None:
        if not self._heartbeat:  # it has left, or not joined yet
            return
        self.error = error
        if not isinstance(error, LostError):
            self._failure = str(error or "")
        if error:
            log.warning("the heartbeat of %r in %r failed: %s", self._name, self._pool, error)

    async def _keep(self, joined: float) -> None:
        await Heartbeat(self._ttl, self._beat, self._report).run(joined, self._callers_lease)
        if self._callers_lease:
            self.error = self._callers_lease._lost_error()

    async def leave(self) -> None:
        """Removes the member, unless a successor has registered the same name. If that fails, it expires."""
        if self._registered:
            await self._end(None)

    async def fail(self, reason: str) -> None:
        """Leaves, and has the pool list the member as failed. A with block that ends by an error does so by itself.

        It raises no RedisError, and waits at most 2 s for an outage. The member then expires.
        """
        try:
            async with asyncio.timeout(GRACE):
                await self._end(reason)
        except (redis.RedisError, TimeoutError) as error:
            cause = str(error) or "no node answered"
            log.warning("reporting the failure of %r in %r failed: %s", self._name, self._pool, cause)

    async def _end(self, reason: str | None) -> None:
        self._sender.nodes.bind()
        was_registered, self._registered = self._registered, False
        ending = self._sender.nodes.spawn(self._unregister(was_registered, reason))
        ending.add_done_callback(lambda task: task.cancelled() or task.exception())
        await asyncio.wait([ending])  # it continues if the caller is cancelled
        if ending.cancelled():
            raise ClosedError("the client was closed during the call")
        ending.result()

    async def _unregister(self, was_registered: bool, reason: str | None) -> None:
        async with self._turn:
            if self._callers_lease:
                self._callers_lease._on_failure.discard(self.fail)
            await _cancel(self._checks)  # first, because it starts heartbeats
            heartbeat, self._heartbeat = self._heartbeat, None
            self.error = LostError(f"{self._name!r} has left the pool {self._pool!r}")
            await _cancel(heartbeat)
            if was_registered and self._lease_id:
                await self._remove()
            if reason is not None:
                await self._record_failure(reason)
            elif was_registered and self._health.problem:
                with contextlib.suppress(redis.ResponseError):  # an ACL may refuse it
                    await self._sender.call_reserved("POOLFORGET", self._pool, self._name)

    async def _record_failure(self, reason: str) -> None:
        """The server records nothing while a successor is in the pool."""
        encoded = str(reason).encode(errors="backslashreplace")
        with contextlib.suppress(redis.ResponseError):  # an ACL may refuse it
            await self._sender.call_reserved("POOLFAIL", self._pool, self._name, encoded)

    async def rejoin(self) -> None:
        """Undoes leave. The member gets back the weight and mark that it had, so a PICKMARK survives."""
        await self._start()

    async def _remove(self) -> None:
        if self._callers_lease and self._callers_lease._over:
            return  # it ends with the lease, and the name may be a successor's by now
        with contextlib.suppress(redis.exceptions.NoPermissionError):
            if info := fields(await self._sender.call("PICKINFO", self._pool)).get(self._name):
                weight, self._down_ms = float(fields(info)["weight"]), fields(info)["up-in"]
                if weight != 1 or self._weight is not None:  # without a weight, it makes a plain set again
                    self._weight = weight
            if self._down_ms:
                marked = fields(await self._sender.call("PICKINFO", self._pool, "MARKED"))
                self._mark_reason = fields(marked.get(self._name, [])).get("health-reason", b"")
        await self._remove_under(self._lease_id, _NO_LEASE)  # an operator may have detached it

    async def _remove_under(self, lease_id: str, *others: str) -> None:
        """Removes the member if it is attached to one of these leases, and so spares a successor."""
        try:
            for each in lease_id, *others:
                if await self._send_in_order("PEXPIREMEMBER", self._pool, self._name, 0, "LEASE", each):
                    break
        except redis.ResponseError as error:  # revoking a lease of its own has to do
            if self._callers_lease and code_of(error) == "NOPERM":
                await self._remove_any()
        if not self._callers_lease:
            with contextlib.suppress(redis.RedisError):  # then it expires
                await self._sender.release("LEASE", "REVOKE", lease_id)

    async def _remove_any(self) -> None:
        for command in "SREM", "ZREM":
            with contextlib.suppress(redis.ResponseError):  # one fits the pool's type
                await self._send_in_order(command, self._pool, self._name)

    async def __aenter__(self) -> Self:
        if not self._registered and self.error:  # it has left
            raise self.error
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if self._registered and (reason := failure_of(error)):
            await self.fail(reason)
        else:
            await clean_up(self.leave, error)
