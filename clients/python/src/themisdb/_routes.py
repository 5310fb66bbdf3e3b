import re
import time
from bisect import bisect_right
from collections.abc import Mapping
from typing import Any, cast
from urllib.parse import unquote

from .keys import token_of_uuid, uuid_of_key

#: The minimum interval between refreshes, in seconds. The map changes often during a range
#: move.
_REFRESH = 1
_QUERIES_MAX = 1000
_QUERY_LENGTH_MAX = 4096
_COLLECTIONS_MAX = 1000
#: The ring token of the whole tables.
_WHOLE = "0000000100000000"

_urn = re.compile(r"urn:themis:.*:(.*):([0-9a-f]{8}-[0-9a-f-]{27})", re.IGNORECASE)
_id = re.compile(r"([^/:]+)[/:](.+)", re.DOTALL)


class ShardRoutes:
    """Routes calls to shard leaders.

    Holds a cached copy of the shard map. An outdated copy is harmless, because any node forwards a
    request to the right one. Every response carries the version of the current map, and the client
    fetches the map again if that version differs from its own.
    """

    def __init__(self) -> None:
        self.is_sharded = False
        self._has_response = False
        self._version: str | None = None
        self._ranges: list[tuple[int, str | None]] = []
        self._source: str | None = None
        self._next_refresh = 0.0
        #: The shard key of each collection that is known to have one, by `namespace/collection`.
        self._shard_keys: dict[str, str] = {}
        #: The ring token of each table that is known to be whole.
        self._whole: dict[str, str] = {}
        self._by_uuid: set[str] = set()
        #: The `X-Themis-Routing-Parameter` of each query text.
        self._parameters: dict[str, str] = {}
        #: For each namespace that is known to keep all its data on one shard, the ring token (hash)
        #: that selects this shard.
        self.colocated: dict[str | None, str | None] = {}

    @property
    def has_map(self) -> bool:
        return self._version is not None

    @property
    def may_be_sharded(self) -> bool:
        """True until a response shows that there is only one shard."""
        return self.is_sharded or not self._has_response

    def record_version(self, origin: str, version: str | None) -> None:
        """Records the shard map version from a response's `X-Themis-Shard-Map` header."""
        if version is not None and version != self._version:
            self.is_sharded = True
            self._source = origin
        self._has_response = True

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

    def record_rule(self, header: str | None, attribute: str) -> None:
        """Records how a collection or namespace is assigned to shards, as reported by the response
        headers `X-Themis-Placement` and `X-Themis-Shard-Key`.
        """
        name, _, rule = (header or "").partition("=")
        if rule == "colocated":
            if len(self.colocated) >= _COLLECTIONS_MAX:
                self.colocated.clear()
            self.colocated[name] = self.colocated.get(name) or _token_of_prefix(name)
            return
        self.colocated.pop(name.partition("/")[0], None)
        if len(self._whole) >= _COLLECTIONS_MAX:
            self._whole.clear()
        if rule.startswith("whole@"):
            self._whole[name] = rule.partition("@")[2]
        else:
            self._whole.pop(name, None)
        if len(self._by_uuid) >= _COLLECTIONS_MAX:
            self._by_uuid.clear()
        if rule == "uuid":
            self._by_uuid.add(name)
        else:
            self._by_uuid.discard(name)
        if rule != "shard-key":
            self._shard_keys.pop(name, None)
            return
        if len(self._shard_keys) >= _COLLECTIONS_MAX:
            self._shard_keys.clear()
        self._shard_keys[name] = unquote(attribute)

    def is_spread_by_uuid(self, namespace: str, item: object) -> bool:
        """Whether the collection of a batch item is known to be spread over the shards by UUID."""
        return f"{namespace}/{_fields_of(item).get('collection')}" in self._by_uuid

    def reference_of(self, namespace: str, item: object) -> str | None:
        """Returns an entity reference by which a batch item can be routed to its shard. There is no
        such reference if the item can go to any shard.
        """
        if isinstance(item, str):
            return item
        fields = _fields_of(item)
        if isinstance(reference := fields.get("ref"), str):
            return reference
        collection, entity = fields.get("collection"), _fields_of(fields.get("entity"))
        if isinstance(key := entity.get("_key"), str):
            return f"{collection}/{key}"
        if f"{namespace}/{collection}" in self._whole:
            return f"{collection}/any"
        attribute = self._shard_keys.get(f"{namespace}/{collection}")
        value = entity.get(attribute) if attribute else None
        if isinstance(value, str):
            return f"{collection}/{_prefix_of(value)}"
        return f"{collection}/{value}" if type(value) is int else None

    def placement_of(self, namespace: str, reference: str) -> str | None:
        """Returns the value that determines the shard of an entity. This is normally the entity's
        UUID. If the collection has a shard key, it is the ring token (hash) of the shard key value
        instead. There is no result if the reference is malformed, or if the database is known to
        have only one shard.
        """
        if not self.may_be_sharded:
            return None
        urn = _urn.fullmatch(reference)
        parts = urn or _id.fullmatch(reference)
        if parts is None:
            return None
        if whole := self._whole.get(f"{namespace}/{parts[1]}"):
            return whole
        is_keyed = f"{namespace}/{parts[1]}" in self._shard_keys
        if urn:
            return urn[2].lower()[:8] + "0" * 8 if is_keyed else urn[2].lower()
        if is_keyed:
            return _token_of_prefix(parts[2].partition(":")[0])
        try:
            return uuid_of_key(namespace, parts[2])
        except UnicodeError:
            return None

    def placement_of_value(self, shard_key: object) -> str | None:
        """Returns the ring token of a shard key value, or None if there is only one shard."""
        if not isinstance(shard_key, str) or not self.is_sharded:
            return None
        return _token_of_prefix(_prefix_of(shard_key))

    def record_parameter(self, query: str | None, header: str | None) -> None:
        if query is None or len(query) > _QUERY_LENGTH_MAX:
            return
        if header is None:
            self._parameters.pop(query, None)
            return
        if len(self._parameters) >= _QUERIES_MAX:
            self._parameters.clear()
        self._parameters[query] = header

    def placement_of_query(
        self, namespace: str, query: str, params: Mapping[str, object]
    ) -> str | None:
        """Routes a query by the bind parameter that an earlier response has named."""
        name, _, collection = self._parameters.get(query, "").partition("=")
        value = params.get(name)
        if type(value) not in (str, int):
            return None
        if collection:
            return self.placement_of(namespace, f"{collection}/{value}")
        return self.placement_of_value(str(value))

    def leader_of(self, placement: str | None, *, write: bool) -> str | None:
        """Every node reads the whole tables while the first shard has them."""
        ranges = self._ranges
        if placement is None or not ranges:
            return None
        token = int(placement, 16) if len(placement) == 16 else token_of_uuid(placement)
        index = bisect_right(ranges, token, key=lambda each: each[0]) - 1
        return None if placement == _WHOLE and index == 0 and not write else ranges[index][1]


def _fields_of(value: object) -> Mapping[str, object]:
    return cast("Mapping[str, object]", value) if isinstance(value, Mapping) else {}


def _prefix_of(value: str) -> str:
    return value.replace("%", "%25").replace(":", "%3A")


def _token_of_prefix(prefix: str) -> str | None:
    try:
        return f"{token_of_uuid(prefix) >> 32:08x}00000000"
    except UnicodeError:
        return None
