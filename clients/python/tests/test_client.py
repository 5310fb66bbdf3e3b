"""Language-specific tests. Behavior shared by all clients is tested in `conformance/sdk`."""

import asyncio
import os
import pickle
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import anyio
import pytest
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from themisdb import AsyncThemisClient, Protocol, QueryOptions, ThemisClient, ThemisError
from themisdb.errors import ConflictError, InvalidField, KeyExists, RequestTimeout, TimedOutError

LONG_QUERY = "FOR a IN 1..30000 FOR b IN 1..30000 FILTER a * b < 0 RETURN 1"


def test_threads_share_a_client(client: ThemisClient) -> None:
    numbers = client.create_collection("numbers")

    def put(n: int) -> None:
        numbers.put(str(n), {"n": n})

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(put, range(100)))
    assert client.query("RETURN SUM(FOR x IN numbers RETURN x.n)").first() == 4950


def test_threads_that_change_one_document_all_succeed(client: ThemisClient) -> None:
    client.create_collection("c").put("counter", {"n": 0})

    def increment(_: int) -> None:
        client.transaction(
            lambda tx: tx.patch("c/counter", {"n": (tx.get("c/counter") or {})["n"] + 1})
        )

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(increment, range(12)))
    assert (client.get("c/counter") or {})["n"] == 12


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no fork")
def test_a_forked_process_has_connections_of_its_own(client: ThemisClient) -> None:
    client.create_collection("c").put("a", {"from": "parent"})
    child = os.fork()
    if child == 0:
        try:
            found = client.get("c/a") or {}
            client.put("c/b", {"from": "child", "found": found["from"]})
        finally:
            os._exit(0)
    assert (client.get("c/a") or {})["from"] == "parent"
    os.waitpid(child, 0)
    assert (client.get("c/b") or {})["found"] == "parent"


def test_the_deadline_holds_though_the_server_keeps_sending() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        is_over = threading.Event()

        def drip() -> None:
            connection, _ = server.accept()
            with connection:
                connection.recv(65536)
                connection.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: 100000\r\n\r\n")
                while not is_over.wait(0.01):
                    connection.sendall(b" ")

        thread = threading.Thread(target=drip)
        thread.start()
        port = server.getsockname()[1]
        try:
            with ThemisClient(f"127.0.0.1:{port}", timeout=0.2, attempts_max=1) as client:
                with pytest.raises(RequestTimeout):
                    client.get("c/a")
        finally:
            is_over.set()
            thread.join()


def test_a_time_without_zone_is_refused(client: ThemisClient) -> None:
    with pytest.raises(InvalidField, match="time zone"):
        client.query("RETURN @at", at=datetime(2026, 1, 1)).first()
    at = datetime(2026, 1, 1, tzinfo=UTC)
    assert client.query("RETURN @at", at=at).first() == "2026-01-01T00:00:00.000Z"


def test_errors_can_be_caught_by_kind_and_pickled(client: ThemisClient) -> None:
    things = client.create_collection("things")
    things.insert({"_key": "a"})
    with pytest.raises(ConflictError) as caught:
        things.insert({"_key": "a"})
    copy = pickle.loads(pickle.dumps(caught.value))
    assert isinstance(copy, KeyExists)
    assert (copy.code, copy.message) == ("KEY_EXISTS", caught.value.message)


def test_a_block_commits_or_rolls_back(client: ThemisClient) -> None:
    things = client.create_collection("things")
    with client.begin() as tx:
        tx.put("things/a", {})
    with pytest.raises(ZeroDivisionError), client.begin() as tx:
        tx.put("things/b", {})
        raise ZeroDivisionError
    assert [each is not None for each in things.batch_get(["a", "b"])] == [True, False]


def test_the_asynchronous_client(url: str, protocol: Protocol) -> None:
    async def main() -> None:
        async with AsyncThemisClient(url, namespace="asynchronous", protocol=protocol) as client:
            things = await client.create_collection("things", if_not_exists=True)
            await asyncio.gather(*(things.put(str(n), {"n": n}) for n in range(50)))
            options = QueryOptions(batch_size=10)
            rows = client.query("FOR t IN things SORT t.n RETURN t.n", options=options)
            assert [row async for row in rows] == list(range(50))

            async with client.query("FOR i IN 1..1000 RETURN i", options=options) as rows:
                async for _ in rows:
                    break
            assert (await client.request("GET", "/queries"))["queries"] == []

    asyncio.run(main())


def test_a_cancelled_task_ends_its_query_on_the_server(url: str, protocol: Protocol) -> None:
    async def main() -> None:
        async with AsyncThemisClient(url, namespace="cancelled", protocol=protocol) as client:
            task = asyncio.create_task(client.query(LONG_QUERY).all())
            while not (await client.request("GET", "/queries"))["queries"]:
                await asyncio.sleep(0.01)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
            while (await client.request("GET", "/queries"))["queries"]:
                await asyncio.sleep(0.01)

    asyncio.run(main())


def test_a_feed_survives_a_server_that_is_away() -> None:
    with ThemisClient("http://127.0.0.1:9", attempts_max=1) as client:
        start = time.monotonic()
        with pytest.raises(ThemisError):
            next(iter(client.changes(retry_timeout=0.3)))
        assert time.monotonic() - start >= 0.3


def test_trio(url: str, protocol: Protocol) -> None:
    async def main() -> None:
        async with AsyncThemisClient(url, protocol=protocol) as client:
            with anyio.move_on_after(0.1):
                await client.query(LONG_QUERY).all()
            assert await client.query("RETURN 1").all() == [1]

    anyio.run(main, backend="trio")


def test_a_late_response_is_not_taken_for_that_of_the_next_call(client: ThemisClient) -> None:
    assert client.query("RETURN 1").all() == [1]
    with pytest.raises(TimedOutError):
        client.request("POST", "/query/aql", {"query": LONG_QUERY}, timeout=0.1)
    assert client.query("RETURN 2").all() == [2]


def test_with_a_tracer_a_call_is_a_span_that_names_no_key(url: str) -> None:
    exporter = InMemorySpanExporter()
    provider = TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    tracer = provider.get_tracer("test")
    with ThemisClient(url, tracer=tracer) as client, tracer.start_as_current_span("outer"):
        with pytest.raises(ThemisError):
            client.put("nowhere/ada", {})
    span, outer = exporter.get_finished_spans()
    assert span.parent == outer.context
    assert span.attributes == {
        "db.system.name": "themisdb",
        "db.namespace": "default",
        "db.operation.name": "PUT /entity",
        "error.type": "COLLECTION_NOT_FOUND",
    }


@pytest.mark.skipif(not hasattr(os, "fork"), reason="this system has no fork")
def test_a_forked_process_leaves_open_what_its_parent_uses(client: ThemisClient) -> None:
    client.create_collection("c")
    cursor = client.query("FOR i IN 1..4 RETURN i", options=QueryOptions(batch_size=2))
    rows = iter(cursor)
    next(rows)
    tx = client.begin()
    child = os.fork()
    if child == 0:
        try:
            with tx, cursor:
                raise SystemExit
        finally:
            os._exit(0)
    os.waitpid(child, 0)
    assert list(rows) == [2, 3, 4]
    assert tx.commit()["state"] == "committed"


def test_a_client_outlives_its_event_loop(url: str, protocol: Protocol) -> None:
    client = AsyncThemisClient(url, protocol=protocol, timeout=float("inf"))
    for n in range(2):
        assert asyncio.run(client.query("RETURN @n", n=n).all()) == [n]


def test_an_awaited_query_runs_once(url: str, protocol: Protocol) -> None:
    async def main() -> None:
        async with AsyncThemisClient(url, f"awaited_{protocol}", protocol=protocol) as client:
            things = await client.create_collection("things")
            rows = await client.query("INSERT { _key: 'a' } INTO things RETURN NEW._key")
            assert await things.get("a") is not None
            assert await rows.all() == ["a"]

    asyncio.run(main())


def test_slips_that_would_touch_the_wrong_documents_or_none(client: ThemisClient) -> None:
    things = client.create_collection("things")
    with pytest.raises(InvalidField, match="is None"):
        things.put(None, {})  # type: ignore[arg-type]
    with pytest.raises(InvalidField, match="list of keys"):
        things.batch_delete("123")
    with pytest.raises(InvalidField, match="coroutine"):
        _ = client.transaction(lambda _: asyncio.sleep(0))


@pytest.mark.parametrize("token", ["", "thk_secret\n", "thk_secret "])
def test_a_token_that_cannot_be_sent_is_refused_and_not_quoted(url: str, token: str) -> None:
    with ThemisClient(url, token=token) as client, pytest.raises(ThemisError) as raised:
        client.get("things/a")
    assert "thk_secret" not in str(raised.value)
    assert raised.value.code == "INVALID_FIELD"


def test_an_edge_without_the_weight_has_the_default_weight(client: ThemisClient) -> None:
    client.create_collection("v").batch_put([{"_key": "a"}, {"_key": "b"}])
    client.create_collection("e", type="edge").insert({"_from": "v/a", "_to": "v/b"})
    assert client.shortest_path("v/a", "v/b", "km", default_weight=4)[0]["weight"] == 4
