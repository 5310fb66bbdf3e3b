"""Converts between Arrow streams and the tables of pyarrow, pandas and Polars."""

from decimal import Decimal
from importlib import import_module
from typing import Any

from ._responses import error_from_response

ARROW_TYPE = "application/vnd.apache.arrow.stream"
_END_OF_STREAM = b"\xff\xff\xff\xff\0\0\0\0"
_BATCH_BYTES = 1 << 20


class ArrowResult:
    """The rows of a query as columns. The conversions require pyarrow."""

    def __init__(self, stream: bytes) -> None:
        if not stream.endswith(_END_OF_STREAM):
            # The server ends a failed stream with a line of JSON.
            raise error_from_response(200, stream[stream.rfind(b"\n", 0, -1) + 1 :])
        #: The Arrow IPC stream.
        self.stream = stream

    def to_arrow(self) -> Any:
        """Returns a `pyarrow.Table`.

        A `numeric` without a precision becomes a decimal if 38 digits hold all its values, and
        otherwise remains text.
        """
        pyarrow: Any = import_module("pyarrow")
        table = pyarrow.ipc.open_stream(self.stream).read_all()
        for i, field in enumerate(table.schema):
            if field.metadata[b"themisdb:type"] != b"numeric":
                continue
            column = table.column(i)
            numbers = [Decimal(text) for text in column.drop_null().to_pylist()]
            if not all(number.is_finite() for number in numbers):
                continue
            scale = max((-int(number.as_tuple().exponent) for number in numbers), default=0)
            if scale + max([0, *(number.adjusted() + 1 for number in numbers)]) <= 38:
                table = table.set_column(i, field.name, column.cast(pyarrow.decimal128(38, scale)))
        return table

    def to_pandas(self) -> Any:
        """Returns a pandas DataFrame with Arrow's types, which keep integers and nulls exact."""
        pandas: Any = import_module("pandas")
        return self._with_json_as_text().to_pandas(types_mapper=pandas.ArrowDtype)

    def to_polars(self) -> Any:
        """Returns a Polars DataFrame."""
        polars: Any = import_module("polars")
        return polars.from_arrow(self._with_json_as_text())

    def _with_json_as_text(self) -> Any:
        table = self.to_arrow()
        for i, field in enumerate(table.schema):
            if hasattr(field.type, "storage_type"):
                table = table.set_column(i, field.name, table.column(i).cast("string"))
        return table


def stream_of(data: object) -> bytes:
    """Encodes a table in record batches that are small enough for the server."""
    pyarrow: Any = import_module("pyarrow")
    # Polars would otherwise export string views, whose buffers every batch would repeat.
    table = pyarrow.table(getattr(data, "to_arrow", lambda: data)())
    sink = pyarrow.BufferOutputStream()
    with pyarrow.ipc.new_stream(sink, table.schema) as writer:
        writer.write_table(table, max(1, len(table) * _BATCH_BYTES // max(1, table.nbytes)))
    return sink.getvalue().to_pybytes()
