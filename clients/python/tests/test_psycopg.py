"""Compares `sql` with psycopg on the same server."""

import enum
from collections.abc import Callable, Iterator
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from ipaddress import ip_address, ip_interface, ip_network
from pathlib import Path
from typing import Any, cast
from uuid import UUID

import numpy
import psycopg
import pytest

from themisdb import ThemisClient, ThemisError
from themisdb.errors import InvalidField

Outcomes = Callable[[str, object], tuple[object, object]]

_lines = (Path(__file__).parents[3] / "conformance/sdk/testdata/sql-values.tsv").read_text("utf-8")
SAMPLES = [line.split("\t") for line in _lines.splitlines()]
OFFSET = timezone(timedelta(hours=2))


class Mood(enum.Enum):
    happy = 1


VALUES: list[object] = [
    *(None, True, "cafe", "1", "", Mood.happy),
    *(2, -32769, 2**31, 2**63, 10**30, 2.0, 0.1, float("nan"), float("inf")),
    *(Decimal("2"), Decimal("1.5"), Decimal("19.90"), Decimal("1E+3"), Decimal("NaN")),
    *(b"hi", b"", bytearray(b"\\x"), memoryview(b"\0"), UUID(int=1)),
    *(date(2026, 1, 2), time(3, 4, 5, 6), time(3, 4, tzinfo=OFFSET)),
    *(datetime(2026, 1, 2, 3, 4, 5, 6), datetime(2026, 1, 2, 0, 30, tzinfo=OFFSET)),
    *(timedelta(days=1, microseconds=5), timedelta(seconds=-1.5)),
    *(ip_address("10.0.0.1"), ip_interface("::1/64"), ip_network("10.0.0.0/8")),
    *([], [None], [1, None, 70000], [[1, 2], [3, 4]], [[1], [2, 3]], [0.5], [True], ["a", "b c"]),
    *([[Decimal("1.50")], [Decimal("2")]], [b"hi"], [date(2026, 1, 2)], [timedelta(days=1)]),
    *(numpy.bool_(True), numpy.int16(2), numpy.float64(0.1), numpy.float32(0.1)),
]
USES = [
    *("pg_typeof($1)::text", "$1", "$1::text", "7 / $1", "md5($1)", "$1::numeric"),
    *("$1::bytea", "$1::timestamp", "$1::timestamptz", "$1::date", "$1::text[]"),
]


@pytest.fixture
def outcomes(url: str) -> Iterator[Outcomes]:
    """Selects an expression with one parameter through the client, and through psycopg."""
    address = f"{url.replace('http', 'postgres', 1)}/postgres?user=postgres"
    with ThemisClient(url) as client, psycopg.connect(address, autocommit=True) as connection:

        def run(expression: str, value: object) -> tuple[object, object]:
            query: Any = f"SELECT {expression}"
            try:
                ours = client.sql(query, [value]).rows[0][0]
            except ThemisError:
                ours = "error"
            try:
                theirs = psycopg.RawCursor(connection).execute(query, [value]).fetchall()[0][0]
            except psycopg.Error:
                theirs = "error"
            return _comparable(ours), _comparable(theirs)

        yield run


def _comparable(value: Any) -> str:
    """The text shows the type, the digits of a decimal and NaN."""
    if isinstance(value, list):
        return str([_comparable(item) for item in cast("list[Any]", value)])
    if isinstance(value, dict):
        return str(sorted(cast("dict[str, Any]", value).items()))
    is_aware = isinstance(value, datetime) and value.tzinfo is not None
    return repr(value.astimezone(UTC) if is_aware else value)


def test_values_have_the_same_meaning(outcomes: Outcomes) -> None:
    pairs = [(use, value) for value in VALUES for use in USES]
    # psycopg would turn the text of a list into bytes.
    pairs = [each for each in pairs if each[0] != "$1::bytea" or not isinstance(each[1], list)]
    found = [(*each, *outcomes(*each)) for each in pairs]
    assert [each for each in found if each[2] != each[3]] == []


def test_strings_are_the_text_of_any_type(outcomes: Outcomes) -> None:
    found = [(kind, *outcomes(f"$1::{kind}::text", text)) for kind, text in SAMPLES]
    assert [each for each in found if each[1] != each[2] or each[1] == "'error'"] == []


def test_results_have_the_same_values(outcomes: Outcomes) -> None:
    # psycopg returns these as text, unless an adapter is registered.
    unlike = ("int2vector", "hstore", "vector", "geometry", "geography")
    # Python has no type for ranges: the client returns their text, and psycopg its own class.
    samples = [each for each in SAMPLES if each[0] not in unlike and "range" not in each[0]]
    found = [(kind, *outcomes(f"$1::{kind}", text)) for kind, text in samples]
    assert [each for each in found if each[1] != each[2]] == []


def test_values_that_psycopg_needs_adapters_for(client: ThemisClient) -> None:
    query = "SELECT $1::jsonb, $2::jsonb, '[1,0]'::vector <#> $3, 2 = ANY($4), $5"
    params: list[object] = [{"a": [1]}, [{"a": 1}], numpy.array([2, 0.5]), (1, 2), [1, 0.5]]
    assert client.sql(query, params).rows == [({"a": [1]}, [{"a": 1}], -2, True, [1, 0.5])]


@pytest.mark.parametrize("params", [{"name": "Ada"}, "a", b"a", {"a"}, 1])
def test_parameters_must_be_a_sequence(client: ThemisClient, params: Any) -> None:
    with pytest.raises(InvalidField, match="list or a tuple"):
        client.sql("SELECT $1::text", params)


def test_live_queries_type_their_parameters(client: ThemisClient) -> None:
    results = client.live("SELECT 7 / $1 AS n, length($2::bytea) AS bytes", [2.0, "cafe"])
    assert next(results) == [{"n": 3.5, "bytes": 4}]
    results.close()
