from __future__ import annotations

import time
from collections.abc import Sequence
from urllib.parse import quote, urlsplit

from .errors import InvalidField

#: Seconds for which a failed node is avoided, even if it leads a shard.
_AVOID = 5


class Endpoints:
    """Chooses the node for each call. If the leader is one of the configured endpoints, writes go
    directly to it, so that they need not be forwarded. Reads without a preferred node are
    distributed round-robin over all nodes. If the database has several shards, such writes are
    distributed in the same way. Other calls use one node until it fails.
    """

    def __init__(self, addresses: str | Sequence[str], *, spread_reads: bool = True) -> None:
        given = [addresses] if isinstance(addresses, str) else addresses
        self.origins = list(dict.fromkeys(origin_of(address) for address in given))
        if not self.origins:
            raise InvalidField("the client needs the address of at least one node")
        self._spread_reads = spread_reads
        self._current = 0
        self._turn = 0
        self._leader: str | None = None
        self._owners: dict[str, str] = {}
        self._avoided_until: dict[str, float] = {}

    def pick(self, *, write: bool, shard_leader: str | None = None, sharded: bool = False) -> str:
        if shard_leader is not None and self._is_eligible(shard_leader):
            return shard_leader
        leader = self._leader
        if write and not sharded and leader is not None and self._is_eligible(leader):
            return leader
        if sharded or (self._spread_reads and not write):
            for _ in self.origins:
                origin = self.origins[self._turn % len(self.origins)]
                self._turn += 1
                if self._is_eligible(origin):
                    return origin
        return self.origins[self._current]

    def failed(self, origin: str) -> None:
        """Marks a node as unreachable or unavailable, so that other nodes are preferred."""
        self._avoided_until[origin] = time.monotonic() + _AVOID
        if self._leader == origin:
            self._leader = None
        if self.origins[self._current] == origin:
            self._current = (self._current + 1) % len(self.origins)

    def succeeded(self, origin: str) -> None:
        self._avoided_until.pop(origin, None)

    def _is_eligible(self, origin: str) -> bool:
        """Whether a call may use this node. Only configured endpoints qualify, because calls carry
        credentials. A node that has failed is avoided for a few seconds, and then gets a single
        call to test whether it has recovered.
        """
        until = self._avoided_until.get(origin)
        if until is None:
            return origin in self.origins
        if time.monotonic() < until:
            return False
        self._avoided_until[origin] = time.monotonic() + _AVOID
        return True

    def record_owner(self, prefix: str | None, origin: str) -> None:
        """Records which node issues transaction IDs with this prefix, as reported in a response
        header. Later calls of such a transaction can then go directly to that node.
        """
        if prefix is not None:
            self._owners[prefix] = origin

    def owner_of(self, id: str) -> str | None:
        """Returns the node that holds a transaction or cursor, if it is known."""
        return self._owners.get(id.split("-")[0])

    def record_leader(self, leader: str | None) -> None:
        """Records the leader's address from a response header."""
        if leader is not None and len(self.origins) > 1 and leader in self.origins:
            self._leader = leader


def origin_of(address: str) -> str:
    """Normalizes an address to scheme, host, port and path. The scheme defaults to `http`."""
    full = address.strip() if "://" in address else f"http://{address.strip()}"
    try:
        url = urlsplit(full)
        port = url.port
    except ValueError:
        url, port = urlsplit(""), None
    if url.scheme not in ("http", "https") or not url.hostname:
        raise InvalidField(
            f"{address!r} is not a valid server address; expected a URL like http://127.0.0.1:8080"
        )
    if url.query or url.fragment or "@" in url.netloc:
        raise InvalidField(
            f"the address of {url.hostname} must not have a query, a fragment or a password; "
            "pass credentials as options"
        )
    path = quote(url.path.rstrip("/"), safe="/%:@!$&'()*+,;=")
    host = f"[{url.hostname}]" if ":" in url.hostname else url.hostname
    usual = {"http": 80, "https": 443}[url.scheme]
    return f"{url.scheme}://{host}" + ("" if port in (None, usual) else f":{port}") + path
