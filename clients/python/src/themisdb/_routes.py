from __future__ import annotations

import re
import time
from bisect import bisect_right
from typing import Any

from .keys import token_of_uuid, uuid_of_key

#: The minimum interval between refreshes, in seconds. The map changes often during a range
#: move.
_REFRESH = 1

_urn = re.compile(r"urn:themis:.*:([0-9a-f-]{36})", re.IGNORECASE)
_id = re.compile(r"([^/:]+)[/:](.+)", re.DOTALL)


class ShardRoutes:
    """Routes calls to shard leaders.

    The client's cached shard map. A stale map only costs a forwarding hop, because any
    node can serve any request. Responses carry the map's version, and a mismatch triggers
    a refresh.
    """

    def __init__(self) -> None:
        self._is_sharded = False
        self._version: str | None = None
        self._ranges: list[tuple[int, str | None]] = []
        self._source: str | None = None
        self._next_refresh = 0.0

    def record_version(self, origin: str, version: str | None) -> None:
        """Records the shard map version from a response's `X-Themis-Shard-Map` header."""
        if version is not None and version != self._version:
            self._is_sharded = True
            self._source = origin

    def begin_refresh(self) -> str | None:
        """Returns the node to fetch the shard map from, or None if no refresh is due."""
        if self._source is None or time.monotonic() < self._next_refresh:
            return None
        self._next_refresh = time.monotonic() + _REFRESH
        source, self._source = self._source, None
        return source

    def keep(self, response: Any) -> None:
        self._ranges = [
            (int(each["first"], 16), each.get("leader_url")) for each in response["ranges"]
        ]
        self._version, self._source = response["version"], None

    def uuid_of(self, namespace: str, reference: str) -> str | None:
        """Returns the UUID of the referenced entity, or None if there is only one shard or
        the reference is malformed.
        """
        if not self._is_sharded:
            return None
        if urn := _urn.fullmatch(reference):
            return urn[1].lower()
        parts = _id.fullmatch(reference)
        try:
            return None if parts is None else uuid_of_key(namespace, parts[1], parts[2])
        except UnicodeError:
            return None

    def leader_of(self, uuid: str | None) -> str | None:
        ranges = self._ranges
        if uuid is None or not ranges:
            return None
        return ranges[bisect_right(ranges, token_of_uuid(uuid), key=lambda each: each[0]) - 1][1]
