from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from importlib import import_module
from typing import Any, Protocol


class DataFrame(Protocol):
    """A pandas DataFrame."""

    @property
    def columns(self) -> Any: ...

    def itertuples(
        self, index: bool = ..., name: str | None = ...
    ) -> Iterable[tuple[Any, ...]]: ...


def documents_of(
    given: Iterable[Mapping[str, object]] | DataFrame,
) -> Iterable[Mapping[str, object]]:
    """Converts DataFrame rows to documents, omitting missing values. Other input is
    unchanged.
    """
    return _rows(given) if hasattr(given, "itertuples") else given  # type: ignore[arg-type, return-value]


def _rows(frame: Any) -> Iterator[dict[str, object]]:
    pandas: Any = import_module("pandas")
    missing = (None, pandas.NA, pandas.NaT)
    names = [str(name) for name in frame.columns]
    for row in frame.itertuples(index=False, name=None):
        yield {
            name: value
            for name, value in zip(names, row, strict=True)
            if not any(value is each for each in missing)
            and not (isinstance(value, float) and value != value)
        }
