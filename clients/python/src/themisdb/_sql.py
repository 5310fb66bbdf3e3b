"""The results of SQL statements, with Python's types."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from datetime import date, datetime, time
from decimal import Decimal
from typing import Any, cast
from uuid import UUID

from ._tables import frame_of
from ._types import SqlColumn


class SqlRow(tuple[Any, ...]):
    """A tuple whose values can also be read by column name, as in sqlite3 and asyncpg."""

    _positions: Mapping[str, int]

    def __getitem__(self, key: Any) -> Any:
        return super().__getitem__(self._positions[key] if isinstance(key, str) else key)

    def keys(self) -> list[str]:
        """Returns the column names, so that `dict(row)` works."""
        return list(self._positions)


class SqlResult:
    """The result of an SQL statement. Iterating over it yields the rows."""

    def __init__(self, response: Mapping[str, Any]) -> None:
        self.columns: list[SqlColumn] = response["columns"]
        #: The number of rows that the statement has returned or changed.
        self.row_count: int = response["row_count"]
        #: As in PostgreSQL, such as `INSERT 0 2`.
        self.command_tag: str = response["command_tag"]
        self.rows: list[SqlRow] = []
        positions: dict[str, int] = {}
        for i, column in enumerate(self.columns):
            name, number = column["name"], 2
            while name in positions:
                name, number = f"{column['name']}_{number}", number + 1
            positions[name] = i
        self._names = list(positions)
        parsers = [_parsers.get(re.sub(r"\(.*\)|\[\]", "", each["type"])) for each in self.columns]
        for values in response["rows"]:
            row = SqlRow(map(_convert, parsers, values))
            row._positions = positions
            self.rows.append(row)

    def __iter__(self) -> Iterator[SqlRow]:
        return iter(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def all(self) -> list[SqlRow]:
        """Returns all rows."""
        return self.rows

    def first(self) -> SqlRow | None:
        """Returns the first row, if any."""
        return self.rows[0] if self.rows else None

    def to_pandas(self) -> Any:
        """Returns the rows as a DataFrame. Requires pandas. See also `sql_arrow`."""
        return frame_of([dict(row) for row in self.rows]).reindex(columns=self._names)


def _padded(text: str) -> str:
    """Python 3.10 reads only fractions of three or six digits."""
    return re.sub(r"\.\d+", lambda fraction: fraction[0].ljust(7, "0"), text)


def _timestamp(text: str) -> datetime:
    return datetime.fromisoformat(_padded(text))


_parsers: Mapping[str, Callable[[Any], object]] = {
    "numeric": Decimal,
    "real": float,
    "double precision": float,
    "bytea": bytes.fromhex,
    "uuid": UUID,
    "date": date.fromisoformat,
    "time without time zone": lambda text: (
        text if text >= "24" else time.fromisoformat(_padded(text))
    ),
    "timestamp without time zone": _timestamp,
    "timestamp with time zone": _timestamp,
}


def _convert(parse: Callable[[Any], object] | None, value: Any) -> Any:
    if parse is None or value is None:
        return value
    if isinstance(value, list):
        return [_convert(parse, item) for item in cast("list[Any]", value)]
    try:
        return parse(value)
    except ValueError:
        # Python has no infinite dates, and no years outside 1 to 9999.
        return value
