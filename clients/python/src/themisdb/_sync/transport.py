# Made from _async by tools/make_sync.py.
import ssl
import time
from collections import defaultdict
from typing import get_args

import httpcore
import httpx

from .._arrow import ARROW_TYPE
from .._call import Protocol, Request, Response
from .._deadline import Deadline
from .._error import ThemisError
from ..errors import ConnectionFailed, InvalidField, RequestTimeout
from .event_stream import EventStream
from .frame_connection import BROKEN, FrameConnection
from .http_pool import HttpPool
from .runtime import connection_owner, finish

#: The number of HTTP requests after which the client switches to the frame protocol. Short-lived
#: programs would not benefit from a second connection.
_REQUESTS_BEFORE_FRAMES = 8
#: All three values are in seconds. They are the delay before retrying an upgrade that the server
#: declined, the delay before retrying one that failed, and the timeout of an upgrade.
_AFTER_REFUSAL, _AFTER_FAILURE, _OPENING_MAX = 60, 1, 5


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
        self._tls: ssl.SSLContext | None = None
        self._requests = 0
        self._no_frames_until: dict[str, float] = {}
        self._forget_connections()

    def send(
        self, request: Request, deadline: Deadline, *, has_priority: bool, is_endless: bool = False
    ) -> Response:
        if self._owner != connection_owner():
            self._forget_connections()
        self._requests += 1
        is_busy = self._protocol == "auto" and self._requests > _REQUESTS_BEFORE_FRAMES
        # Frames limit the size of a response.
        is_stream = request.headers.get("accept") == ARROW_TYPE
        try:
            if is_endless:
                return EventStream(self._connect()).open(request, deadline)
            if (is_busy or self._protocol == "frames") and not is_stream:
                response = self._by_frames(request, deadline)
                if response is not None:
                    return response
            return self._pool(has_priority).send(request, deadline)
        except (httpx.HTTPError, httpcore.TimeoutException, *BROKEN) as error:
            # The httpx exception adds no information, only a long traceback.
            raise _error_of(request.origin, error, deadline) from None

    def close(self) -> None:
        is_own = self._owner == connection_owner()
        everything = [*self._pools.values(), *self._framed] if is_own else []
        self._forget_connections()
        for each in everything:
            each.close()

    def _forget_connections(self) -> None:
        self._owner = connection_owner()
        self._pools: dict[bool, HttpPool] = {}
        self._framed: set[FrameConnection] = set()
        self._idle: dict[str, list[FrameConnection]] = defaultdict(list)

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
        connection = FrameConnection(self._connect())
        self._framed.add(connection)
        try:
            opening = Deadline(min(_OPENING_MAX, deadline.remaining / 2))
            if connection.open(request, opening):
                return connection
            pause = _AFTER_REFUSAL
        except httpx.TimeoutException, httpcore.TimeoutException, RequestTimeout:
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
        finish(connection.close)

    def _pool(self, has_priority: bool) -> HttpPool:
        """Returns the connection pool for a request. A transaction that is retried after a conflict
        has priority, and conflicting requests wait for it. Those requests could occupy every
        regular connection, so the transaction gets a separate pool.
        """
        return self._pools.get(has_priority) or self._pools.setdefault(
            has_priority, HttpPool(self._connect, self._connections_max)
        )

    def _connect(self) -> httpx.HTTPTransport:
        """Returns a transport for one connection, which is opened on first use."""
        if self._tls is None:
            self._tls = httpx.create_ssl_context(verify=self._verify, trust_env=False)
        limits = httpx.Limits(max_connections=1, keepalive_expiry=30)
        return httpx.HTTPTransport(limits=limits, verify=self._tls, trust_env=False)


def _error_of(origin: str, error: Exception, deadline: Deadline) -> ThemisError:
    if isinstance(error, httpx.LocalProtocolError):
        # The httpx message is omitted because it quotes the header, which may contain a
        # secret.
        return InvalidField(
            "the request cannot be sent: the token or a header may be empty, or end in a space"
        )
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
    """Returns advice for the error message when a server accepts a connection but does not respond.
    A common cause is that only one side uses TLS.
    """
    scheme, _, rest = origin.partition(":")
    if scheme == "https":
        return f" If it runs without TLS, use http:{rest}"
    return f" If it runs with TLS, use https:{rest}"
