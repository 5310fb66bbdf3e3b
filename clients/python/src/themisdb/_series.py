"""Types for the timestamps and tags of time series."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from importlib import import_module
from typing import Any

from ._types import Array
from .errors import InvalidField

#: A timezone-aware datetime, an ISO 8601 string, or milliseconds since the Unix epoch.
type Time = datetime | str | int
type Times = Sequence[Time] | Array
type Tags = Mapping[str, str | float | bool]
#: Selects series by tag value. A list matches any of its values.
type TagFilter = Mapping[str, str | float | bool | Sequence[str | float | bool]]


def times_in_json(times: Times) -> object:
    """Converts NumPy and pandas datetime arrays to epoch milliseconds, or to ISO 8601 strings if
    they are more precise than a millisecond.
    """
    if getattr(getattr(times, "dtype", None), "kind", None) != "M":
        return times
    numpy: Any = import_module("numpy")
    millis = numpy.asarray(times, dtype="datetime64[ms]")
    if numpy.isnat(millis).any():
        raise InvalidField("a time is missing (NaT); drop such points first")
    fine = numpy.asarray(times, dtype="datetime64[us]")
    if (fine > millis).any():
        # The server rounds these times to milliseconds, and reports any points that end up with the
        # same time.
        return numpy.datetime_as_string(fine, timezone="UTC").tolist()
    return millis.astype("int64").tolist()
