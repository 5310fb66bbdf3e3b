from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Literal, cast
from urllib.parse import quote

from .._answers import error_from_body
from .._call import Call
from .._series import TagFilter, Tags, Time, Times, times_in_json
from .._types import (
    BatchResult,
    Direction,
    Document,
    Numbers,
    Path,
    QueryOptions,
    SearchHit,
    Series,
    SeriesColumns,
    SeriesPutResult,
    WriteResult,
)
from ..errors import BadUtf8, EntityNotFound
from .collection import AsyncCollection
from .cursor import AsyncCursor
from .session import AsyncSession


class AsyncScope:
    """What a client and a transaction have in common.

    A reference names an entity: its URN, or `collection/key`.
    """

    def __init__(self, session: AsyncSession) -> None:
        self._session = session

    def collection(self, name: str) -> AsyncCollection:
        return AsyncCollection(self, name)

    async def get(
        self, reference: str, *, consistency: str | None = None, timeout: float | None = None
    ) -> Document | None:
        """The entity, or None if there is none."""
        path = _path(reference)
        uuid = self._session.uuid_of(reference)
        try:
            return await self._session.read(
                "GET", path, uuid=uuid, consistency=consistency, timeout=timeout
            )
        except EntityNotFound:
            return None

    async def put(
        self,
        reference: str,
        document: Mapping[str, object],
        *,
        if_match: str | None = None,
        if_none_match: str | None = None,
        idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> WriteResult:
        """Creates or replaces an entity.

        Args:
            if_match: The `_rev` it must have, else `PreconditionFailed`.
            if_none_match: `"*"` only creates; `PreconditionFailed` if the entity exists.
            idempotency_key: A call repeated with the same key takes effect once and gets the same
                answer. By default each call has a new one.
            timeout: Seconds for the whole call, retries included.
        """
        headers = _conditions(if_match, if_none_match)
        return await self._write("PUT", reference, document, headers, idempotency_key, timeout)

    async def patch(
        self,
        reference: str,
        changes: Mapping[str, object],
        *,
        if_match: str | None = None,
        idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> WriteResult:
        """Merges `changes` into an existing entity."""
        headers = _conditions(if_match, None)
        return await self._write("PATCH", reference, changes, headers, idempotency_key, timeout)

    async def delete(
        self,
        reference: str,
        *,
        if_match: str | None = None,
        idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> WriteResult:
        """Removes an entity. `EntityNotFound` if there is none."""
        headers = _conditions(if_match, None)
        return await self._write("DELETE", reference, None, headers, idempotency_key, timeout)

    async def batch_get(
        self, references: Sequence[str], *, consistency: str | None = None
    ) -> list[Document | None]:
        """Reads many entities in one request; None for each that does not exist."""
        items = list(references)
        uuid = self._session.uuid_of(items[0]) if items else None
        answer = await self._session.read(
            "POST", "/batch/get", {"items": items}, uuid=uuid, consistency=consistency
        )
        return [
            result["entity"] if "entity" in result else _absent(result["error"])
            for result in answer["results"]
        ]

    async def batch_put(
        self, items: Iterable[Mapping[str, object]], *, idempotency_key: str | None = None
    ) -> BatchResult:
        """Writes many entities in one transaction.

        Each item has `ref` or `collection`, `entity`, and if wanted `mode` and `if_match`. What can
        be written is; the result has an error for each item that failed.
        """
        return await self._batch("/batch/put", list(items), idempotency_key)

    async def batch_delete(
        self, references: Iterable[str], *, idempotency_key: str | None = None
    ) -> BatchResult:
        return await self._batch("/batch/delete", list(references), idempotency_key)

    def query(
        self,
        query: str,
        params: Mapping[str, object] | None = None,
        /,
        *,
        options: QueryOptions | None = None,
        **more_params: object,
    ) -> AsyncCursor:
        """Runs AQL; the result is a cursor to loop over.

        Values of bind parameters are given as keywords, as in `query("RETURN @x", x=1)`, or in
        `params`, where a collection `@@name` is `"@name"`.
        """
        given = {**(params or {}), **more_params}
        return AsyncCursor(self._session, query, given, options or QueryOptions())

    async def explain(
        self, query: str, params: Mapping[str, object] | None = None, /, **more_params: object
    ) -> dict[str, Any]:
        """The plan of a query, without running it."""
        body = {"query": query, "params": {**(params or {}), **more_params}}
        return await self._session.read("POST", "/query/aql/explain", body)

    async def graph_traverse(
        self,
        start: str,
        max_depth: int = 3,
        edge_type: str | None = None,
        *,
        graph: str | None = None,
        edges: Sequence[str] | None = None,
        direction: Direction | None = None,
        limit: int = 100_000,
    ) -> list[str]:
        """URNs of the nodes that can be reached from `start`, nearest first.

        Args:
            start: A reference. It is not in the result.
            max_depth: Edges from the start.
            edge_type: An edge collection, or a value of the attribute `type` of edges.
            graph: A named graph. By default the edge collections of `edges`, or all there are.
            direction: `outbound` by default.
            limit: Nodes at most.
        """
        place = _place(graph, edges, edge_type, direction)
        body = {"start": start, "max_depth": max_depth, "limit": limit, **place}
        return (await self._session.read("POST", "/graph/traverse", body))["nodes"]

    async def shortest_path(
        self,
        start: str,
        target: str,
        weight: str | None = None,
        *,
        k: int = 1,
        graph: str | None = None,
        edges: Sequence[str] | None = None,
        edge_type: str | None = None,
        direction: Direction | None = None,
    ) -> list[Path]:
        """The `k` shortest paths between two entities; empty if there is none.

        `weight` names an attribute of the edges; without it each edge counts 1.
        """
        place = _place(graph, edges, edge_type, direction)
        body: dict[str, object] = {"start": start, "target": target, "k": k, **place}
        if weight is not None:
            body["weight"] = weight
        return (await self._session.read("POST", "/graph/shortest-path", body))["paths"]

    async def vector_search(
        self,
        embedding: Numbers,
        top_k: int = 10,
        metadata_filter: Mapping[str, object] | None = None,
        *,
        collection: str | None = None,
        field: str | None = None,
        recall: float | None = None,
    ) -> list[SearchHit]:
        """The entities whose vectors are nearest to `embedding`, nearest first.

        Args:
            metadata_filter: What entities must have: `{"lang": "de", "year": {"gte": 2020}}`, with
                `eq`, `ne`, `gt`, `gte`, `lt`, `lte` and `in`.
            collection: May be left out, as may `field`, where only one vector index fits.
            recall: The share of the true nearest to be found on average; 1 compares all vectors.
        """
        body = {
            "embedding": embedding,
            "k": top_k,
            "filter": metadata_filter,
            "collection": collection,
            "field": field,
            "recall": recall,
        }
        return (await self._session.read("POST", "/vector/search", _given(body)))["results"]

    async def search(
        self,
        query: str,
        *,
        collection: str | None = None,
        fields: Sequence[str] | None = None,
        match: Literal["all", "any"] | None = None,
        limit: int = 10,
        filter: Mapping[str, object] | None = None,
    ) -> list[SearchHit]:
        """The entities whose texts fit some words best, best first.

        Args:
            query: Words as people type them: `solar "flat roof" panel* -wind`.
            collection: May be left out where only one collection has text indexes.
            fields: The attributes to search; by default those with a text index.
            match: Whether an attribute must have `all` words (default) or `any`.
            filter: What entities must have, as in `vector_search`.
        """
        body = {
            "query": query,
            "collection": collection,
            "fields": fields,
            "match": match,
            "limit": limit,
            "filter": filter,
        }
        return (await self._session.read("POST", "/search/fulltext", _given(body)))["results"]

    async def hybrid_search(
        self,
        query: str,
        embedding: Numbers,
        top_k: int = 10,
        metadata_filter: Mapping[str, object] | None = None,
        *,
        collection: str | None = None,
        fields: Sequence[str] | None = None,
        field: str | None = None,
        match: Literal["all", "any"] | None = None,
        method: Literal["rrf", "weighted"] | None = None,
        weights: tuple[float, float] | None = None,
    ) -> list[SearchHit]:
        """The entities that fit some words and a vector best together, best first.

        Args:
            query: Words as people type them, as in `search`.
            embedding: The vector of the same question.
            metadata_filter: What entities must have, as in `vector_search`.
            fields: The attributes with texts; by default those with a text index.
            field: The attribute with the vectors.
            method: How the two rankings are joined: by ranks (`rrf`, default), or by scores.
            weights: How much words and vectors count. Default (1, 1).
        """
        body = {
            "query": query,
            "embedding": embedding,
            "k": top_k,
            "filter": metadata_filter,
            "collection": collection,
            "fields": fields,
            "field": field,
            "match": match,
            "method": method,
            "weights": weights,
        }
        return (await self._session.read("POST", "/search/hybrid", _given(body)))["results"]

    async def ts_put(
        self,
        collection: str,
        times: Times,
        values: Numbers,
        tags: Tags | None = None,
    ) -> SeriesPutResult:
        """Writes points of one time series, named by its tags; all or none.

        Args:
            times: Moments with a time zone, ISO 8601 texts, or milliseconds since 1970; also an
                array or index of numpy's or pandas' own times, which count as UTC without a zone.
            values: As many numbers.
            tags: `{"city": "Berlin"}`; the series is made by its first point.
        """
        series = {"tags": tags or {}, "times": times_in_json(times), "values": values}
        body = {"collection": collection, "series": [series]}
        # The later write of a time holds, so sending it again changes nothing.
        call = Call(method="POST", path="/ts/put", json=body, repeatable=True, write=True)
        return cast("SeriesPutResult", await self._session.call(call))

    async def ts_query(
        self,
        collection: str,
        tags: TagFilter | None = None,
        *,
        start: Time | None = None,
        end: Time | None = None,
        limit: int | None = None,
        keep: Literal["first", "last"] | None = None,
    ) -> list[Series]:
        """The points of each series that has the given tags.

        Args:
            tags: A list means any of its values.
            start: The first time of the range.
            end: The first time after the range.
            limit: Points of each series. Default 1000.
            keep: Which points `limit` keeps. Default `first`.
        """
        body = {
            "collection": collection,
            "tags": tags,
            "from": start,
            "to": end,
            "limit": limit,
            "keep": keep,
        }
        return (await self._session.read("POST", "/ts/query", _given(body)))["series"]

    async def ts_aggregate(
        self,
        collection: str,
        functions: Sequence[str],
        tags: TagFilter | None = None,
        *,
        every: str | int | None = None,
        start: Time | None = None,
        end: Time | None = None,
        by: Sequence[str] | None = None,
        fill: Literal["none", "null", "previous", "linear"] | float | None = None,
    ) -> list[SeriesColumns]:
        """Aggregates by buckets of time: a column of numbers for each function.

        Args:
            functions: `avg`, `min`, `max`, `sum`, `count`, `first`, `last`, `stddev`, `increase`,
                `rate`, `median`, or a percentile such as `p99`.
            every: The size of a bucket: an ISO 8601 duration such as `PT1H`, or milliseconds.
                By default there is one bucket for all.
            by: Tags that make groups of series. By default each series is one.
            fill: What stands in buckets without points. By default they are left out.
        """
        body = {
            "collection": collection,
            "functions": functions,
            "tags": tags,
            "every": every,
            "from": start,
            "to": end,
            "by": by,
            "fill": fill,
        }
        return (await self._session.read("POST", "/ts/aggregate", _given(body)))["series"]

    async def _write(
        self,
        method: str,
        reference: str,
        body: Mapping[str, object] | None,
        headers: Mapping[str, str],
        idempotency_key: str | None,
        timeout: float | None,
    ) -> WriteResult:
        call = Call(
            method=method,
            path=_path(reference),
            uuid=self._session.uuid_of(reference),
            json=body,
            headers=headers,
            repeatable=True,
            write=True,
            timeout=timeout,
        )
        return await self._session.write(call, idempotency_key)

    async def _batch(self, path: str, items: list[Any], key: str | None) -> BatchResult:
        call = Call(method="POST", path=path, json={"items": items}, repeatable=True, write=True)
        return await self._session.write(call, key)


def _path(reference: str) -> str:
    try:
        return f"/entity/{quote(reference, safe='')}"
    except UnicodeEncodeError as error:
        raise BadUtf8(
            f"the name of the entity has a lone surrogate at offset {error.start}"
        ) from None


def _conditions(if_match: str | None, if_none_match: str | None) -> dict[str, str]:
    headers = {} if if_match is None else {"if-match": f'"{if_match}"'}
    return headers if if_none_match is None else {**headers, "if-none-match": if_none_match}


def _place(
    graph: str | None,
    edges: Sequence[str] | None,
    edge_type: str | None,
    direction: Direction | None,
) -> dict[str, object]:
    names = None if edges is None else list(edges)
    return _given({"graph": graph, "edges": names, "edge_type": edge_type, "direction": direction})


def _given(members: Mapping[str, object]) -> dict[str, object]:
    return {name: value for name, value in members.items() if value is not None}


def _absent(error: Mapping[str, Any]) -> None:
    """None for a missing entity; any other error, such as a missing collection, is raised."""
    if error["code"] != "ENTITY_NOT_FOUND":
        raise error_from_body(error)
