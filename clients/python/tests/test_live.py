"""Tests for live queries in the asynchronous client. The shared cases test the blocking one."""

from uuid import uuid4

import anyio
import pytest

from themisdb import AsyncThemisClient


@pytest.mark.parametrize("backend", ["asyncio", "trio"])
def test_results_follow_writes_until_the_client_is_closed(url: str, backend: str) -> None:
    async def main() -> None:
        async with AsyncThemisClient(url, namespace=f"t{uuid4().hex}") as client:
            items = await client.create_collection("items")
            results = client.live("RETURN LENGTH(items)")
            assert await anext(results) == [0]
            await items.put("a", {})
            assert await anext(results) == [1]
        assert [rows async for rows in results] == []

    anyio.run(main, backend=backend)
