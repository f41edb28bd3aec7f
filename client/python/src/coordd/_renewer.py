"""Sends every renewal, in the newest form that the cluster accepts."""

import math
import time
from collections.abc import Awaitable, Callable
from typing import Any

import redis

from ._batches import Batches
from ._nodes import Nodes
from ._protocol import Args, code_of, is_unknown_option
from .errors import NoLeaseError

Forms = dict[int, Args]
"""The commands for one renewal, without EARLY, by the feature version that each needs. Version 1 must have one."""

COMMITTED = b"COMMITTED"
_CHECK_EVERY = 60.0  # whether an older cluster has been upgraded


class Renewer:
    """Use it on the event loop."""

    def __init__(self, nodes: Nodes, batches: Batches, call: Callable[..., Awaitable[Any]]) -> None:
        self._nodes = nodes
        self._batches = batches
        self._call = call  # for what a slow command delays
        self._refused: set[int] = set()  # feature versions
        self._check_at: dict[int, float] = {}  # by feature version

    def accepts(self, version: int) -> bool:
        """Whether the cluster has that feature version, as far as is known."""
        return version not in self._refused

    async def renew(self, forms: Forms, early: bool = True) -> Any:
        """Returns the reply, which is false if the hold is lost.

        If early, it may be COMMITTED, which confirms only what was certainly still held when it arrived.
        """
        if not self.accepts(max(forms)):
            self.check(forms)
        version = max(filter(self.accepts, forms))
        try:
            if early and version > 1:
                return await self._send_early(forms[version])
            return await self._call(*forms[version])
        except redis.ResponseError as error:
            if isinstance(error, NoLeaseError) or code_of(error) == "WRONGTYPE":
                return None
            if version == 1 or not is_unknown_option(error):
                raise
        self._refuse(version)
        return await self.renew(forms, early)

    async def _send_early(self, command: Args) -> Any:
        reply = await self._batches.send((*command, "EARLY"))
        if isinstance(reply, Exception):
            raise reply
        return reply

    def check(self, forms: Forms) -> None:
        """Tries the newest form in the background, if that is due. A slow command can delay its refusal."""
        version = max(forms)
        if time.monotonic() >= self._check_at.get(version, -math.inf):
            self._check_at[version] = time.monotonic() + _CHECK_EVERY
            self._nodes.spawn(self._try(version, forms[version]))

    async def _try(self, version: int, command: Args) -> None:
        try:
            await self._call(*command)
        except redis.RedisError as error:
            if is_unknown_option(error):
                self._refuse(version)
        else:
            self._refused = {refused for refused in self._refused if refused > version}
            self._check_at[version] = math.inf

    def _refuse(self, version: int) -> None:
        self._refused.add(version)
        self._check_at[version] = time.monotonic() + _CHECK_EVERY
