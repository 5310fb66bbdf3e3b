"""Tests for Arrow results and imports."""

from datetime import UTC, datetime
from decimal import Decimal
from importlib import import_module
from typing import Any

import pytest

from themisdb import ThemisClient
from themisdb.errors import InvalidField, SqlInvalidData

pl: Any = import_module("polars")


def test_pandas_and_polars_get_exact_values(client: ThemisClient) -> None:
    result = client.sql_arrow(
        """SELECT n, n / 4.0 AS share, 1e40 AS huge, '2026-01-01 01:00+01'::timestamptz AS at,
        '{"a": 1}'::jsonb AS doc FROM (VALUES ($1::int8), (NULL)) t(n)""",
        [2**53 + 1],
    )
    first = {
        "n": 2**53 + 1,
        "share": Decimal(2**53 + 1) / 4,
        "huge": str(10**40),
        "at": datetime(2026, 1, 1, tzinfo=UTC),
        "doc": '{"a": 1}',
    }
    rows = [first, first | {"n": None, "share": None}]
    assert result.to_polars().to_dicts() == rows
    assert result.to_pandas().to_dict("records") == rows


def test_a_polars_frame_comes_back_as_it_was(client: ThemisClient) -> None:
    frame = pl.DataFrame({"n": range(3000), "text": [f"{n:1000}" for n in range(3000)]})
    assert client.create_collection("items").import_documents(frame)["created"] == 3000
    query = "FOR i IN items SORT i.n RETURN i"
    result = client.query_arrow(query, columns={"n": "int", "text": "string"})
    assert result.to_polars().equals(frame)
    with pytest.raises(InvalidField, match="cannot hold 0"):
        client.query_arrow(query, columns={"n": "bool"})


def test_a_late_error_is_raised(client: ThemisClient) -> None:
    with pytest.raises(SqlInvalidData, match="division by zero"):
        client.sql_arrow("SELECT 1 / (90000 - n) FROM generate_series(1, 90000) n")
