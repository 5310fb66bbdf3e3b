"""Runtime primitives that differ between the async and sync clients."""

import os
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Self

sleep = time.sleep
Lock = threading.Lock
Event = threading.Event
Slots = threading.Semaphore
#: Connections that a fork copied belong to the parent process.
connection_owner = os.getpid


def finish[T](work: Callable[[], T]) -> T:
    """Runs work to its end. No protection is needed, because blocking calls cannot be cancelled."""
    return work()


def detach(work: Callable[[], None]) -> None:
    """Runs work in the background, unless no thread can be started."""
    with suppress(RuntimeError):
        threading.Thread(target=work, name="themisdb", daemon=True).start()


class Startable(ABC):
    """Work that can start as soon as it is created."""

    @abstractmethod
    def _start(self) -> Self: ...

    def _start_if_blocking(self) -> None:
        self._start()


class ListLike(ABC):
    """Gives a cursor `len()`, indexing and `==`. The first use fetches and keeps all rows."""

    _kept: list[Any] | None = None

    @abstractmethod
    def all(self) -> list[Any]: ...

    def _rows(self) -> list[Any]:
        if self._kept is None:
            self._kept = self.all()
        return self._kept

    def __len__(self) -> int:
        return len(self._rows())

    def __getitem__(self, index: int | slice) -> Any:
        return self._rows()[index]

    def __eq__(self, other: object) -> bool:
        return self._rows() == other if isinstance(other, list) else self is other

    __hash__ = object.__hash__
