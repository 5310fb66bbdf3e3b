import random
from collections.abc import AsyncIterator, Callable
from time import monotonic
from typing import cast
from urllib.parse import urlencode

from .._call import Call
from .._error import ThemisError
from .._types import Change, Changes
from .runtime import sleep
from .session import AsyncSession


async def read_changes(
    session: AsyncSession,
    *,
    after: str | None,
    collection: str | None,
    previous: bool,
    limit: int | None,
    wait: float,
) -> Changes:
    fields = {
        "after": after,
        "collection": collection,
        "previous": "true" if previous else None,
        "limit": limit,
        "wait_ms": int(wait * 1000),
    }
    query = urlencode({name: value for name, value in fields.items() if value is not None})
    call = Call(method="GET", path=f"/changefeed?{query}", repeatable=True, timeout=wait + 10)
    return cast("Changes", await session.call(call))


async def follow_changes(
    session: AsyncSession,
    *,
    after: str | None,
    collection: str | None,
    previous: bool,
    wait: float,
    retry_timeout: float,
    on_token: Callable[[str], object] | None,
) -> AsyncIterator[Change]:
    """An endless change feed that uses long polling and survives server restarts."""
    lost_since: float | None = None
    while True:
        try:
            page = await read_changes(
                session,
                after=after,
                collection=collection,
                previous=previous,
                limit=None,
                wait=wait,
            )
        except ThemisError as error:
            lost_since = lost_since or monotonic()
            if not error.retryable or monotonic() - lost_since >= retry_timeout:
                raise
            await sleep(random.uniform(0.1, 2))
            continue
        lost_since = None
        for change in page["changes"]:
            yield change
        if on_token is not None and page["next"] != after:
            on_token(page["next"])
        after = page["next"]
