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
        self._regions: dict[str, str] = {}
        self._nearest: tuple[float, str] | None = None

    def pick(self, *, write: bool, shard_leader: str | None = None, sharded: bool = False) -> str:
        free = sharded and shard_leader is None if write else sharded or self._spread_reads
        if free and (near := self._pick_near(shard_leader)) is not None:
            return near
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

    def _pick_near(self, preferred: str | None) -> str | None:
        """Picks a node of the nearest region, after one call has measured each node's distance."""
        if self._nearest is None:
            return None
        unmeasured = [origin for origin in self.origins if origin not in self._regions]
        near = [origin for origin in self.origins if self._regions.get(origin) == self._nearest[1]]
        if preferred is not None and preferred in near:
            first = near.index(preferred)
        else:
            first = self._turn % max(1, len(near))
            self._turn += 1
        return next(filter(self._is_eligible, unmeasured + near[first:] + near[:first]), None)

    def record_region(self, header: str | None, origin: str, elapsed: float) -> None:
        """Records a header such as `eu;dur=3`: a node's region and its milliseconds of work."""
        region, _, work_ms = (header or "").partition(";dur=")
        if work_ms.isdecimal():
            self._regions[origin] = region
            measured = (elapsed - int(work_ms) / 1000, region)
            self._nearest = min(measured, self._nearest or measured)
        elif self._nearest is not None:
            self._regions.setdefault(origin, "")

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
