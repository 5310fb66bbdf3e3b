"""Tests for pandas and NumPy input and output."""

from datetime import UTC, date, datetime
from decimal import Decimal
from importlib import import_module
from typing import Any
from uuid import uuid4

import numpy
import pytest

from themisdb import ThemisClient
from themisdb.errors import InvalidField, NumberOutOfRange

pd: Any = import_module("pandas")


def test_a_table_comes_back_as_it_was(client: ThemisClient) -> None:
    table = pd.DataFrame({"_key": ["a", "b"], "n": [1, 9007199254740993], "x": [0.1, None]})
    response = client.create_collection("rows").import_documents(table)
    assert (response["created"], response["failed"]) == (2, 0)
    text = "FOR r IN rows SORT r._key RETURN {_key: r._key, n: r.n, x: r.x}"
    pd.testing.assert_frame_equal(client.query(text).to_pandas(), table)
    assert client.query("RETURN HAS(DOCUMENT('rows/b'), 'x')").first() is False


def test_times_without_a_zone_are_refused_in_tables(client: ThemisClient) -> None:
    rows = client.create_collection("rows")
    with pytest.raises(InvalidField, match="time zone"):
        rows.import_documents(pd.DataFrame({"at": pd.to_datetime(["2026-12-01"])}))
    rows.import_documents(pd.DataFrame({"at": pd.to_datetime(["2026-12-01"], utc=True)}))
    assert client.query("FOR r IN rows RETURN r.at").all() == ["2026-12-01T00:00:00.000Z"]


def test_arrays_are_vectors(client: ThemisClient) -> None:
    words = client.create_collection("words", model="vector", vector={"dimension": 2})
    words.put("cat", {"embedding": numpy.array([1, 0.25], dtype="float32")})
    assert client.vector_search(numpy.array([1.0, 0.0]), 1)[0]["entity"]["_key"] == "cat"
    with pytest.raises(NumberOutOfRange):
        client.vector_search(numpy.array([1.0, numpy.nan]))


@pytest.mark.parametrize("zone", [None, "Europe/Berlin"])
def test_a_column_of_times_is_a_series(client: ThemisClient, zone: str | None) -> None:
    client.create_collection("power", model="timeseries")
    times = pd.date_range("2026-12-01", periods=3, freq="h", tz=zone)
    client.ts_put("power", times, numpy.arange(3.0), tags={"meter": "a1"})
    client.ts_put("power", pd.Series(times), numpy.arange(3.0), tags={"meter": "a1"})
    (series,) = client.ts_query("power")
    assert series["values"] == [0, 1, 2]
    assert list(pd.to_datetime(series["times"], unit="ms", utc=True)) == list(
        times.tz_localize("UTC") if zone is None else times
    )


def test_times_within_one_millisecond_are_reported(client: ThemisClient) -> None:
    client.create_collection("trades", model="timeseries")
    times = pd.date_range("2026-12-01", periods=20, freq="100us", tz="Europe/Berlin")
    result = client.ts_put("trades", times, numpy.arange(20.0))
    assert (result["written"], len(result.get("merged", []))) == (2, 18)


def test_a_named_index_is_stored(client: ThemisClient) -> None:
    sales = client.create_collection("sales")
    table = pd.DataFrame({"city": ["Bonn", "Ulm"], "year": [1, 2], "sold": [3, 4]})
    sales.import_documents(table.groupby(["city", "year"]).sum())
    sales.batch_put(table.set_index("city", drop=False))
    sales.import_documents(table[table.sold > 3])
    rows = client.query("FOR s IN sales SORT s.sold RETURN [s.city, s.year, s.sold]").all()
    assert rows == [["Bonn", 1, 3]] * 2 + [["Ulm", 2, 4]] * 3


def test_what_would_be_lost_is_refused(client: ThemisClient) -> None:
    rows = client.create_collection("rows")
    moment = numpy.datetime64("2026-12-01T10:00:00", "ns")
    given: list[tuple[Any, str]] = [
        (pd.DataFrame([[3, 4]], columns=["twice", "twice"]), "'twice'"),
        (pd.DataFrame([[3, 4]], columns=[1, "1"]), "'1'"),
        (pd.DataFrame({"a": [1]}, index=pd.Index([2], name="a")), "'a'"),
        (pd.DataFrame({"a": [1]}, index=["x"]), "no name"),
        (pd.DataFrame({("a", "b"): [1]}), "levels"),
        ([{"at": moment}], "time zone"),
        ([{"at": numpy.array([moment])}], "time zone"),
        ([{"took": moment - moment}], "seconds"),
    ]
    for documents, message in given:
        with pytest.raises(InvalidField, match=message):
            rows.import_documents(documents)
    assert rows.info(exact_count=True)["count"] == 0


@pytest.mark.parametrize(
    ("values", "dtype"),
    [
        ([1234567890123456789, None], "Int64"),
        ([2**64 - 1, None], "UInt64"),
        ([2**64 - 1, -1], "object"),
        ([1234567890123456789, 0.5], "object"),
        ([True, None], "boolean"),
    ],
)
def test_columns_keep_their_values(client: ThemisClient, values: list[Any], dtype: str) -> None:
    for row, name in [("{v}", "v"), ("[v]", 0), ("v", 0)]:
        column = client.query(f"FOR v IN @values RETURN {row}", {"values": values}).to_pandas()[
            name
        ]
        assert (str(column.dtype), column.tolist()[0]) == (dtype, values[0])


def test_declared_types_come_back(client: ThemisClient) -> None:
    row: dict[str, Any] = {
        "_key": "a",
        "short": Decimal("19.90"),
        "wide": Decimal("12345678901234567890.12"),
        "bytes": b"\x00\xff",
        "float": 1.0,
        "timestamp": datetime(2026, 12, 1, 1, 2, 3, 4, UTC),
        "date": date(2026, 12, 1),
        "uuid": uuid4(),
    }
    columns = [{"name": name, "type": name} for name in list(row)[3:]]
    items = client.create_collection("items", model="relational", columns=columns)
    items.alter(
        add_columns=[
            {"name": "short", "type": "decimal", "precision": 10, "scale": 2},
            {"name": "wide", "type": "decimal"},
        ]
    )
    table = pd.DataFrame([row])
    assert items.import_documents(table)["created"] == 1
    found: Any = items.typed().get("a")
    assert {name: repr(found[name]) for name in row} == {name: repr(row[name]) for name in row}
    pd.testing.assert_frame_equal(items.to_pandas(), table, check_like=True)
