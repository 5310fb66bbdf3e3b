"""Tests for pandas and NumPy input and output."""

from __future__ import annotations

from importlib import import_module
from typing import Any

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
