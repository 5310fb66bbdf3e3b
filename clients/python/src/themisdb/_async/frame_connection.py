import json
from collections.abc import Mapping

import httpcore
import httpx

from .. import _frames as frames
from .._call import Request, Response
from .._deadline import Deadline, RemainingTime
from .._responses import error_from_body

#: The exceptions that indicate a broken connection or a protocol violation.
BROKEN = (httpcore.NetworkError, OSError, ValueError)

#: These headers are the same in all of a client's requests, so they are sent only once, when the
#: connection is opened.
_CONNECTION_HEADERS = ("authorization", "host", "user-agent", "x-themis-namespace")


class AsyncFrameConnection:
    """A connection that carries one call at a time. Closing it cancels the call."""

    _stream: httpcore.AsyncNetworkStream
    _peer: frames.Peer
    _defaults: Mapping[str, str]

    def __init__(self, http: httpx.AsyncHTTPTransport) -> None:
        self._http = http
        self._response: httpx.Response | None = None
        self._buffer = bytearray()

    async def open(self, first: Request, deadline: Deadline) -> bool:
        """Performs the HTTP upgrade. Reports failure if the server or a proxy declines it."""
        self._defaults = {
            name: first.headers[name] for name in _CONNECTION_HEADERS if name in first.headers
        }
        headers = {**self._defaults, "connection": "Upgrade", "upgrade": frames.PROTOCOL}
        extensions = {"timeout": RemainingTime(deadline)}
        request = httpx.Request(
            "GET", f"{first.origin}/frames", headers=headers, extensions=extensions
        )
        self._response = await self._http.handle_async_request(request)
        if self._response.status_code != 101:
            return False
        self._stream = self._response.extensions["network_stream"]
        await self._stream.write(frames.hello(), deadline.socket_timeout)
        self._peer = frames.decode_hello((await self._message(deadline))[1])
        return True

    @property
    def is_stale(self) -> bool:
        """Whether data has arrived on this idle connection. Such data can only be a ping or a sign
        that the server has disconnected.
        """
        return bool(self._buffer) or self._stream.get_extra_info("is_readable")

    async def exchange(self, request: Request, deadline: Deadline) -> Response | None:
        """Sends a request and returns the response, or None if the request must use HTTP."""
        frame = frames.encode_request(request, self._defaults, self._peer)
        if frame is None or not self._defaults.keys() <= request.headers.keys():
            return None
        await self._stream.write(frame, deadline.socket_timeout)
        kind, body = await self._message(deadline)
        if kind == frames.ERROR:
            error = json.loads(body)
            raise error_from_body(error, status=503, problem=error)
        if kind != frames.RESPONSE:
            raise ValueError(f"a frame of type {kind} arrived instead of the response")
        return frames.decode_response(body)

    async def aclose(self) -> None:
        if self._response is not None:
            await self._response.aclose()
        await self._http.aclose()

    async def _message(self, deadline: Deadline) -> tuple[int, bytes]:
        """Returns the type and body of the next message, reassembling its fragments."""
        first = 0
        parts: list[bytearray] = []
        while True:
            length, kind, flags, _ = frames.HEAD.unpack(
                await self._take(frames.HEAD.size, deadline)
            )
            if not 0 <= length - 6 <= frames.BODY_BYTES_MAX:
                raise ValueError(f"a frame claims a length of {length} bytes")
            body = await self._take(length - 6, deadline)
            if kind == frames.GOODBYE:
                if body.startswith(frames.DRAINED):
                    raise httpx.ConnectError("the server is stopping")
                raise ConnectionError(f"the server closed the connection: {body[1:].decode()}")
            if kind == frames.PING:
                await self._stream.write(frames.frame(frames.PONG), deadline.socket_timeout)
                continue
            first = first or kind
            parts.append(body)
            if not flags & frames.MORE:
                return first, b"".join(parts)

    async def _take(self, count: int, deadline: Deadline) -> bytearray:
        while len(self._buffer) < count:
            deadline.check()
            received = await self._stream.read(65536, deadline.socket_timeout)
            if not received:
                raise ConnectionError("the connection was closed")
            self._buffer += received
        taken = self._buffer[:count]
        del self._buffer[:count]
        return taken
