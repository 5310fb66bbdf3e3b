from __future__ import annotations

import time
from collections.abc import Sequence
from urllib.parse import urlsplit

from .errors import InvalidField

#: Seconds for which a node that failed is passed over, even where it leads a shard.
_AVOID = 5


class Endpoints:
    """Chooses the node for each call.

    One node is used until it fails, then the next. Writes go directly to the leader if it is among
    them, which saves a hop; any other node forwards them.
    """

    def __init__(self, addresses: str | Sequence[str], *, spread_reads: bool = False) -> None:
        given = [addresses] if isinstance(addresses, str) else addresses
        self.origins = list(dict.fromkeys(origin_of(address) for address in given))
        if not self.origins:
            raise InvalidField("the client needs the address of at least one node")
        self._spread_reads = spread_reads
        self._current = 0
        self._turn = 0
        self._leader: str | None = None
        self._avoided_until: dict[str, float] = {}

    def pick(self, *, write: bool, shard_leader: str | None = None) -> str:
        if shard_leader is not None and self._admits(shard_leader):
            return shard_leader
        leader = self._leader
        if write and leader is not None and self._admits(leader):
            return leader
        if self._spread_reads and not write:
            for _ in self.origins:
                origin = self.origins[self._turn % len(self.origins)]
                self._turn += 1
                if self._admits(origin):
                    return origin
        return self.origins[self._current]

    def failed(self, origin: str) -> None:
        """Reports that a node did not answer or cannot serve; others come first from now on."""
        self._avoided_until[origin] = time.monotonic() + _AVOID
        if self._leader == origin:
            self._leader = None
        if self.origins[self._current] == origin:
            self._current = (self._current + 1) % len(self.origins)

    def answered(self, origin: str) -> None:
        self._avoided_until.pop(origin, None)

    def _admits(self, origin: str) -> bool:
        """Credentials go to given addresses only. After a failure single calls try the node."""
        until = self._avoided_until.get(origin)
        if until is None:
            return origin in self.origins
        if time.monotonic() < until:
            return False
        self._avoided_until[origin] = time.monotonic() + _AVOID
        return True

    def heard(self, leader: str | None) -> None:
        """Records the leader's address, which servers name in their answers."""
        if leader is not None and len(self.origins) > 1 and leader in self.origins:
            self._leader = leader


def origin_of(address: str) -> str:
    """Scheme, host and port. `localhost:8080` is short for `http://localhost:8080`."""
    full = address.strip() if "://" in address else f"http://{address.strip()}"
    try:
        url = urlsplit(full)
        port = url.port
    except ValueError:
        url, port = urlsplit(""), None
    if url.scheme not in ("http", "https") or not url.hostname:
        raise InvalidField(
            f"{address!r} is not the address of a server, which looks like http://127.0.0.1:8080"
        )
    host = f"[{url.hostname}]" if ":" in url.hostname else url.hostname
    usual = {"http": 80, "https": 443}[url.scheme]
    return f"{url.scheme}://{host}" + ("" if port in (None, usual) else f":{port}")
