"""Converts between documents and pandas DataFrames, without losing data."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from importlib import import_module
from typing import Any, Protocol, cast

from .errors import InvalidField


class DataFrame(Protocol):
    """A pandas DataFrame."""

    @property
    def columns(self) -> Any: ...

    def itertuples(
        self, index: bool = ..., name: str | None = ...
    ) -> Iterable[tuple[Any, ...]]: ...


class ArrowTable(Protocol):
    """A table of pyarrow or Polars."""

    def __arrow_c_stream__(self, requested_schema: Any = ...) -> Any: ...


def documents_of(
    given: Iterable[Mapping[str, object]] | DataFrame,
) -> Iterable[Mapping[str, object]]:
    """Converts DataFrame rows to documents, omitting missing values. Other input is
    unchanged.
    """
    return _rows(given) if hasattr(given, "itertuples") else given  # type: ignore[arg-type, return-value]


def _rows(frame: Any) -> Iterator[dict[str, object]]:
    if frame.columns.nlevels > 1:
        raise InvalidField(
            "the columns of the DataFrame have several levels; give each a single name, "
            'as in frame.columns = frame.columns.map("_".join)'
        )
    columns = [(str(name), values) for name, values in frame.items()]
    columns = [*_index_columns(frame), *columns]
    for name, count in Counter(name for name, _ in columns).items():
        if count > 1:
            raise InvalidField(
                f"the DataFrame has {count} columns or index levels named {name!r}; rename one"
            )
    cells = [(name, list(values), values.isna().tolist()) for name, values in columns]
    for row in range(len(frame)):
        yield {name: values[row] for name, values, missing in cells if not missing[row]}


def _index_columns(frame: Any) -> Iterator[tuple[str, Any]]:
    """Yields the levels of the DataFrame's index that should be stored as attributes. A level of
    unnamed integers is skipped, because it only numbers the rows.
    """
    for level, name in enumerate(frame.index.names):
        values = frame.index.get_level_values(level)
        if name is not None:
            # After `set_index(drop=False)`, the same data is both in the index and in a column, so
            # it must not be stored twice.
            if (
                name not in frame.columns
                or frame[name].to_numpy().tolist() != values.to_numpy().tolist()
            ):
                yield str(name), values
        elif values.dtype.kind not in "iu" and len(values) > 0:
            raise InvalidField(
                "the index of the DataFrame has values but no name; store it with "
                'rename_axis("name"), or discard it with reset_index(drop=True)'
            )


def frame_of(rows: Sequence[Any]) -> Any:
    """Converts rows to a DataFrame. Each column gets a type that keeps all its values."""
    pandas: Any = import_module("pandas")
    records = [_cells_of(row) for row in rows]
    names = dict.fromkeys(name for record in records for name in record)
    columns = {name: [record.get(name) for record in records] for name in names}
    return pandas.DataFrame(
        {name: pandas.Series(values, dtype=_dtype_of(values)) for name, values in columns.items()},
        index=pandas.RangeIndex(len(rows)),
    )


def _cells_of(row: Any) -> Mapping[object, object]:
    if isinstance(row, dict):
        return cast("Mapping[object, object]", row)
    if isinstance(row, list):
        return dict(enumerate(cast("list[object]", row)))
    return {} if row is None else {0: row}


def _dtype_of(values: Sequence[Any]) -> str | None:
    """Returns an explicit dtype if the one that pandas would infer could alter the values."""
    present = [value for value in values if value is not None]
    types: set[object] = {type(value) for value in present}
    has_gaps = len(present) < len(values)
    if types == {bool}:
        return "boolean" if has_gaps else "bool"
    if types == {int} and max(present) < 2**63 and min(present) >= -(2**63):
        return "Int64" if has_gaps else "int64"
    if types == {int} and max(present) < 2**64 and min(present) >= 0:
        return "UInt64" if has_gaps else "uint64"
    is_rounded = any(type(value) is int and float(value) != value for value in present)
    return "object" if is_rounded else None
