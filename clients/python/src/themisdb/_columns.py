"""Converts the JSON values of declared columns to Python's types."""

from collections.abc import Callable, Iterable, Mapping
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

Converters = Mapping[str, Callable[[Any], object]]

_by_type: Converters = {
    "float": float,
    "bytes": bytes.fromhex,
    "timestamp": lambda text: datetime.fromisoformat(text.replace("Z", "+00:00")),
    "date": date.fromisoformat,
    "uuid": UUID,
}


def converters_of(columns: Iterable[Mapping[str, Any]]) -> Converters:
    """Returns a conversion function for each column whose type does not exist in JSON."""
    found = {
        column["name"]: _decimal(column.get("scale", 0))
        if column["type"] == "decimal"
        else _by_type.get(column["type"])
        for column in columns
    }
    return {name: convert for name, convert in found.items() if convert is not None}


def _decimal(scale: int) -> Callable[[Any], object]:
    def convert(value: Any) -> Decimal:
        exact = Decimal(str(value))
        places = -int(exact.as_tuple().exponent)
        return exact if places >= scale else Decimal(f"{exact:.{scale}f}")

    return convert
