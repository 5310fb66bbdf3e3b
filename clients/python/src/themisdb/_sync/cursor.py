# Made from _async by tools/make_sync.py.
from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from importlib import import_module
from types import TracebackType
from typing import Any, cast
from urllib.parse import quote

from typing_extensions import Self

from .._call import Call
from .._error import ThemisError
from .._types import QueryOptions
from ..errors import BadRequest
from .runtime import Startable
from .session import Session

# A false match is harmless: the read then goes to the leader.
_modifying = re.compile(r"\b(insert|update|replace|remove|upsert)\b", re.IGNORECASE)


class Cursor(Startable):
    """The rows of one query, which can be read once.

    A query that only reads is sent when the first row is asked for. Pages are fetched as needed.
    Leaving the loop early closes the cursor on the server; so does the end of a `with` block.
    """

    def __init__(
        self,
        session: Session,
        query: str,
        params: Mapping[str, object],
        options: QueryOptions,
    ) -> None:
        self._session = session
        self._query = query
        self._params = params
        self._options = options
        self._writes = bool(_modifying.search(query))
        self._process = os.getpid()
        self._is_started = False
        self._is_read = False
        self._page: list[Any] = []
        self._id: str | None = None
        #: Statistics of the last page fetched; they are final after the last row.
        self.stats: dict[str, Any] = {}
        self.warnings: list[dict[str, Any]] = []
        self.profile: Any = None
        if self._writes:
            self._start_if_blocking()

    def __iter__(self) -> Iterator[Any]:
        self._begin_reading()
        try:
            while (page := self._next_page()) is not None:
                for row in page:
                    yield row
        finally:
            self.close()

    def pages(self) -> Iterator[list[Any]]:
        """The rows page by page."""
        self._begin_reading()
        try:
            while (page := self._next_page()) is not None:
                yield page
        finally:
            self.close()

    def all(self) -> list[Any]:
        self._begin_reading()
        rows: list[Any] = []
        while (page := self._next_page()) is not None:
            rows += page
        return rows

    def first(self) -> Any:
        """The first row, or None."""
        self._begin_reading()
        page = self._next_page()
        self.close()
        return page[0] if page else None

    def to_pandas(self) -> Any:
        """All rows as a DataFrame; needs pandas."""
        pandas: Any = import_module("pandas")
        return pandas.DataFrame(self.all())

    def close(self) -> None:
        """Gives up the rows that were not read."""
        self._is_started = self._is_read = True
        cursor, self._id = self._id, None
        # A forked process leaves the cursors of its parent open.
        if cursor is None or self._process != os.getpid():
            return
        path = f"/cursor/{quote(cursor, safe='')}"
        try:
            call = Call(method="DELETE", path=path, repeatable=True)
            self._session.call(call)
        except ThemisError:
            # The server closes a cursor that nobody reads.
            pass

    def __enter__(self) -> Self:
        return self._start() if self._writes else self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()

    def _begin_reading(self) -> None:
        if self._is_read:
            raise BadRequest(
                "the rows of a cursor can be read once; keep them, or run the query again"
            )
        self._is_read = True

    def _start(self) -> Self:
        if not self._is_started:
            self._load()
        return self

    def _next_page(self) -> list[Any] | None:
        self._start()
        while not self._page and self._id is not None:
            self._load()
        page, self._page = self._page, []
        return page or None

    def _load(self) -> None:
        try:
            answer = self._fetch(self._id) if self._id else self._send()
        except ThemisError:
            self.close()
            raise
        self._is_started = True
        self._id = answer.get("cursor") if answer["has_more"] else None
        self.stats = answer["stats"]
        self.warnings = answer["warnings"]
        self.profile = answer.get("profile")
        self._page = answer["results"]

    def _send(self) -> dict[str, Any]:
        options = self._options
        call = Call(
            method="POST",
            path="/query/aql",
            json={"query": self._query, "params": self._params, "options": options.body()},
            repeatable=True,
            write=self._writes,
            consistency=options.consistency,
            timeout=options.timeout,
        )
        return self._session.write(call)

    def _fetch(self, cursor: str) -> dict[str, Any]:
        # If a page was sent but not received, a retry would skip it.
        call = Call(
            method="POST",
            path=f"/cursor/{quote(cursor, safe='')}",
            repeatable=False,
            timeout=self._options.timeout,
        )
        return cast("dict[str, Any]", self._session.call(call))
