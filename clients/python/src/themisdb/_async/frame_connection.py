from __future__ import annotations

import json
from collections.abc import Mapping

import httpcore
import httpx

from .. import _frames as frames
from .._answers import error_from_body
from .._call import Answer, Request
from .._deadline import Deadline, RemainingTime
from .runtime import shield

#: What reading and writing raise when the connection breaks or carries no frames.
BROKEN = (httpcore.NetworkError, OSError, ValueError)

#: Every request of a client has these or none has, so the connection can hold them.
_LASTING = ("authorization", "host", "user-agent", "x-themis-namespace")


class AsyncFrameConnection:
    """A connection that carries one call at a time. Closing it cancels the call."""

    _stream: httpcore.AsyncNetworkStream
    _peer: frames.Peer
    _lasting: Mapping[str, str]

    def __init__(self) -> None:
        self._response: httpx.Response | None = None
        self._buffer = bytearray()

    async def open(
        self, pool: httpx.AsyncHTTPTransport, first: Request, deadline: Deadline
    ) -> bool:
        """False if the server, or a proxy before it, does not change the protocol."""
        self._lasting = {name: first.headers[name] for name in _LASTING if name in first.headers}
        headers = {**self._lasting, "connection": "Upgrade", "upgrade": frames.PROTOCOL}
        extensions = {"timeout": RemainingTime(deadline)}
        request = httpx.Request(
            "GET", f"{first.origin}/frames", headers=headers, extensions=extensions
        )
        self._response = await pool.handle_async_request(request)
        if self._response.status_code != 101:
            return False
        self._stream = self._response.extensions["network_stream"]
        await self._stream.write(frames.hello(), deadline.socket_timeout)
        self._peer = frames.decode_hello((await self._message(deadline))[1])
        return True

    @property
    def is_stale(self) -> bool:
        """Between calls a server speaks only to hang up, or to ask if the client is still there."""
        return bool(self._buffer) or self._stream.get_extra_info("is_readable")

    async def exchange(self, request: Request, deadline: Deadline) -> Answer | None:
        """None if the request has to go over HTTP."""
        frame = frames.encode_request(request, self._lasting, self._peer)
        if frame is None or not self._lasting.keys() <= request.headers.keys():
            return None
        await self._stream.write(frame, deadline.socket_timeout)
        kind, body = await self._message(deadline)
        if kind == frames.ERROR:
            error = json.loads(body)
            raise error_from_body(error, status=503, problem=error)
        if kind != frames.ANSWER:
            raise ValueError(f"a frame of type {kind} came in place of the answer")
        return frames.decode_answer(body)

    async def aclose(self) -> None:
        if self._response is not None:
            with shield():
                await self._response.aclose()

    async def _message(self, deadline: Deadline) -> tuple[int, bytes]:
        """The type and the body of the next message, put together from its parts."""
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
                raise ConnectionError(f"the server said goodbye: {body[1:].decode()}")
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
                raise ConnectionError("the server hung up")
            self._buffer += received
        taken = self._buffer[:count]
        del self._buffer[:count]
        return taken
