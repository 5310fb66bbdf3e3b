from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, Protocol, TypeAlias, TypedDict

from typing_extensions import NotRequired

#: A document as it is read, with `_key`, `_id`, `_rev` and `_urn`.
Document: TypeAlias = dict[str, Any]


class Array(Protocol):
    """An array of numpy, or a column of pandas."""

    def tolist(self) -> Any: ...


Numbers: TypeAlias = Sequence[float] | Array

Direction: TypeAlias = Literal["outbound", "inbound", "any"]


class WriteResult(TypedDict):
    """The entity that was written or removed, and its version."""

    _key: str
    _id: str
    _rev: str
    _urn: str
    _old_rev: NotRequired[str]


class ErrorBody(TypedDict):
    code: str
    message: str
    details: NotRequired[dict[str, Any]]


class BatchItem(TypedDict, total=False):
    """What became of one item of a batch: the entity's names and version, or `error`."""

    _key: str
    _id: str
    _rev: str
    _urn: str
    created: bool
    ref: str
    error: ErrorBody


class BatchResult(TypedDict):
    """`results` are in the order of the request."""

    results: list[BatchItem]
    written: int
    failed: int


class LineError(TypedDict):
    line: int
    error: ErrorBody


class ImportResult(TypedDict):
    lines: int
    created: int
    updated: int
    ignored: int
    failed: int
    #: The first errors.
    errors: list[LineError]


class Change(TypedDict):
    """One committed change. `document` is the entity as it became."""

    token: str
    timestamp: str
    operation: Literal["insert", "update", "remove", "truncate", "drop"]
    namespace: str
    collection: str
    urn: NotRequired[str]
    document: NotRequired[Document]
    previous_rev: NotRequired[str]


class Changes(TypedDict):
    changes: list[Change]
    #: Where to go on, even if `changes` is empty.
    next: str
    has_more: bool


class SearchHit(TypedDict):
    """An entity that was found. `score` is higher the better it fits."""

    urn: str
    score: float
    entity: Document
    #: The best part of each text that was searched, with what was found in `<em>`.
    highlights: NotRequired[dict[str, Any]]


class Series(TypedDict):
    """Points of one time series. `times` are milliseconds since 1970."""

    tags: dict[str, Any]
    times: list[int]
    values: list[float]
    #: The series has more points in the range than `limit`.
    has_more: bool


class SeriesColumns(TypedDict):
    """Aggregates of a group of series: the start of each bucket, and a column a function."""

    tags: dict[str, Any]
    times: list[int]
    columns: dict[str, list[float | None]]


class RefusedPoint(TypedDict):
    point: int
    error: ErrorBody


class SeriesPutResult(TypedDict):
    written: int
    #: Points older than the collection keeps them.
    refused: list[RefusedPoint]


class Path(TypedDict):
    """URNs from the start to the target, and what the way costs."""

    nodes: list[str]
    edges: list[str]
    weight: float


@dataclass(frozen=True, kw_only=True)
class QueryOptions:
    #: Rows of a page; more wait behind a cursor.
    batch_size: int | None = None
    #: Count the rows there would be without the last LIMIT, in `stats["fullCount"]`.
    full_count: bool | None = None
    #: Seconds; `QueryTimeout` when they are over.
    max_runtime: float | None = None
    #: Bytes; `QueryMemory` when the query needs more.
    memory_limit: int | None = None
    #: `QueryRows` when the query gives more.
    max_rows: int | None = None
    #: The first warning is an error, `AqlWarning`.
    fail_on_warning: bool | None = None
    #: Measure each operator, in `profile`.
    profile: bool | None = None
    #: Keep the result, and use a kept one while nothing that it was computed from has changed.
    cache: bool | None = None
    #: Read an earlier moment: a `_rev`, milliseconds since 1970, or an ISO 8601 date.
    as_of: str | int | None = None
    isolation: Literal["serializable", "snapshot"] | None = None
    #: How fresh the data has to be; overrides the client's setting.
    consistency: str | None = None
    #: Seconds for each request; overrides the client's setting.
    timeout: float | None = None

    def body(self) -> Mapping[str, object]:
        fields = {
            "batchSize": self.batch_size,
            "fullCount": self.full_count,
            "maxRuntime": self.max_runtime,
            "memoryLimit": self.memory_limit,
            "maxRows": self.max_rows,
            "failOnWarning": self.fail_on_warning,
            "profile": self.profile,
            "cache": self.cache,
            "asOf": self.as_of,
            "isolation": self.isolation,
        }
        return {name: value for name, value in fields.items() if value is not None}
