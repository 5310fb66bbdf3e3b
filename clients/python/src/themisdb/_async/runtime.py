"""Runtime primitives that differ between the async and sync clients."""

import asyncio
import os
import sys
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Generator
from contextlib import suppress
from typing import Any, Self

import anyio

sleep = anyio.sleep
Lock = anyio.Lock
Event = anyio.Event


#: The event loop keeps only weak references to its tasks.
_background: set[asyncio.Future[Any]] = set()


async def finish[T](work: Callable[[], Awaitable[T]]) -> T:
    """Runs work to its end, even if the caller is cancelled.

    With asyncio the cancellation is immediate, and the work continues in the background. With
    Trio the cancellation takes effect after the work.
    """
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        with anyio.CancelScope(shield=True):
            return await work()
    return await asyncio.shield(_in_background(work()))


def detach(work: Callable[[], Awaitable[None]]) -> None:
    """Runs work in the background, and ignores its errors."""

    async def quietly() -> None:
        # An error in a system task would end Trio's event loop.
        with suppress(Exception):
            await work()

    try:
        asyncio.get_running_loop()
    except RuntimeError:
        sys.modules["trio"].lowlevel.spawn_system_task(quietly)
    else:
        _in_background(quietly())


def _in_background[T](work: Awaitable[T]) -> asyncio.Future[T]:
    task = asyncio.ensure_future(work)
    _background.add(task)
    task.add_done_callback(_forget)
    return task


def _forget(task: asyncio.Future[Any]) -> None:
    _background.discard(task)
    if not task.cancelled():
        # Mark the exception as retrieved, or asyncio would log it if the caller was cancelled.
        task.exception()


class Slots:
    """A semaphore whose `acquire` has a timeout."""

    def __init__(self, count: int) -> None:
        self._semaphore = anyio.Semaphore(count)

    async def acquire(self, timeout: float) -> bool:
        with suppress(anyio.WouldBlock):
            self._semaphore.acquire_nowait()
            return True
        with anyio.move_on_after(timeout):
            await self._semaphore.acquire()
            return True
        return False

    def release(self) -> None:
        self._semaphore.release()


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
    """An empty placeholder. Only the blocking cursor can act as a list, because `len()` and
    indexing cannot be awaited.
    """

    _kept: list[Any] | None = None
