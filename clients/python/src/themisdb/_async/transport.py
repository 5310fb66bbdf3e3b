from __future__ import annotations

import ssl
import time
from collections import defaultdict
from collections.abc import AsyncIterable
from typing import Literal, cast, get_args

import httpcore
import httpx

from .._call import Answer, Protocol, Request
from .._deadline import Deadline, RemainingTime
from .._error import ThemisError
from ..errors import ConnectionFailed, InvalidField, RequestTimeout
from .frame_connection import BROKEN, AsyncFrameConnection
from .runtime import connection_owner

#: Programs that ask less than this are not worth a second connection.
_REQUESTS_BEFORE_FRAMES = 8
#: Seconds until a server is asked for frames again, and that asking may take.
_AFTER_REFUSAL, _AFTER_FAILURE, _OPENING_MAX = 60, 1, 5

#: While a transaction has right of way, others that wait for its end may occupy every
#: connection, so it has some of its own.
_Purpose = Literal["calls", "right of way", "frames"]


class AsyncTransport:
    """Frames where the server takes them, and HTTP for all else."""

    def __init__(
        self, protocol: Protocol, connections_max: int, verify: ssl.SSLContext | bool
    ) -> None:
        if protocol not in get_args(Protocol):
            raise InvalidField(f"protocol is {protocol!r}; allowed: auto, frames, http")
        self._protocol = protocol
        self._connections_max = connections_max
        self._verify = verify
        self._requests = 0
        self._no_frames_until: dict[str, float] = {}
        self._forget_connections()

    async def send(self, request: Request, deadline: Deadline, *, others_wait: bool) -> Answer:
        if self._owner != connection_owner():
            self._forget_connections()
        self._requests += 1
        is_busy = self._protocol == "auto" and self._requests > _REQUESTS_BEFORE_FRAMES
        try:
            if is_busy or self._protocol == "frames":
                answer = await self._by_frames(request, deadline)
                if answer is not None:
                    return answer
            return await self._by_http(
                request, deadline, "right of way" if others_wait else "calls"
            )
        except (httpx.HTTPError, httpcore.TimeoutException, *BROKEN) as error:
            # What httpx raised says no more, and its traceback is long.
            raise _error_of(request.origin, error, deadline) from None

    async def aclose(self) -> None:
        pools = list(self._pools.values()) if self._owner == connection_owner() else []
        self._forget_connections()
        for pool in pools:
            await pool.aclose()

    def _forget_connections(self) -> None:
        self._owner = connection_owner()
        self._pools: dict[_Purpose, httpx.AsyncHTTPTransport] = {}
        self._framed: set[AsyncFrameConnection] = set()
        self._idle: dict[str, list[AsyncFrameConnection]] = defaultdict(list)

    async def _by_http(self, request: Request, deadline: Deadline, purpose: _Purpose) -> Answer:
        sent = httpx.Request(
            request.method,
            request.origin + request.path,
            headers=request.headers,
            content=request.content,
            extensions={"timeout": RemainingTime(deadline)},
        )
        response = await self._pool(purpose).handle_async_request(sent)
        try:
            parts: list[bytes] = []
            async for part in cast("AsyncIterable[bytes]", response.stream):
                parts.append(part)
                deadline.check()
            return Answer(response.status_code, response.headers, b"".join(parts))
        finally:
            await response.aclose()

    async def _by_frames(self, request: Request, deadline: Deadline) -> Answer | None:
        connection = await self._take_idle(request.origin) or await self._open(request, deadline)
        if connection is None:
            return None
        try:
            answer = await connection.exchange(request, deadline)
        except BaseException:
            await self._discard(connection)
            raise
        if answer is not None and answer.headers.get("connection") == "close":
            await self._discard(connection)
        else:
            self._idle[request.origin].append(connection)
        return answer

    async def _take_idle(self, origin: str) -> AsyncFrameConnection | None:
        while True:
            try:
                connection = self._idle[origin].pop()
            except IndexError:
                return None
            if not connection.is_stale:
                return connection
            await self._discard(connection)

    async def _open(self, request: Request, deadline: Deadline) -> AsyncFrameConnection | None:
        is_paused = time.monotonic() < self._no_frames_until.get(request.origin, 0)
        if is_paused or len(self._framed) >= self._connections_max:
            return None
        connection = AsyncFrameConnection()
        self._framed.add(connection)
        try:
            opening = Deadline(min(_OPENING_MAX, deadline.remaining / 2))
            if await connection.open(self._pool("frames"), request, opening):
                return connection
            pause = _AFTER_REFUSAL
        except (httpx.TimeoutException, httpcore.TimeoutException, RequestTimeout):
            pause = _AFTER_REFUSAL
        except (httpx.HTTPError, *BROKEN):
            # If the server is away, the attempt over HTTP says so.
            pause = _AFTER_FAILURE
        except BaseException:
            await self._discard(connection)
            raise
        self._no_frames_until[request.origin] = time.monotonic() + pause
        await self._discard(connection)
        return None

    async def _discard(self, connection: AsyncFrameConnection) -> None:
        self._framed.discard(connection)
        await connection.aclose()

    def _pool(self, purpose: _Purpose) -> httpx.AsyncHTTPTransport:
        if purpose in self._pools:
            return self._pools[purpose]
        count = None if purpose == "frames" else self._connections_max
        limits = httpx.Limits(max_connections=count, keepalive_expiry=30)
        pool = httpx.AsyncHTTPTransport(limits=limits, verify=self._verify, trust_env=False)
        return self._pools.setdefault(purpose, pool)


def _error_of(origin: str, error: Exception, deadline: Deadline) -> ThemisError:
    if isinstance(error, httpx.LocalProtocolError):
        # The message of httpx quotes the header, which may hold a secret.
        return InvalidField(
            "the request cannot be sent: the token or a header may be empty, or end in a space"
        )
    if isinstance(error, httpx.PoolTimeout):
        return RequestTimeout("all connections were in use until the deadline of the call")
    is_silent_host = isinstance(error, httpx.ConnectTimeout) and deadline.remaining > 0
    if (
        isinstance(error, (httpx.TimeoutException, httpcore.TimeoutException))
        and not is_silent_host
    ):
        return deadline.error()
    reason = str(error) or type(error).__name__
    sent = not isinstance(error, (httpx.ConnectError, httpx.ConnectTimeout))
    advice = _scheme_advice(origin) if sent or "SSL" in reason else ""
    message = (
        f"the certificate of {origin} is not trusted ({reason}): give its authority by `certs`"
        if "CERTIFICATE_VERIFY_FAILED" in reason
        else f"no answer from {origin} ({reason}); is the server running there?{advice}"
    )
    return ConnectionFailed(message, details={"origin": origin, "reason": reason, "sent": sent})


def _scheme_advice(origin: str) -> str:
    """For a port that takes connections and gives no answer, as when only one side speaks TLS."""
    scheme, _, rest = origin.partition(":")
    if scheme == "https":
        return f" If it runs without TLS, use http:{rest}"
    return f" If it runs with TLS, use https:{rest}"
