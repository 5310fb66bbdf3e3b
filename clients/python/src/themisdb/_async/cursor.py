import os
import re
from collections.abc import AsyncIterator, Mapping
from types import TracebackType
from typing import Any, Self, cast
from urllib.parse import quote

from .._call import Call
from .._error import ThemisError
from .._tables import frame_of
from .._types import QueryOptions
from ..errors import BadRequest
from .runtime import ListLike, Startable, finish
from .session import AsyncSession

# Detects queries that modify data by their keywords. A false positive is harmless, because it only
# causes a read-only query to be sent to the leader.
_modifying = re.compile(r"\b(insert|update|replace|remove|upsert)\b", re.IGNORECASE)


class AsyncCursor(Startable, ListLike):
    """The rows of one query. They can be read only once.

    A read-only query is sent when the first row is requested, and pages are fetched on
    demand. Leaving the loop early or exiting a `with` block closes the server-side
    cursor. With `ThemisClient`, `len()`, indexing and `==` fetch all rows and keep them,
    so that the cursor acts as a list.
    """

    def __init__(
        self,
        session: AsyncSession,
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
        #: The query statistics as of the last page fetched. They are final after the last row.
        self.stats: dict[str, Any] = {}
        self.warnings: list[dict[str, Any]] = []
        self.profile: Any = None
        if self._writes:
            self._start_if_blocking()

    async def __aiter__(self) -> AsyncIterator[Any]:
        self._begin_reading()
        try:
            while (page := await self._next_page()) is not None:
                for row in page:
                    yield row
        finally:
            await self.aclose()

    async def pages(self) -> AsyncIterator[list[Any]]:
        """Yields the rows one page at a time."""
        self._begin_reading()
        try:
            while (page := await self._next_page()) is not None:
                yield page
        finally:
            await self.aclose()

    async def all(self) -> list[Any]:
        """Fetches all rows and returns them as a list."""
        self._begin_reading()
        rows: list[Any] = []
        while (page := await self._next_page()) is not None:
            rows += page
        return rows

    async def first(self) -> Any:
        """Returns the first row, if any, and closes the cursor."""
        self._begin_reading()
        page = await self._next_page()
        await self.aclose()
        return page[0] if page else None

    async def to_pandas(self) -> Any:
        """Returns all rows as a DataFrame. Requires pandas."""
        return frame_of(await self.all())

    async def aclose(self) -> None:
        """Closes the cursor and discards any unread rows."""
        self._is_started = self._is_read = True
        cursor, self._id = self._id, None
        # A forked process must not close its parent's cursors.
        if cursor is None or self._process != os.getpid():
            return
        path = f"/cursor/{quote(cursor, safe='')}"
        try:
            call = Call(method="DELETE", path=path, repeatable=True)
            await finish(lambda: self._session.call(call))
        except ThemisError:
            # The failure is harmless, because the server expires idle cursors.
            pass

    async def __aenter__(self) -> Self:
        return await self._start() if self._writes else self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.aclose()

    def _begin_reading(self) -> None:
        if self._kept is not None:
            self._page = list(self._kept)
        elif self._is_read:
            raise BadRequest(
                "the rows of a cursor can only be read once; store them, or run the query again"
            )
        self._is_read = True

    async def _start(self) -> Self:
        if not self._is_started:
            await self._load()
        return self

    async def _next_page(self) -> list[Any] | None:
        await self._start()
        while not self._page and self._id is not None:
            await self._load()
        page, self._page = self._page, []
        return page or None

    async def _load(self) -> None:
        try:
            response = await (self._fetch(self._id) if self._id else self._send())
        except BaseException:
            await self.aclose()
            raise
        self._is_started = True
        self._id = response.get("cursor") if response["has_more"] else None
        self.stats = response["stats"]
        self.warnings = response["warnings"]
        self.profile = response.get("profile")
        self._page = response["results"]

    async def _send(self) -> dict[str, Any]:
        options, session = self._options, self._session
        routes = session.caller.routes
        is_routed = not self._writes and session.transaction is None and options.shard_key is None
        placement = (
            routes.placement_of_query(session.namespace, self._query, self._params)
            if is_routed
            else routes.placement_of_value(options.shard_key)
        )
        call = Call(
            method="POST",
            path="/query/aql",
            json={"query": self._query, "params": self._params, "options": options.body()},
            repeatable=True,
            write=self._writes,
            placement=placement,
            routed_query=self._query if is_routed else None,
            consistency=options.consistency,
            timeout=options.timeout,
            # Inside a transaction the response has all rows.
            opens="cursor" if self._session.transaction is None else None,
        )
        return await self._session.write(call)

    async def _fetch(self, cursor: str) -> dict[str, Any]:
        # Do not retry this call. Fetching a page advances the cursor, so a retry after a lost
        # response would skip a page.
        call = Call(
            method="POST",
            path=f"/cursor/{quote(cursor, safe='')}",
            repeatable=False,
            timeout=self._options.timeout,
        )
        return cast("dict[str, Any]", await self._session.call(call))
