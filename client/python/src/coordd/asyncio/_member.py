"""Registration in a pool. It uses the same commands as the Go client and "coordd register"."""

import asyncio
import contextlib
import os
import socket
import time
from typing import Any, Self

import redis

from .._log import log
from .._protocol import GRACE, Duration, code_of, fields, millis, seconds, text
from .._renewer import COMMITTED
from .._request import Request
from .._sender import Sender
from ..errors import ClosedError, LostError, NoLeaseError
from ._failure import failure_of
from ._heartbeat import Heartbeat
from ._held import DEFAULT_TTL, GONE, clean_up
from ._lease import Lease

_NO_LEASE = "0"
_MAX_LEASES_SEARCHED = 1000


class Member:
    """A registration that is kept alive until leave.

    It is attached to a lease, which tells it from a successor of the same name. It also has a TTL, so that it
    expires even after an operator's ZADD has detached it.
    """

    def __init__(
        self, sender: Sender, pool: str, name: str, weight: float | None, ttl: Duration | None, lease: Lease | None
    ) -> None:
        if lease and ttl is not None:
            raise ValueError("ttl and lease cannot both be given")
        self._sender, self._pool, self._name, self._weight = sender, pool, name, weight
        self._ttl = lease._ttl if lease else DEFAULT_TTL if ttl is None else seconds(ttl)
        self._ttl_ms = millis("ttl", self._ttl)
        self._callers_lease = lease
        # A lease of its own is renewed by the heartbeat. Unlike a Lease, it continues after a long outage.
        self._lease_id = lease.id if lease else ""
        self._down_ms = 0  # of the mark that it had when it left; -1 if that was permanent
        self._mark_reason = b""  # empty if it had none
        self._heartbeat: asyncio.Task[None] | None = None
        self._repairing = asyncio.Lock()  # heartbeats overlap, but only one may grant or add
        self._extended = False  # by the last heartbeat
        self._confirmed = 0.0  # when the newest heartbeat that succeeded began
        self._failure = ""  # of the last heartbeat since then
        self.error: redis.RedisError | None = None
        """Why the member may be out of the pool."""

    async def _join(self) -> Self:
        began = time.monotonic()
        if self._callers_lease:
            self._callers_lease._check()
        else:
            await self._grant()
        # Slow commands may delay the add beyond the lease's TTL.
        renewals = Heartbeat(self._ttl, lambda: self._renew_lease(self._lease_id), self._report)
        renewing = self._sender.nodes.spawn(renewals.run(began, None))
        try:
            await self._add()
        except BaseException:
            self._sender.nodes.spawn(self._revoke())
            raise
        finally:
            renewing.cancel()
        self._heartbeat, self.error = self._sender.nodes.spawn(self._keep(began)), None
        self._confirmed, self._failure = began, ""
        if self._callers_lease:
            self._callers_lease._on_failure.add(self.fail)
        return self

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
            await self._sender.result(Request(add, idempotent=True))
            return
        # In one step, so that no client picks it between the two.
        mark = ("PICKMARK", self._pool, self._name, "DOWN", *(("PX", self._down_ms) if self._down_ms > 0 else ()))
        if self._mark_reason:
            mark = (*mark, "REASON", self._mark_reason)
        for reply in await self._sender.result(Request(("EXEC",), [add, mark])):
            if isinstance(reply, Exception):
                raise reply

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

    async def _present(self) -> bool | None:
        """Whether the member is in the pool, or None if the user may not ask."""
        try:
            return bool(await self._sender.call_reserved("PTTL", self._pool, self._name) != -2)
        except redis.exceptions.NoPermissionError:
            return None

    async def _removed(self) -> bool:
        """A user without PTTL finds that out by setting the TTL, even if it is a successor's."""
        if (present := await self._present()) is not None:
            return not present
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
        if self._heartbeat:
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
        heartbeat = self._heartbeat
        self._heartbeat, self.error = None, LostError(f"{self._name!r} has left the pool {self._pool!r}")
        if self._callers_lease:
            self._callers_lease._on_failure.discard(self.fail)
        if heartbeat:
            heartbeat.cancel()

        async def end() -> None:
            if heartbeat:
                await self._remove()
            if reason is not None:
                await self._record_failure(reason)

        ending = self._sender.nodes.spawn(end())
        ending.add_done_callback(lambda task: task.cancelled() or task.exception())
        await asyncio.wait([ending])  # it continues if the caller is cancelled
        if ending.cancelled():
            raise ClosedError("the client was closed during the call")
        ending.result()

    async def _record_failure(self, reason: str) -> None:
        """The server records nothing while a successor is in the pool."""
        encoded = str(reason).encode(errors="backslashreplace")
        with contextlib.suppress(redis.ResponseError):  # an ACL may refuse it
            await self._sender.call_reserved("POOLFAIL", self._pool, self._name, encoded)

    async def rejoin(self) -> None:
        """Undoes leave. The member gets back the weight and mark that it had, so a PICKMARK survives."""
        if not self._heartbeat:
            await self._join()

    async def _remove(self) -> None:
        if self._callers_lease and self._callers_lease._over:
            return  # it ends with the lease, and the name may be a successor's by now
        with contextlib.suppress(redis.exceptions.NoPermissionError):
            if info := fields(await self._sender.call("PICKINFO", self._pool)).get(self._name):
                self._weight, self._down_ms = float(fields(info)["weight"]), fields(info)["up-in"]
            if self._down_ms:
                marked = fields(await self._sender.call("PICKINFO", self._pool, "MARKED"))
                self._mark_reason = fields(marked.get(self._name, [])).get("health-reason", b"")
        await self._revoke()
        with contextlib.suppress(redis.exceptions.NoPermissionError):  # then it expires
            if await self._present() is not False:
                await self._remove_unless_replaced()

    async def _revoke(self) -> None:
        if not self._callers_lease:
            with contextlib.suppress(redis.RedisError):  # then it expires
                await self._sender.release("LEASE", "REVOKE", self._lease_id)

    async def _remove_unless_replaced(self) -> None:
        holders = await self._holders([self._lease_id]) or await self._holders(await self._all_leases())
        if holders is None:
            return  # it expires, unless a successor renews it
        if holders and holders != [self._lease_id]:
            return
        try:
            await self._sender.call("SREM", self._pool, self._name)
        except redis.ResponseError as error:
            if code_of(error) != "WRONGTYPE":
                raise
            await self._sender.call("ZREM", self._pool, self._name)

    async def _all_leases(self) -> list[str]:
        """Returns their IDs, but stops soon after more than are searched."""
        cursor = b""
        ids: list[str] = []
        while cursor != b"0" and len(ids) <= _MAX_LEASES_SEARCHED:
            cursor, page = await self._sender.call("LEASE", "LIST", cursor or 0, "COUNT", _MAX_LEASES_SEARCHED)
            ids += [text(fields(lease)["id"]) for lease in page]
        return ids

    async def _holders(self, ids: list[str]) -> list[str] | None:
        """Returns the one of these leases that the member is attached to, if any. None means too many to tell."""
        if len(ids) > _MAX_LEASES_SEARCHED:
            return None
        requests = [Request(("LEASE", "INFO", id_), wrap=False, idempotent=True) for id_ in ids]
        await self._sender.send(requests)
        wanted, complete = [str(self._sender.nodes.config.options.get("db", 0)), self._pool, self._name], True
        for id_, request in zip(ids, requests, strict=True):
            if isinstance(request.reply, Exception):
                complete &= code_of(request.reply) == "NOLEASE"
                continue
            info = fields(request.reply)
            if any([text(part) for part in attached[1:]] == wanted for attached in info["attached"]):
                return [id_]
            complete &= len(info["attached"]) == info["attachments"]
        return [] if complete else None

    async def __aenter__(self) -> Self:
        if not self._heartbeat and self.error:  # it has left
            raise self.error
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if self._heartbeat and (reason := failure_of(error)):
            await self.fail(reason)
        else:
            await clean_up(self.leave, error)
