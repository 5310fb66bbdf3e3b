# Made from _async by tools/make_sync.py.
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import cast

import httpx

from .._call import Request, Response
from .._deadline import Deadline, RemainingTime
from ..errors import RequestTimeout
from .runtime import Slots, finish


class HttpPool:
    """A pool of HTTP connections that stays intact when a call is cancelled at any point.

    The pool in httpcore can leak a connection if a call is cancelled at the wrong moment. This pool
    therefore gives each connection its own transport, and closes it if an exchange does not finish.
    """

    def __init__(self, connect: Callable[[], httpx.HTTPTransport], size: int) -> None:
        self._connect = connect
        self._slots = Slots(size)
        self._all: set[httpx.HTTPTransport] = set()
        self._idle: dict[str, list[httpx.HTTPTransport]] = defaultdict(list)

    def send(self, request: Request, deadline: Deadline) -> Response:
        if not self._slots.acquire(timeout=max(0, deadline.remaining)):
            raise RequestTimeout("all connections were in use until the deadline of the call")
        try:
            connection = self._take(request.origin)
            try:
                response = _exchange(connection, request, deadline)
            except BaseException:
                self._all.discard(connection)
                finish(connection.close)
                raise
            self._idle[request.origin].append(connection)
            return response
        finally:
            self._slots.release()

    def close(self) -> None:
        for connection in list(self._all):
            connection.close()

    def _take(self, origin: str) -> httpx.HTTPTransport:
        try:
            return self._idle[origin].pop()
        except IndexError:
            connection = self._connect()
            self._all.add(connection)
            return connection


def _exchange(connection: httpx.HTTPTransport, request: Request, deadline: Deadline) -> Response:
    sent = httpx.Request(
        request.method,
        request.origin + request.path,
        headers=request.headers,
        content=request.content,
        extensions={"timeout": RemainingTime(deadline)},
    )
    response = connection.handle_request(sent)
    try:
        parts: list[bytes] = []
        for part in cast("Iterable[bytes]", response.stream):
            parts.append(part)
            deadline.check()
        return Response(response.status_code, response.headers, b"".join(parts))
    finally:
        response.close()
