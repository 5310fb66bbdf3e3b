"""Runtime primitives that differ between the async and sync clients."""

import asyncio
import os
from abc import ABC, abstractmethod
from collections.abc import Generator
from typing import Any

import anyio
from typing_extensions import Self

sleep = anyio.sleep
Lock = anyio.Lock


def shield() -> anyio.CancelScope:
    """Returns a scope that is shielded from cancellation."""
    return anyio.CancelScope(shield=True)


def connection_owner() -> object:
    """Identifies the process and event loop, because connections cannot be shared across
    either.
    """
    try:
        return os.getpid(), asyncio.get_running_loop()
    except RuntimeError:
        return os.getpid()


class Startable(ABC):
    """Work that starts when it is awaited."""

    @abstractmethod
    async def _start(self) -> Self: ...

    def _start_if_blocking(self) -> None:
        return

    def __await__(self) -> Generator[Any, None, Self]:
        return self._start().__await__()


class ListLike:
    """Only the blocking cursor acts as a list, because `len()` and indexing cannot be awaited."""

    _kept: list[Any] | None = None
