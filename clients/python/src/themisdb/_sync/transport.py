# Made from _async by tools/make_sync.py.
from __future__ import annotations

import ssl
import time
from collections import defaultdict
from collections.abc import Iterable
from typing import Literal, cast, get_args

import httpcore
import httpx

from .._call import Protocol, Request, Response
from .._deadline import Deadline, RemainingTime
from .._error import ThemisError
from ..errors import ConnectionFailed, InvalidField, RequestTimeout
from .frame_connection import BROKEN, FrameConnection
from .runtime import connection_owner

#: The number of HTTP requests before upgrading. Short-lived programs would not benefit from a
#: second connection.
_REQUESTS_BEFORE_FRAMES = 8
#: In seconds: the backoff after a declined upgrade, the backoff after a failure, and the
#: upgrade timeout.
_AFTER_REFUSAL, _AFTER_FAILURE, _OPENING_MAX = 60, 1, 5

#: A transaction with retry priority gets a separate pool, because the requests that wait for it
#: could occupy every regular connection.
_Purpose = Literal["calls", "priority", "frames"]


class Transport:
    """Sends requests over the frame protocol when possible, and otherwise over HTTP."""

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

    def send(self, request: Request, deadline: Deadline, *, has_priority: bool) -> Response:
        if self._owner != connection_owner():
            self._forget_connections()
        self._requests += 1
        is_busy = self._protocol == "auto" and self._requests > _REQUESTS_BEFORE_FRAMES
        try:
            if is_busy or self._protocol == "frames":
                response = self._by_frames(request, deadline)
                if response is not None:
                    return response
            return self._by_http(request, deadline, "priority" if has_priority else "calls")
        except (httpx.HTTPError, httpcore.TimeoutException, *BROKEN) as error:
            # The httpx exception adds no information, only a long traceback.
            raise _error_of(request.origin, error, deadline) from None

    def close(self) -> None:
        pools = list(self._pools.values()) if self._owner == connection_owner() else []
        self._forget_connections()
        for pool in pools:
            pool.close()

    def _forget_connections(self) -> None:
        self._owner = connection_owner()
        self._pools: dict[_Purpose, httpx.HTTPTransport] = {}
        self._framed: set[FrameConnection] = set()
        self._idle: dict[str, list[FrameConnection]] = defaultdict(list)

    def _by_http(self, request: Request, deadline: Deadline, purpose: _Purpose) -> Response:
        sent = httpx.Request(
            request.method,
            request.origin + request.path,
            headers=request.headers,
            content=request.content,
            extensions={"timeout": RemainingTime(deadline)},
        )
        response = self._pool(purpose).handle_request(sent)
        try:
            parts: list[bytes] = []
            for part in cast("Iterable[bytes]", response.stream):
                parts.append(part)
                deadline.check()
            return Response(response.status_code, response.headers, b"".join(parts))
        finally:
            response.close()

    def _by_frames(self, request: Request, deadline: Deadline) -> Response | None:
        connection = self._take_idle(request.origin) or self._open(request, deadline)
        if connection is None:
            return None
        try:
            response = connection.exchange(request, deadline)
        except BaseException:
            self._discard(connection)
            raise
        if response is not None and response.headers.get("connection") == "close":
            self._discard(connection)
        else:
            self._idle[request.origin].append(connection)
        return response

    def _take_idle(self, origin: str) -> FrameConnection | None:
        while True:
            try:
                connection = self._idle[origin].pop()
            except IndexError:
                return None
            if not connection.is_stale:
                return connection
            self._discard(connection)

    def _open(self, request: Request, deadline: Deadline) -> FrameConnection | None:
        is_paused = time.monotonic() < self._no_frames_until.get(request.origin, 0)
        if is_paused or len(self._framed) >= self._connections_max:
            return None
        connection = FrameConnection()
        self._framed.add(connection)
        try:
            opening = Deadline(min(_OPENING_MAX, deadline.remaining / 2))
            if connection.open(self._pool("frames"), request, opening):
                return connection
            pause = _AFTER_REFUSAL
        except (httpx.TimeoutException, httpcore.TimeoutException, RequestTimeout):
            pause = _AFTER_REFUSAL
        except (httpx.HTTPError, *BROKEN):
            # If the server is down, the HTTP fallback reports the error.
            pause = _AFTER_FAILURE
        except BaseException:
            self._discard(connection)
            raise
        self._no_frames_until[request.origin] = time.monotonic() + pause
        self._discard(connection)
        return None

    def _discard(self, connection: FrameConnection) -> None:
        self._framed.discard(connection)
        connection.close()

    def _pool(self, purpose: _Purpose) -> httpx.HTTPTransport:
        if purpose in self._pools:
            return self._pools[purpose]
        count = None if purpose == "frames" else self._connections_max
        limits = httpx.Limits(max_connections=count, keepalive_expiry=30)
        pool = httpx.HTTPTransport(limits=limits, verify=self._verify, trust_env=False)
        return self._pools.setdefault(purpose, pool)


def _error_of(origin: str, error: Exception, deadline: Deadline) -> ThemisError:
    if isinstance(error, httpx.LocalProtocolError):
        # The httpx message is omitted because it quotes the header, which may contain a
        # secret.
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
        f"the certificate of {origin} is not trusted ({reason}): "
        "specify its certificate authority with `certs`"
        if "CERTIFICATE_VERIFY_FAILED" in reason
        else f"no response from {origin} ({reason}); is the server running there?{advice}"
    )
    return ConnectionFailed(message, details={"origin": origin, "reason": reason, "sent": sent})


def _scheme_advice(origin: str) -> str:
    """Returns a hint for a server that accepts connections but does not respond, which often
    means that only one side uses TLS.
    """
    scheme, _, rest = origin.partition(":")
    if scheme == "https":
        return f" If it runs without TLS, use http:{rest}"
    return f" If it runs with TLS, use https:{rest}"
