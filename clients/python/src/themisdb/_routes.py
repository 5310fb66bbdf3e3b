from __future__ import annotations

import re
import time
from bisect import bisect_right
from typing import Any

from .keys import token_of_uuid, uuid_of_key

#: The minimum interval between refreshes, in seconds. The map changes often during a range
#: move.
_REFRESH = 1
_COLLECTIONS_MAX = 1000

_urn = re.compile(r"urn:themis:.*:(.*):([0-9a-f]{8}-[0-9a-f-]{27})", re.IGNORECASE)
_id = re.compile(r"([^/:]+)[/:](.+)", re.DOTALL)


class ShardRoutes:
    """Routes calls to shard leaders.

    The client's cached shard map. A stale map only costs a forwarding hop, because any
    node can serve any request. Responses carry the map's version, and a mismatch triggers
    a refresh.
    """

    def __init__(self) -> None:
        self.is_sharded = False
        self._version: str | None = None
        self._ranges: list[tuple[int, str | None]] = []
        self._source: str | None = None
        self._next_refresh = 0.0
        #: The collections that are known to have a shard key, as `namespace/collection`.
        self._with_shard_key: set[str] = set()

    def record_version(self, origin: str, version: str | None) -> None:
        """Records the shard map version from a response's `X-Themis-Shard-Map` header."""
        if version is not None and version != self._version:
            self.is_sharded = True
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

    def record_rule(self, header: str | None) -> None:
        """Records whether a collection has a shard key, from `X-Themis-Placement`."""
        name, _, rule = (header or "").partition("=")
        if rule != "shard-key":
            self._with_shard_key.discard(name)
            return
        if len(self._with_shard_key) >= _COLLECTIONS_MAX:
            self._with_shard_key.clear()
        self._with_shard_key.add(name)

    def placement_of(self, namespace: str, reference: str) -> str | None:
        """Returns the UUID of the referenced entity, or the ring token of its shard key value.
        None if there is only one shard or the reference is malformed.
        """
        if not self.is_sharded:
            return None
        urn = _urn.fullmatch(reference)
        parts = urn or _id.fullmatch(reference)
        if parts is None:
            return None
        is_keyed = f"{namespace}/{parts[1]}" in self._with_shard_key
        if urn:
            return urn[2].lower()[:8] + "0" * 8 if is_keyed else urn[2].lower()
        if is_keyed:
            return _token_of_prefix(parts[2].partition(":")[0])
        try:
            return uuid_of_key(namespace, parts[1], parts[2])
        except UnicodeError:
            return None

    def placement_of_value(self, shard_key: object) -> str | None:
        """Returns the ring token of a shard key value, or None if there is only one shard."""
        if not isinstance(shard_key, str) or not self.is_sharded:
            return None
        return _token_of_prefix(shard_key.replace("%", "%25").replace(":", "%3A"))

    def leader_of(self, placement: str | None) -> str | None:
        ranges = self._ranges
        if placement is None or not ranges:
            return None
        token = int(placement, 16) if len(placement) == 16 else token_of_uuid(placement)
        return ranges[bisect_right(ranges, token, key=lambda each: each[0]) - 1][1]


def _token_of_prefix(prefix: str) -> str | None:
    try:
        return f"{token_of_uuid(prefix) >> 32:08x}00000000"
    except UnicodeError:
        return None
