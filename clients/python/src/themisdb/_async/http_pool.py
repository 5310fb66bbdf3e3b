from collections import defaultdict
from collections.abc import AsyncIterable, Callable
from typing import cast

import httpx

from .._call import Request, Response
from .._deadline import Deadline, RemainingTime
from ..errors import RequestTimeout
from .runtime import Slots, finish


class AsyncHttpPool:
    """A pool of HTTP connections that stays intact when a call is cancelled at any point.

    The pool in httpcore can leak a connection if a call is cancelled at the wrong moment. This pool
    therefore gives each connection its own transport, and closes it if an exchange does not finish.
    """

    def __init__(self, connect: Callable[[], httpx.AsyncHTTPTransport], size: int) -> None:
        self._connect = connect
        self._slots = Slots(size)
        self._all: set[httpx.AsyncHTTPTransport] = set()
        self._idle: dict[str, list[httpx.AsyncHTTPTransport]] = defaultdict(list)

    async def send(self, request: Request, deadline: Deadline) -> Response:
        if not await self._slots.acquire(timeout=max(0, deadline.remaining)):
            raise RequestTimeout("all connections were in use until the deadline of the call")
        try:
            connection = self._take(request.origin)
            try:
                response = await _exchange(connection, request, deadline)
            except BaseException:
                self._all.discard(connection)
                await finish(connection.aclose)
                raise
            self._idle[request.origin].append(connection)
            return response
        finally:
            self._slots.release()

    async def aclose(self) -> None:
        for connection in list(self._all):
            await connection.aclose()

    def _take(self, origin: str) -> httpx.AsyncHTTPTransport:
        try:
            return self._idle[origin].pop()
        except IndexError:
            connection = self._connect()
            self._all.add(connection)
            return connection


async def _exchange(
    connection: httpx.AsyncHTTPTransport, request: Request, deadline: Deadline
) -> Response:
    sent = httpx.Request(
        request.method,
        request.origin + request.path,
        headers=request.headers,
        content=request.content,
        extensions={"timeout": RemainingTime(deadline)},
    )
    response = await connection.handle_async_request(sent)
    try:
        parts: list[bytes] = []
        async for part in cast("AsyncIterable[bytes]", response.stream):
            parts.append(part)
            deadline.check()
        return Response(response.status_code, response.headers, b"".join(parts))
    finally:
        await response.aclose()
