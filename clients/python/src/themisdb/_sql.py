"""The results of SQL statements, with Python's types."""

import re
from collections.abc import Callable, Iterator, Mapping
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from ipaddress import ip_address, ip_interface, ip_network
from typing import Any, cast
from uuid import UUID

from ._tables import frame_of
from ._types import SqlColumn

#: The parts of a type's name that do not change how a value is read, as in `interval day[]`.
_DECORATIONS = re.compile(r"\(.*\)|\[\]|(?<=^interval) .*")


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
        parsers = [_parsers.get(_DECORATIONS.sub("", each["type"])) for each in self.columns]
        for values in response["rows"]:
            row = SqlRow(map(_convert, parsers, values, strict=True))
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


def _time(text: str) -> time | str:
    return text if text >= "24" else time.fromisoformat(text)


_INTERVAL = re.compile(
    r"(?:([+-]?\d+) years? ?)?(?:([+-]?\d+) mons? ?)?(?:([+-]?\d+) days? ?)?"
    r"(?:([+-])?(\d+):(\d+):(\d+)(?:\.(\d+))?)?"
)


def _interval(text: str) -> timedelta | str:
    """As in psycopg, a year has 365 days and a month has 30."""
    found = _INTERVAL.fullmatch(text)
    if found is None:
        return text
    years, months, days, sign, hours, minutes, seconds, fraction = found.groups("0")
    clock = timedelta(
        hours=int(hours),
        minutes=int(minutes),
        seconds=int(seconds),
        microseconds=int(fraction.ljust(6, "0")),
    )
    whole = timedelta(days=365 * int(years) + 30 * int(months) + int(days))
    return whole - clock if sign == "-" else whole + clock


_parsers: Mapping[str, Callable[[Any], object]] = {
    "numeric": Decimal,
    "real": float,
    "double precision": float,
    "bytea": bytes.fromhex,
    "uuid": UUID,
    "date": date.fromisoformat,
    "time without time zone": _time,
    "time with time zone": _time,
    "interval": _interval,
    "oid": int,
    "inet": lambda text: ip_interface(text) if "/" in text else ip_address(text),
    "cidr": ip_network,
    "timestamp without time zone": datetime.fromisoformat,
    "timestamp with time zone": datetime.fromisoformat,
}


def _convert(parse: Callable[[Any], object] | None, value: Any) -> Any:
    if parse is None or value is None:
        return value
    if isinstance(value, list):
        return [_convert(parse, item) for item in cast("list[Any]", value)]
    try:
        return parse(value)
    except ValueError, OverflowError:
        # Python has no infinite dates, and no years outside 1 to 9999.
        return value
