from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

Protocol = Literal["auto", "frames", "http"]


@dataclass
class TransactionHandle:
    """Names the transaction of a call. Without an ID, the next call begins the transaction, which
    saves a request and places the transaction on the leader of its first key.
    """

    id: str | None = None


@dataclass(frozen=True, kw_only=True)
class Call:
    method: str
    path: str
    #: Sent as JSON; None sends no body.
    json: object = None
    #: Sent unchanged, with the content type given in `headers`.
    content: bytes | None = None
    headers: Mapping[str, str] = field(default_factory=dict[str, str])
    #: Whether the call is idempotent: a read, or a write with an idempotency key.
    repeatable: bool
    #: Whether the call must run on the leader. Any other node forwards it.
    write: bool = False
    #: Whether a write may turn out to be a read. It then goes to any node, with the consistency
    #: level of a read.
    may_only_read: bool = False
    namespace: str | None = None
    transaction: TransactionHandle | None = None
    #: Whether the transaction is being retried after a conflict. It then has priority, and
    #: conflicting transactions wait for it.
    has_priority: bool = False
    #: The timeout in seconds, including retries.
    timeout: float | None = None
    consistency: str | None = None
    #: Identifies the data that the call accesses, so that the call can be sent to the leader of the
    #: right shard. The value is either an entity's UUID or a ring token (the hash that selects a
    #: shard) in hexadecimal.
    placement: str | None = None
    #: The name of the cluster, which the signature must include. It is set once the server has
    #: responded that the call needs an operator's signature.
    sign_for: str | None = None
    #: The resource that the call may open. The server is told to close it if the call is
    #: cancelled or times out.
    opens: Literal["cursor", "transaction"] | None = None
    #: Whether the idempotency key is new and names no shard, so that the server may propose one.
    has_movable_key: bool = False
    #: Whether the response is a stream of events, which the call returns unread.
    is_endless: bool = False
    #: Whether the call creates an entity that any shard can hold.
    is_anywhere: bool = False
    #: The text of a query whose response may name the bind parameter that selects its shard.
    routed_query: str | None = None

    @property
    def leads_to_commit(self) -> bool:
        """Whether the call writes, or begins a transaction that may write."""
        return self.write or self.opens == "transaction"

    @property
    def prefers_leader(self) -> bool:
        return self.opens == "transaction" if self.may_only_read else self.leads_to_commit


class Request(NamedTuple):
    """One attempt of a call."""

    origin: str
    method: str
    path: str
    headers: Mapping[str, str]
    content: bytes | None


class Response(NamedTuple):
    status: int
    headers: Mapping[str, str]
    content: bytes
    #: The open stream of an endless call.
    events: object = None
