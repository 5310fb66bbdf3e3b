import json
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Literal, get_args

from .errors import InvalidField

Comparison = Literal["==", "!=", "<", "<=", ">", ">=", "IN", "NOT IN", "LIKE"]
Order = Literal["ASC", "DESC"]


def from_(collection: str) -> QueryBuilder:
    """Starts building a query over a collection.

    Example:
        client.query(from_("users").filter("age", ">=", 18).sort("name").limit(10))
    """
    return QueryBuilder({"@collection": collection})


@dataclass(frozen=True)
class QueryBuilder:
    """Builds AQL line by line, in the order of the calls. Each method returns a new builder.

    Values become bind parameters and names are quoted, so both may come from users.
    """

    params: Mapping[str, object]
    _lines: tuple[str, ...] = ("FOR doc IN @@collection",)
    _end: str = "RETURN doc"

    @property
    def query(self) -> str:
        """The generated AQL text."""
        return "\n  ".join([*self._lines, self._end])

    def filter(self, field: str, comparison: Comparison, value: object) -> QueryBuilder:
        """Keeps the documents that satisfy a comparison. `field` can be a path such as `a.b`."""
        return self._add(f"FILTER {_access(field)} {_one_of(Comparison, comparison)}", value)

    def sort(self, field: str, direction: Order = "ASC") -> QueryBuilder:
        """Sorts by an attribute. Consecutive calls add further sort keys."""
        key = f"{_access(field)} {_one_of(Order, direction)}"
        *lines, last = self._lines
        lines += [f"{last}, {key}"] if last.startswith("SORT") else [last, f"SORT {key}"]
        return replace(self, _lines=tuple(lines))

    def limit(self, count: int, *, offset: int = 0) -> QueryBuilder:
        """Keeps at most `count` documents, after skipping the first `offset`."""
        return self._add("LIMIT", offset, count)

    def select(self, *names: str) -> QueryBuilder:
        """Projects each row to the named attributes."""
        members = ", ".join(f"{name}: doc[{name}]" for name in map(_quoted, names))
        return replace(self, _end=f"RETURN {{ {members} }}")

    def count(self) -> QueryBuilder:
        """Makes the number of matching documents the only row."""
        return replace(self, _end="COLLECT WITH COUNT INTO total RETURN total")

    def count_by(self, field: str) -> QueryBuilder:
        """Groups by `field`. Each row has its `value`, and the `total` of its documents."""
        group = f"COLLECT value = {_access(field)} WITH COUNT INTO total"
        return replace(self, _end=f"{group} RETURN {{ value, total }}")

    def _add(self, start: str, *values: object) -> QueryBuilder:
        bound = {f"value{len(self.params) + i}": value for i, value in enumerate(values)}
        line = f"{start} {', '.join(f'@{name}' for name in bound)}"
        return replace(self, params={**self.params, **bound}, _lines=(*self._lines, line))


def _quoted(name: str) -> str:
    return json.dumps(name, ensure_ascii=False)


def _access(path: str) -> str:
    return "doc" + "".join(f"[{_quoted(name)}]" for name in path.split("."))


def _one_of(choices: object, given: str) -> str:
    allowed = get_args(choices)
    if given in allowed:
        return given
    raise InvalidField(f"the query builder was given {given!r}; allowed: {', '.join(allowed)}")
