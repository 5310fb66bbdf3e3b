"""Client for ThemisDB.

with ThemisClient("http://127.0.0.1:8080") as client:
    for user in client.query("FOR u IN users FILTER u.age > @age RETURN u", age=25):
        print(user["name"])
"""

from . import errors
from ._arrow import ArrowResult
from ._async.client import AsyncThemisClient, AsyncTransaction
from ._async.collection import AsyncCollection
from ._async.cursor import AsyncCursor
from ._builder import QueryBuilder, from_
from ._call import Protocol
from ._error import TextPosition, ThemisError
from ._sql import SqlResult, SqlRow
from ._sync.client import ThemisClient, Transaction
from ._sync.collection import Collection
from ._sync.cursor import Cursor
from ._types import (
    BatchItem,
    BatchResult,
    Change,
    Changes,
    Document,
    ImportResult,
    Path,
    QueryOptions,
    SearchHit,
    SearchOptions,
    SearchPage,
    Series,
    SeriesColumns,
    SeriesPutResult,
    SqlColumn,
    WriteResult,
)
from .keys import Urn, parse_urn, token_of_uuid, uuid_of_key

__version__ = "0.2.0"

__all__ = [
    "ArrowResult",
    "AsyncCollection",
    "AsyncCursor",
    "AsyncThemisClient",
    "AsyncTransaction",
    "BatchItem",
    "BatchResult",
    "Change",
    "Changes",
    "Collection",
    "Cursor",
    "Document",
    "ImportResult",
    "Path",
    "Protocol",
    "QueryBuilder",
    "QueryOptions",
    "SearchHit",
    "SearchOptions",
    "SearchPage",
    "Series",
    "SeriesColumns",
    "SeriesPutResult",
    "SqlColumn",
    "SqlResult",
    "SqlRow",
    "TextPosition",
    "ThemisClient",
    "ThemisError",
    "Transaction",
    "Urn",
    "WriteResult",
    "errors",
    "from_",
    "parse_urn",
    "token_of_uuid",
    "uuid_of_key",
]
