"""Cancels calls after every possible number of event loop iterations, and checks for leaks."""

import asyncio
import gc
import os
import re
from collections.abc import Awaitable, Callable
from typing import Any
from uuid import uuid4

import anyio
import httpx
import pytest

from themisdb import AsyncThemisClient, Protocol, ThemisClient
from themisdb._async.transport import AsyncTransport
from themisdb._sync.transport import Transport


async def cancel_everywhere(call: Callable[[], Awaitable[object]]) -> None:
    """Cancels the call a little later each time, until it has completed several times."""
    completed = turns = 0
    while completed < 3:
        task = asyncio.ensure_future(call())
        for _ in range(turns):
            await asyncio.sleep(0)
        completed += not task.cancel()
        (outcome,) = await asyncio.gather(task, return_exceptions=True)
        assert not isinstance(outcome, Exception)
        turns += 1 + turns // 40


def open_on_server(url: str, what: str) -> int:
    found = re.search(rf"^themis_{what}_open\S* (\d+)", httpx.get(f"{url}/metrics").text, re.M)
    assert found is not None
    return int(found[1])


async def falls_to(count: Callable[[], int], wanted: int) -> None:
    for _ in range(200):
        if count() <= wanted:
            return
        await asyncio.sleep(0.05)
    assert count() <= wanted


@pytest.mark.skipif(not os.path.isdir("/dev/fd"), reason="open files cannot be listed")
def test_no_connection_is_lost(url: str, protocol: Protocol) -> None:
    def files() -> int:
        gc.collect()
        return len(os.listdir("/dev/fd"))

    async def main() -> None:
        before = files()
        async with AsyncThemisClient(url, protocol=protocol, connections_max=2) as client:
            await asyncio.gather(
                *(cancel_everywhere(lambda: client.query("RETURN 1").first()) for _ in range(4))
            )
            assert await client.query("RETURN 1").first() == 1
            await falls_to(files, before + 4)
        await falls_to(files, before)

    asyncio.run(main())


def test_no_transaction_or_cursor_stays_open(url: str, protocol: Protocol) -> None:
    async def main() -> None:
        before = {what: open_on_server(url, what) for what in ("transactions", "cursors")}
        async with AsyncThemisClient(url, f"t{uuid4().hex}", protocol=protocol) as client:
            await cancel_everywhere(
                lambda: client.transaction(lambda tx: tx.query("RETURN 1").all())
            )
            await cancel_everywhere(lambda: client.query("FOR i IN 1..5000 RETURN i").first())
            for turns in range(30):
                rows = await client.query("FOR i IN 1..5000 RETURN i")
                task = asyncio.ensure_future(rows.first() if turns % 2 else rows.all())
                for _ in range(1 + turns // 2):
                    await asyncio.sleep(0)
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
            await falls_to(lambda: open_on_server(url, "transactions"), before["transactions"])
            await falls_to(lambda: open_on_server(url, "cursors"), before["cursors"])

    asyncio.run(main())


OPENING = {"cursors": "/query/aql", "transactions": "/transaction/begin"}


@pytest.mark.parametrize("what", OPENING)
def test_a_cancellation_with_the_response_on_its_way(
    url: str, what: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    send = AsyncTransport.send

    async def main() -> None:
        before = open_on_server(url, what)
        async with AsyncThemisClient(url) as client:
            with anyio.CancelScope() as scope:

                async def withhold(self: Any, request: Any, *more: Any, **named: Any) -> Any:
                    response = await send(self, request, *more, **named)
                    if request.path == OPENING[what]:
                        scope.cancel()
                        await anyio.sleep_forever()
                    return response

                monkeypatch.setattr(AsyncTransport, "send", withhold)
                rows = client.query("FOR i IN 1..5000 RETURN i")
                await (rows.all() if what == "cursors" else client.begin())
            await falls_to(lambda: open_on_server(url, what), before)

    asyncio.run(main())


@pytest.mark.parametrize("what", OPENING)
def test_a_keyboard_interrupt_with_the_response_on_its_way(
    url: str, client: ThemisClient, what: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    send = Transport.send

    def withhold(self: Any, request: Any, *more: Any, **named: Any) -> Any:
        response = send(self, request, *more, **named)
        if request.path == OPENING[what]:
            raise KeyboardInterrupt
        return response

    before = open_on_server(url, what)
    monkeypatch.setattr(Transport, "send", withhold)
    with pytest.raises(KeyboardInterrupt):
        _ = client.query("FOR i IN 1..5000 RETURN i").all() if what == "cursors" else client.begin()
    asyncio.run(falls_to(lambda: open_on_server(url, what), before))
