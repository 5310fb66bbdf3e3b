from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

Protocol = Literal["auto", "frames", "http"]


@dataclass(frozen=True, kw_only=True)
class Call:
    method: str
    path: str
    #: Sent as JSON; None sends no body.
    json: object = None
    #: Sent unchanged, with the content type given in `headers`.
    content: bytes | None = None
    headers: Mapping[str, str] = field(default_factory=dict[str, str])
    #: True if repeating the call has no further effect: reads, and writes with an idempotency key.
    repeatable: bool
    #: True if the call has to run on the leader; any node accepts it and forwards it.
    write: bool = False
    namespace: str | None = None
    transaction: str | None = None
    #: The transaction has right of way after a conflict: others wait for its end.
    others_wait: bool = False
    #: Seconds, retries included.
    timeout: float | None = None
    consistency: str | None = None
    #: The entity that the call is about, where there are several shards: its leader is asked.
    uuid: str | None = None
    #: The cluster that has asked for the signature of an operator.
    sign_for: str | None = None


class Request(NamedTuple):
    """One attempt of a call."""

    origin: str
    method: str
    path: str
    headers: Mapping[str, str]
    content: bytes | None


class Answer(NamedTuple):
    status: int
    headers: Mapping[str, str]
    content: bytes
