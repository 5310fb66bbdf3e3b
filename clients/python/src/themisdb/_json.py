"""JSON encoding that preserves 64-bit integers and rejects values that JSON cannot
represent.
"""

import json
import math
from collections.abc import Mapping
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Any, cast
from uuid import UUID

from ._error import ThemisError
from .errors import BadUtf8, InvalidField, NumberOutOfRange


def encode(value: object) -> bytes:
    """Encodes `value` as UTF-8 JSON.

    Dates become ISO 8601 strings, UUIDs become strings, bytes become hexadecimal digits, a
    `Decimal` keeps its digits, and NumPy values become lists and numbers.

    Raises `NumberOutOfRange` for NaN and infinities, `BadUtf8` for lone
    surrogates, and `InvalidField` for other unsupported values. The message names the
    value's path.
    """
    try:
        return _encoder.encode(value).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise _encoding_error(value, error) from None


def _other(value: Any) -> object:
    if isinstance(value, datetime):
        return _text_of_time(value)
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Decimal):
        return _exact(value)
    if isinstance(value, (bytes, bytearray, memoryview)):
        return value.hex()
    if numpy_kind(value) in ("M", "m"):
        return _numpy_days(value)
    if isinstance(value, Mapping):
        return dict(cast("Mapping[str, object]", value))
    if hasattr(value, "tolist"):
        # NumPy scalars and arrays.
        return value.tolist()
    raise TypeError


def _exact(value: Decimal) -> object:
    """Converts a decimal to a number if that preserves its value, and otherwise to a string."""
    if not value.is_finite():
        return math.nan
    number = float(value)
    digits = "".join(map(str, value.as_tuple().digits)).strip("0")
    is_exact = len(digits) <= 15 and abs(number) < 1e15 and Decimal(repr(number)) == value
    return number if is_exact else str(value)


def numpy_kind(value: Any) -> str | None:
    is_numpy = type(value).__module__.startswith("numpy")
    return getattr(getattr(value, "dtype", None), "kind", None) if is_numpy else None


def _numpy_days(value: Any) -> object:
    """Converts NumPy dates. NumPy times are not supported, because they have no time zone and
    `tolist` would turn some of them into integers.
    """
    if value.dtype.name != "datetime64[D]":
        raise TypeError
    return value.tolist()


def _text_of_time(time: datetime) -> str:
    if time.tzinfo is None:
        raise TypeError
    utc = time.astimezone(UTC)
    parts = "milliseconds" if utc.microsecond % 1000 == 0 else "microseconds"
    if getattr(time, "nanosecond", 0) != 0:
        # A pandas Timestamp.
        parts = "nanoseconds"
    return utc.isoformat(timespec=parts).replace("+00:00", "Z")


_encoder = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_other
)


def _encoding_error(value: object, error: Exception) -> ThemisError:
    """Finds the value that failed to encode, so that the error can name its path."""
    try:
        found = _search(value, "")
    except RecursionError:
        return InvalidField(
            "a value contains itself or is nested too deeply; send a key instead of the reference"
        )
    return found or InvalidField(f"the value cannot be written as JSON: {error}")


def _search(value: object, path: str) -> ThemisError | None:
    if isinstance(value, Mapping):
        items = cast("Mapping[object, object]", value).items()
        return _first(
            _search(name, path) or _search(item, f"{path}.{name}") for name, item in items
        )
    if isinstance(value, (list, tuple)):
        items = enumerate(cast("list[object]", value))
        return _first(_search(item, f"{path}[{index}]") for index, item in items)
    location = f" at {path.lstrip('.')!a}" if path else ""
    if isinstance(value, float):
        if math.isfinite(value):
            return None
        return NumberOutOfRange(
            f"the number {value}{location} cannot be represented in JSON; use None"
        )
    if isinstance(value, str):
        return _search_text(value, location)
    if value is None or isinstance(value, int):
        return None
    return _search_other(value, path, location)


def _search_text(value: str, location: str) -> ThemisError | None:
    try:
        value.encode()
    except UnicodeEncodeError as error:
        return BadUtf8(f"the text{location} holds a lone surrogate at offset {error.start}")
    return None


def _search_other(value: object, path: str, location: str) -> ThemisError | None:
    if isinstance(value, datetime) and value.tzinfo is None:
        return InvalidField(f"the time{location} has no time zone; use datetime.now(UTC)")
    try:
        return _search(_other(value), path)
    except TypeError:
        hints = {
            "M": "; it has no time zone, so use pandas.to_datetime(value, utc=True)",
            "m": "; send a number of seconds",
        }
        hint = hints.get(numpy_kind(value) or "", "")
        return InvalidField(
            f"a value of type {type(value).__name__}{location} cannot be represented in JSON{hint}"
        )


def _first(errors: Any) -> ThemisError | None:
    return next((error for error in errors if error is not None), None)
