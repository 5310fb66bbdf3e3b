import json
import random
import threading
import time
from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import dataclass, field
from itertools import count
from typing import Any

from .._call import Call
from .._error import ExhaustedError, ThemisError
from .._json import encode
from .._responses import error_from_body
from ..errors import ConnectionFailed
from .event_stream import AsyncEventStream
from .runtime import Event, detach, sleep

_PER_REQUEST_MAX = 500
#: On an open stream, these call for a new one, which also renews an expired credential.
_STREAM_LOST = ("UNAUTHENTICATED", "CURSOR_NOT_FOUND", "CURSOR_LOST")


@dataclass
class _Subscription:
    request: dict[str, Any]
    retry_timeout: float
    changed: Event = field(default_factory=Event)
    rows: list[Any] = field(default_factory=list[Any])
    error: Exception | None = None
    lost_since: float | None = None


@dataclass
class _Stream:
    #: The subscriptions that were added or removed, and of which the server does not know yet.
    unsent: set[str]
    id: str | None = None
    is_sending: bool = False


class AsyncLiveConnection:
    """All subscriptions of a client to one namespace. They share a stream."""

    def __init__(self, call: Callable[[Call], Awaitable[Any]]) -> None:
        self._call = call
        #: It is never held during I/O.
        self._lock = threading.RLock()
        self._subscriptions: dict[str, _Subscription] = {}
        self._stream: _Stream | None = None
        self._ids = count(1)

    async def follow(
        self, request: dict[str, Any], retry_timeout: float
    ) -> AsyncGenerator[list[Any]]:
        id = str(next(self._ids))
        subscription = _Subscription({**json.loads(encode(request)), "id": id}, retry_timeout)
        with self._lock:
            self._subscriptions[id] = subscription
            self._announce(id)
        try:
            while True:
                await subscription.changed.wait()
                with self._lock:
                    if subscription.error is not None:
                        raise subscription.error
                    if id not in self._subscriptions:
                        return
                    subscription.changed = Event()
                    rows = list(subscription.rows)
                yield rows
        finally:
            self._end(id, None)

    def close(self) -> None:
        with self._lock:
            self._stream = None
            ended, self._subscriptions = self._subscriptions, {}
        for subscription in ended.values():
            subscription.changed.set()

    def _end(self, id: str, error: Exception | None) -> None:
        with self._lock:
            subscription = self._subscriptions.pop(id, None)
            if subscription is None:
                return
            subscription.error = error
            subscription.changed.set()
            self._announce(id)
            if not self._subscriptions:
                self._stream = None

    def _announce(self, id: str) -> None:
        if self._stream is None:
            self._start(0)
        else:
            self._stream.unsent.add(id)
            self._flush(self._stream)

    def _start(self, delay: float) -> None:
        stream = self._stream = _Stream(set(self._subscriptions))
        detach(lambda: self._read(stream, delay))

    async def _read(self, stream: _Stream, delay: float) -> None:
        await sleep(delay)
        try:
            events: AsyncEventStream = await self._call(
                Call(method="POST", path="/live", json={}, repeatable=True, is_endless=True)
            )
            await events.read(
                lambda event: self._handle(stream, event), lambda: self._stream is stream
            )
            self._restart(stream, ConnectionFailed("the stream of live queries has ended"))
        except Exception as error:
            self._restart(stream, error)

    def _handle(self, stream: _Stream, event: dict[str, Any]) -> None:
        with self._lock:
            if self._stream is not stream:
                return
            subscription = self._subscriptions.get(event.get("id", ""))
            if "stream" in event:
                stream.id = event["stream"]
                self._flush(stream)
            elif "problem" in event:
                problem = event["problem"]
                error = error_from_body(problem["error"], status=problem["status"], problem=problem)
                # Another node may still reach the data.
                if "id" not in event or (error.retryable and not isinstance(error, ExhaustedError)):
                    raise error
                self._end(event["id"], error)
            elif subscription is not None:
                subscription.rows = _patched(subscription.rows, event["parts"])
                subscription.request = {**subscription.request, "after": event["token"]}
                subscription.lost_since = None
                subscription.changed.set()

    def _restart(self, stream: _Stream, error: Exception) -> None:
        is_transient = isinstance(error, ThemisError) and (
            error.retryable or (stream.id is not None and error.code in _STREAM_LOST)
        )
        now = time.monotonic()
        with self._lock:
            if self._stream is not stream:
                return
            stream.id = None
            for id, each in list(self._subscriptions.items()):
                each.lost_since = each.lost_since or now
                if not is_transient or now - each.lost_since >= each.retry_timeout:
                    self._end(id, error)
            if self._subscriptions:
                self._start(random.random())

    def _flush(self, stream: _Stream) -> None:
        if stream.id is not None and not stream.is_sending:
            stream.is_sending = True
            detach(lambda: self._send_all(stream))

    async def _send_all(self, stream: _Stream) -> None:
        while True:
            with self._lock:
                ids = list(stream.unsent)[:_PER_REQUEST_MAX]
                stream.unsent.difference_update(ids)
                if not ids or stream.id is None:
                    stream.is_sending = False
                    return
            await self._send(stream, ids)

    async def _send(self, stream: _Stream, ids: list[str]) -> None:
        found = {id: self._subscriptions.get(id) for id in ids}
        body = {
            "subscribe": [each.request for each in found.values() if each is not None],
            "unsubscribe": [id for id, each in found.items() if each is None],
        }
        try:
            await self._call(
                Call(method="POST", path=f"/live/{stream.id}", json=body, repeatable=True)
            )
        except Exception as error:
            if not isinstance(error, ThemisError) or error.details.get("status") not in (400, 413):
                self._restart(stream, error)
            elif len(ids) == 1:
                self._end(ids[0], error)
            else:
                for id in ids:
                    await self._send(stream, [id])


def _patched(before: list[Any], parts: list[dict[str, Any]]) -> list[Any]:
    rows: list[Any] = []
    for part in parts:
        start = part.get("from")
        rows += part["rows"] if start is None else before[start : start + part["count"]]
    return rows
