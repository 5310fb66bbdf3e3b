from __future__ import annotations

import re
import time
from bisect import bisect_right
from typing import Any

from .keys import token_of_uuid, uuid_of_key

#: While a range moves the map changes with every step; it is fetched at most once in these seconds.
_REFRESH = 1

_urn = re.compile(r"urn:themis:.*:([0-9a-f-]{36})", re.IGNORECASE)
_id = re.compile(r"([^/:]+)[/:](.+)", re.DOTALL)


class ShardRoutes:
    """The client's copy of the shard map.

    Any node answers any request, so an outdated copy costs a hop and nothing else. Each answer
    names the version that its node knows; another version makes the client fetch it.
    """

    def __init__(self) -> None:
        self._is_sharded = False
        self._version: str | None = None
        self._ranges: list[tuple[int, str | None]] = []
        self._source: str | None = None
        self._next_refresh = 0.0

    def heard(self, origin: str, version: str | None) -> None:
        """Records the header X-Themis-Shard-Map of an answer."""
        if version is not None and version != self._version:
            self._is_sharded = True
            self._source = origin

    def begin_refresh(self) -> str | None:
        """The node to fetch the map from, if that is due."""
        if self._source is None or time.monotonic() < self._next_refresh:
            return None
        self._next_refresh = time.monotonic() + _REFRESH
        source, self._source = self._source, None
        return source

    def keep(self, answer: Any) -> None:
        self._ranges = [
            (int(each["first"], 16), each.get("leader_url")) for each in answer["ranges"]
        ]
        self._version, self._source = answer["version"], None

    def uuid_of(self, namespace: str, reference: str) -> str | None:
        """None with one shard, where nobody needs it, and for a reference that names nothing."""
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
