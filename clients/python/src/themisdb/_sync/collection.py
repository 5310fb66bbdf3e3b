# Made from _async by tools/make_sync.py.
from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, cast
from urllib.parse import quote, urlencode

from .._answers import error_from_body
from .._call import Call
from .._json import encode
from .._tables import DataFrame, documents_of
from .._types import BatchResult, Document, ImportResult, WriteResult
from ..errors import InvalidField

if TYPE_CHECKING:
    from .scope import Scope


class Collection:
    """One collection. Documents are named by their `_key`."""

    def __init__(self, scope: Scope, name: str) -> None:
        self.name = name
        self._scope = scope
        self._path = f"/collections/{quote(name, safe='')}"

    def _reference(self, key: str | None) -> str:
        if key is None:
            raise InvalidField(
                f"the key of a document of {self.name!r} is None; insert() makes a new one"
            )
        return f"{self.name}/{key}"

    def _references(self, keys: Iterable[str]) -> list[str]:
        if isinstance(keys, str):
            raise InvalidField(f"the keys are one text, {keys!r}; give a list of keys")
        return [self._reference(key) for key in keys]

    def get(
        self, key: str, *, consistency: str | None = None, timeout: float | None = None
    ) -> Document | None:
        """The document, or None if there is none."""
        return self._scope.get(self._reference(key), consistency=consistency, timeout=timeout)

    def insert(
        self, document: Mapping[str, object], *, idempotency_key: str | None = None
    ) -> WriteResult:
        """Creates a document; a missing `_key` is generated. `KeyExists`."""
        item = {"collection": self.name, "entity": document, "mode": "insert"}
        answer = self._scope.batch_put([item], idempotency_key=idempotency_key)
        result = answer["results"][0]
        if "error" in result:
            raise error_from_body(result["error"])
        return cast("WriteResult", result)

    def put(
        self,
        key: str,
        document: Mapping[str, object],
        *,
        if_match: str | None = None,
        if_none_match: str | None = None,
        idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> WriteResult:
        """Creates the document, or replaces it if it exists."""
        return self._scope.put(
            self._reference(key),
            document,
            if_match=if_match,
            if_none_match=if_none_match,
            idempotency_key=idempotency_key,
            timeout=timeout,
        )

    def patch(
        self,
        key: str,
        changes: Mapping[str, object],
        *,
        if_match: str | None = None,
        idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> WriteResult:
        """Merges `changes` into the existing document."""
        return self._scope.patch(
            self._reference(key),
            changes,
            if_match=if_match,
            idempotency_key=idempotency_key,
            timeout=timeout,
        )

    def delete(
        self,
        key: str,
        *,
        if_match: str | None = None,
        idempotency_key: str | None = None,
        timeout: float | None = None,
    ) -> WriteResult:
        """Removes a document. `EntityNotFound` if there is none."""
        return self._scope.delete(
            self._reference(key),
            if_match=if_match,
            idempotency_key=idempotency_key,
            timeout=timeout,
        )

    def batch_get(
        self, keys: Sequence[str], *, consistency: str | None = None
    ) -> list[Document | None]:
        """Reads many documents in one request; None for each that does not exist."""
        references = self._references(keys)
        return self._scope.batch_get(references, consistency=consistency)

    def batch_put(
        self, documents: Iterable[Mapping[str, object]], *, idempotency_key: str | None = None
    ) -> BatchResult:
        """Creates or replaces many documents in one transaction.

        Documents that can be written are; the result has an error for each that failed.
        """
        items = [{"collection": self.name, "entity": document} for document in documents]
        return self._scope.batch_put(items, idempotency_key=idempotency_key)

    def batch_delete(
        self, keys: Iterable[str], *, idempotency_key: str | None = None
    ) -> BatchResult:
        references = self._references(keys)
        return self._scope.batch_delete(references, idempotency_key=idempotency_key)

    def import_documents(
        self,
        documents: Iterable[Mapping[str, object]] | DataFrame | bytes,
        *,
        on_duplicate: Literal["error", "ignore", "replace", "update"] = "error",
        idempotency_key: str | None = None,
        timeout: float = 3600,
    ) -> ImportResult:
        """Loads many documents in several transactions.

        Documents are held in memory as newline-delimited JSON, which can also be given as it is.
        Of a DataFrame each row is a document, without the values that are missing.
        When the connection or the node is lost they are sent again, and still stored only once.
        """
        lines = (
            documents
            if isinstance(documents, bytes)
            else b"".join(encode(document) + b"\n" for document in documents_of(documents))
        )
        call = Call(
            method="POST",
            path=f"{self._path}/import?{urlencode({'on_duplicate': on_duplicate})}",
            headers={"content-type": "application/x-ndjson"},
            content=lines,
            repeatable=True,
            write=True,
            timeout=timeout,
        )
        return self._scope._session.write(call, idempotency_key)

    def info(self, *, exact_count: bool = False) -> dict[str, Any]:
        """Definition, indexes and size of the collection."""
        return self._read("?count=exact" if exact_count else "")

    def create_index(
        self,
        fields: Sequence[str],
        *,
        type: str | None = None,
        name: str | None = None,
        unique: bool = False,
        sparse: bool = False,
        **more: object,
    ) -> dict[str, Any]:
        """Creates an index and builds it; `more` are other members of its definition."""
        spec: dict[str, object] = {
            "fields": list(fields),
            "unique": unique,
            "sparse": sparse,
            **more,
        }
        if type is not None:
            spec["type"] = type
        if name is not None:
            spec["name"] = name
        return self._change("POST", "/indexes", spec, timeout=600, repeatable=True)

    def indexes(self) -> list[dict[str, Any]]:
        return (self._read("/indexes"))["indexes"]

    def drop_index(self, id_or_name: int | str) -> None:
        self._change("DELETE", f"/indexes/{quote(str(id_or_name), safe='')}")

    def truncate(self) -> None:
        """Removes all documents; indexes stay."""
        self._change("PUT", "/truncate", repeatable=True)

    def drop(self) -> None:
        """Removes the collection with all its documents and indexes."""
        self._change("DELETE", "")

    def _read(self, path: str) -> Any:
        return self._scope._session.read("GET", self._path + path)

    def _change(
        self,
        method: str,
        path: str,
        json: object = None,
        *,
        repeatable: bool = False,
        timeout: float | None = None,
    ) -> Any:
        call = Call(
            method=method,
            path=self._path + path,
            json=json,
            repeatable=repeatable,
            write=True,
            timeout=timeout,
        )
        return self._scope._session.call(call)
