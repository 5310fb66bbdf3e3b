from collections.abc import AsyncIterable, Callable
from typing import Any, cast

import httpx

from .._call import Request, Response
from .._deadline import Deadline, RemainingTime
from .._responses import decode_response
from .runtime import finish

#: The server sends a line at least every 10 seconds.
_SILENCE_MAX = 30


class AsyncEventStream:
    """Server-sent events on a connection of their own."""

    def __init__(self, connection: httpx.AsyncHTTPTransport) -> None:
        self._connection = connection

    async def open(self, request: Request, deadline: Deadline) -> Response:
        """Returns a response whose `events` is this object, unless it is an error."""
        timeout = {name: RemainingTime(deadline).get(name) for name in ("connect", "write", "read")}
        sent = httpx.Request(
            request.method,
            request.origin + request.path,
            headers=request.headers,
            content=request.content,
            extensions={"timeout": timeout},
        )
        is_open = False
        try:
            response = await self._connection.handle_async_request(sent)
            self._parts = cast("AsyncIterable[bytes]", response.stream)
            is_open = response.status_code == 200
            if is_open:
                timeout["read"] = _SILENCE_MAX
                return Response(200, response.headers, b"", self)
            content = b"".join([part async for part in self._parts])
            return Response(response.status_code, response.headers, content)
        finally:
            if not is_open:
                await finish(self._connection.aclose)

    async def read(self, handle: Callable[[Any], None], is_wanted: Callable[[], bool]) -> None:
        """Passes on the data of each event, until the stream ends, breaks or is not wanted."""
        rest = bytearray()
        try:
            async for part in self._parts:
                if not is_wanted():
                    return
                rest += part
                if b"\n" in part:
                    *lines, rest = rest.split(b"\n")
                    for line in lines:
                        if line.startswith(b"data: "):
                            handle(decode_response(200, bytes(line[6:])))
        except httpx.HTTPError:
            return
        finally:
            await finish(self._connection.aclose)
