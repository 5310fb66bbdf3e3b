"""Binds the arguments of methods that have two signatures."""

from collections.abc import Mapping, Sequence
from typing import Any


def bind(
    method: str, args: Sequence[Any], kwargs: Mapping[str, Any], *signatures: Sequence[str]
) -> Sequence[Any]:
    """Returns the arguments in the order of the first signature that they match.

    Raises:
        TypeError: If the arguments match none of the signatures.
    """
    for names in signatures:
        rest = names[len(args) :]
        if len(args) + len(kwargs) == len(names) and all(name in kwargs for name in rest):
            return [*args, *(kwargs[name] for name in rest)]
    forms = " or ".join(f"({', '.join(names)})" for names in signatures)
    given = f"{len(args)} positional arguments" + "".join(f", {name}=" for name in kwargs)
    raise TypeError(f"{method}() takes {forms}, but got {given}")
