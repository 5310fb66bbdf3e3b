"""Tests for SQL rows and the query builder."""

from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import pytest

from themisdb import ThemisClient, from_
from themisdb.errors import InvalidField


def test_sql_rows_have_names_and_types(client: ThemisClient) -> None:
    at = datetime(2026, 1, 1, 0, 0, 0, 500_000, UTC)
    query = "SELECT $1::timestamptz(3) AS at, ARRAY[1.50, NULL] AS n, 'infinity'::date AS n"
    (row,) = client.sql(query, [at])
    assert row == (at, [Decimal("1.50"), None], "infinity")
    assert row["at"] == at
    assert client.sql(query, [at]).to_pandas().to_dict("records") == [dict(row)]
    assert list(client.sql(f"{query} LIMIT 0", [at]).to_pandas()) == ["at", "n", "n_2"]


def test_the_builder_quotes_names_and_uses_indexes(client: ThemisClient) -> None:
    items = client.create_collection("items")
    items.batch_put([{"n": n, 'a"]': {"odd": n % 2}} for n in range(5)])
    client.request("POST", "/collections/items/indexes", {"fields": ["n"], "name": "by_n"})
    some = from_("items").filter("n", "IN", [1, 2, 3, 4])
    page = some.sort('a"].odd').sort("n", "DESC").limit(2, offset=1).select("n")
    assert client.query(page).all() == [{"n": 2}, {"n": 3}]
    assert client.query(some.count()).all() == [4]
    assert client.query(some.count_by('a"].odd')).first() == {"value": 0, "total": 2}
    one = from_("items").filter("n", "==", 1)
    assert "by_n" in str(client.explain(one.query, one.params))
    injected: Any = "== 1 OR"
    with pytest.raises(InvalidField):
        some.filter("n", injected, 1)
