"""JSON as ThemisDB speaks it: whole integers of 64 bits, and nothing that loses data in silence."""

from __future__ import annotations

import json
import math
from collections.abc import Mapping
from datetime import date, datetime, timezone
from typing import Any, cast
from uuid import UUID

from ._error import ThemisError
from .errors import BadUtf8, InvalidField, NumberOutOfRange


def encode(value: object) -> bytes:
    """UTF-8 text of `value`.

    Dates become ISO 8601 text, UUIDs text, and arrays and numbers of numpy lists and numbers.
    `NumberOutOfRange` for NaN and infinities, `BadUtf8` for half a surrogate pair, and
    `InvalidField` for what JSON has no form for; the message says where it is.
    """
    try:
        return _encoder.encode(value).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise _fault(value, error) from None


def _other(value: Any) -> object:
    if isinstance(value, datetime):
        return _text_of_time(value)
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Mapping):
        return dict(cast("Mapping[str, object]", value))
    if hasattr(value, "tolist") and not isinstance(value, memoryview):
        # Numbers and arrays of numpy.
        return value.tolist()
    raise TypeError


def _text_of_time(time: datetime) -> str:
    if time.tzinfo is None:
        raise TypeError
    utc = time.astimezone(timezone.utc)
    parts = "milliseconds" if utc.microsecond % 1000 == 0 else "microseconds"
    return utc.isoformat(timespec=parts).replace("+00:00", "Z")


_encoder = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_other
)


def _fault(value: object, error: Exception) -> ThemisError:
    """Looks for the value that could not be written, to name its place."""
    try:
        found = _search(value, "")
    except RecursionError:
        return InvalidField(
            "a value contains itself or is nested too deep; send a key in place of the reference"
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
    place = f" at {path.lstrip('.')!a}" if path else ""
    if isinstance(value, float):
        if math.isfinite(value):
            return None
        return NumberOutOfRange(f"the number {value}{place} has no form in JSON; use None")
    if isinstance(value, str):
        return _search_text(value, place)
    if value is None or isinstance(value, int):
        return None
    return _search_other(value, path, place)


def _search_text(value: str, place: str) -> ThemisError | None:
    try:
        value.encode()
    except UnicodeEncodeError as error:
        return BadUtf8(f"the text{place} holds a lone surrogate at offset {error.start}")
    return None


def _search_other(value: object, path: str, place: str) -> ThemisError | None:
    if isinstance(value, datetime) and value.tzinfo is None:
        return InvalidField(f"the time{place} has no time zone; use datetime.now(timezone.utc)")
    try:
        return _search(_other(value), path)
    except TypeError:
        hint = "; send text, such as base64" if isinstance(value, (bytes, bytearray)) else ""
        return InvalidField(
            f"a value of type {type(value).__name__}{place} has no form in JSON{hint}"
        )


def _first(faults: Any) -> ThemisError | None:
    return next((fault for fault in faults if fault is not None), None)
