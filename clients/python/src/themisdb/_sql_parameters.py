"""The parameters of SQL statements, with the types that psycopg gives them."""

import math
from collections.abc import Iterable, Iterator, Mapping, Set
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network
from typing import Any, cast
from uuid import UUID

from ._json import numpy_kind
from .errors import InvalidField

#: The statement decides the type.
_UNKNOWN = "unknown"
#: A list of different kinds of numbers gets the last of their types.
_NUMBER_TYPES = ["smallint", "integer", "bigint", "double precision", "numeric"]


def sql_parameters(params: object) -> dict[str, object]:
    """Returns the fields `params` and `types` of a request."""
    if isinstance(params, (str, bytes, bytearray, Mapping, Set)) or not isinstance(
        params, Iterable
    ):
        kind = type(cast("object", params)).__name__
        raise InvalidField(f"the values of $1, $2 and so on must be a list or a tuple, not {kind}")
    try:
        typed = [_parameter(value) for value in cast("Iterable[object]", params)]
    except RecursionError:
        raise InvalidField("a parameter contains itself or is nested too deeply") from None
    return {"params": [value for _, value in typed], "types": [name for name, _ in typed]}


def _parameter(value: object) -> tuple[str, object]:
    if isinstance(value, tuple):
        return _UNKNOWN, _items(cast("tuple[object, ...]", value))
    if not isinstance(value, list):
        return _scalar(value)
    items = cast("list[object]", value)
    names = set(_element_types(items))
    if len(names) > 1 and names.issubset(_NUMBER_TYPES):
        names = {max(names, key=_NUMBER_TYPES.index)}
    if len(names) == 1 and _UNKNOWN not in names:
        return f"{names.pop()}[]", _items(items)
    return _UNKNOWN, _items(items)


def _element_types(items: list[object]) -> Iterator[str]:
    for item in items:
        if isinstance(item, list):
            yield from _element_types(cast("list[object]", item))
        elif item is not None:
            yield _scalar(item)[0]


def _items(items: Iterable[object]) -> list[object]:
    return [
        _items(cast("Iterable[object]", item))
        if isinstance(item, (list, tuple))
        else _scalar(item)[1]
        for item in items
    ]


def _scalar(value: Any) -> tuple[str, object]:
    """Returns the type, and the value as JSON or as the text that SQL reads."""
    if isinstance(value, str):
        return _UNKNOWN, value
    if isinstance(value, bool):
        return "boolean", value
    if isinstance(value, int):
        for name, bits in (("smallint", 15), ("integer", 31), ("bigint", 63)):
            if -(2**bits) <= value < 2**bits:
                return name, value
        return "numeric", str(Decimal(value))
    if isinstance(value, float):
        return "double precision", value if math.isfinite(value) else str(value)
    if isinstance(value, Decimal):
        return "numeric", str(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return "bytea", f"\\x{value.hex()}"
    if isinstance(value, (datetime, time)):
        name = "timestamp" if isinstance(value, datetime) else "time"
        return name if value.utcoffset() is None else f"{name}tz", value.isoformat()
    if isinstance(value, date):
        return "date", value.isoformat()
    if isinstance(value, timedelta):
        return "interval", f"{value.days} days {value.seconds}.{value.microseconds:06} seconds"
    if isinstance(value, UUID):
        return "uuid", str(value)
    if isinstance(value, (IPv4Address, IPv6Address)):
        return "inet", str(value)
    if isinstance(value, (IPv4Network, IPv6Network)):
        return "cidr", str(value)
    if isinstance(value, Enum):
        return _UNKNOWN, value.name
    if numpy_kind(value) in ("b", "i", "u", "f") and value.ndim == 0:
        return ("real", str(value)) if value.dtype.name == "float32" else _scalar(value.item())
    return _UNKNOWN, value
