from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal, NotRequired, Protocol, TypedDict

#: A stored document, including `_key`, `_id`, `_rev` and `_urn`.
type Document = dict[str, Any]


class Array(Protocol):
    """A NumPy array or a pandas Series."""

    def tolist(self) -> Any: ...


type Numbers = Sequence[float] | Array

type Direction = Literal["outbound", "inbound", "any"]


class WriteResult(TypedDict):
    """The identifiers and revision of a written or deleted entity."""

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
    """The outcome of one batch item: the entity's identifiers and revision, or `error`."""

    _key: str
    _id: str
    _rev: str
    _urn: str
    created: bool
    ref: str
    error: ErrorBody


class BatchResult(TypedDict):
    """The outcome of a batch write. `results` is in request order."""

    results: list[BatchItem]
    written: int
    failed: int


class LineError(TypedDict):
    line: int
    error: ErrorBody


class SqlColumn(TypedDict):
    """A column of an SQL result. `type` is the name of the SQL type, such as `integer`."""

    name: str
    type: str


class ImportResult(TypedDict):
    """The outcome of an import, as counts of lines."""

    lines: int
    created: int
    updated: int
    ignored: int
    failed: int
    #: The first errors.
    errors: list[LineError]


class Change(TypedDict):
    """One committed change. `document` is the entity after the change."""

    token: str
    timestamp: str
    operation: Literal["insert", "update", "remove", "truncate", "drop", "rewrite", "alter"]
    namespace: str
    collection: str
    urn: NotRequired[str]
    key: NotRequired[str]
    primary_key: NotRequired[Document]
    document: NotRequired[Document]
    previous: NotRequired[Document]
    previous_rev: NotRequired[str]


class Changes(TypedDict):
    """One page of the change feed."""

    changes: list[Change]
    #: The resume token for the next page, even if this page is empty.
    next: str
    has_more: bool


class SearchHit(TypedDict):
    """A search hit. A higher `score` is a better match."""

    urn: str
    #: The last part of the URN, in the hits of a vector or hybrid search.
    uuid: NotRequired[str]
    score: float
    entity: Document
    #: The best excerpt of each searched attribute, as HTML with the matches in `<em>` tags.
    highlights: NotRequired[dict[str, Any]]


class SearchOptions(TypedDict, total=False):
    """The options of a full-text search."""

    #: The collection to search. Optional if only one collection has a full-text index.
    collection: str | None
    #: The attributes to search together, with optional boosts such as `title^3`. Defaults to all
    #: that have a full-text index.
    fields: Sequence[str] | None
    #: Whether an entity must contain `all` search terms (the default) or `any` of them.
    match: Literal["all", "any"] | None
    #: The typing errors allowed per word: 0, 1 or 2, or True to choose by the length of the word.
    fuzzy: bool | int
    #: The maximum number of results. Defaults to 10.
    limit: int
    #: The number of results to skip.
    offset: int
    #: Conditions on attributes, as in `vector_search`.
    filter: Mapping[str, object] | None
    #: The attributes of each hit. Defaults to all, including vectors.
    select: Sequence[str]
    #: False for no highlights, or the options `before`, `after`, `length` and `format`.
    highlight: bool | Mapping[str, object]


class FacetCount(TypedDict):
    """One value of a facet, and the number of matches that have this value."""

    value: Any
    count: int


class SearchPage(TypedDict):
    """One page of hits, with counts over all matches."""

    results: list[SearchHit]
    total: int
    #: The values of each facet with their counts, most frequent first.
    facets: dict[str, list[FacetCount]]


class Series(TypedDict):
    """The points of one time series, with timestamps in milliseconds since the Unix epoch."""

    tags: dict[str, Any]
    times: list[int]
    values: list[float]
    #: Whether the limit cut off further points in the range.
    has_more: bool


class SeriesColumns(TypedDict):
    """The aggregates of a group of series. `times` has the start of each bucket in
    milliseconds since the Unix epoch, and `columns` has one column for each function. A
    bucket without a value holds None.
    """

    tags: dict[str, Any]
    times: list[int]
    columns: dict[str, list[float | None]]


class RefusedPoint(TypedDict):
    point: int
    error: ErrorBody


class MergedPoint(TypedDict):
    point: int


class SeriesPutResult(TypedDict):
    """The outcome of a time series write."""

    written: int
    #: The points that are older than the collection's retention period.
    refused: list[RefusedPoint]
    #: The points that replaced another point in the same millisecond, if any.
    merged: NotRequired[list[MergedPoint]]


class Path(TypedDict):
    """A path: the URNs of its vertices and edges from start to target, and its total weight."""

    nodes: list[str]
    edges: list[str]
    weight: float


@dataclass(frozen=True, kw_only=True)
class QueryOptions:
    """Paging, limits and other options of a query. None selects the default."""

    #: The maximum number of rows in a page. Further rows are fetched through a cursor.
    batch_size: int | None = None
    #: Reports the row count before the last LIMIT in the query statistics.
    full_count: bool | None = None
    #: The execution time limit in seconds. Exceeding it raises `QueryTimeout`.
    max_runtime: float | None = None
    #: The memory limit in bytes. The query fails with `QueryMemory` if it needs more.
    memory_limit: int | None = None
    #: The maximum number of result rows. The query fails with `QueryRows` if it returns more.
    max_rows: int | None = None
    #: Fails the query with `AqlWarning` at the first warning.
    fail_on_warning: bool | None = None
    #: Reports measurements for each operator in the cursor's `profile`.
    profile: bool | None = None
    #: Enables the result cache. A cached result is used until the data that it depends on
    #: changes.
    cache: bool | None = None
    #: Reads historical data as of a `_rev`, an ISO 8601 timestamp, or milliseconds since the
    #: Unix epoch.
    as_of: str | int | None = None
    isolation: Literal["serializable", "snapshot"] | None = None
    #: Overrides the client's read consistency level.
    consistency: str | None = None
    #: Overrides the client's timeout for each request of this query, in seconds.
    timeout: float | None = None
    #: Runs the query on the leader of the shard that owns this shard key value. This only affects
    #: routing and never filters rows.
    shard_key: str | None = None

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
            "shardKey": self.shard_key,
        }
        return {name: value for name, value in fields.items() if value is not None}
