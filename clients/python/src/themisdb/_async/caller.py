from __future__ import annotations

import time
import uuid
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from .._arrow import ARROW_TYPE
from .._call import Call, Request
from .._deadline import Deadline
from .._endpoints import Endpoints
from .._error import ThemisError
from .._json import encode
from .._responses import decode_response, error_from_response
from .._retry import RetryPolicy, is_in_doubt, may_retry, was_never_started
from .._routes import ShardRoutes
from .._signing import RequestSigner
from ..errors import BadRequest, InvalidField, ProtocolError
from .live import AsyncLiveConnection
from .runtime import Lock, detach, finish, sleep
from .transport import AsyncTransport

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer

#: The timeout for fetching the shard map, in seconds.
_MAP_TIMEOUT = 2
#: The highest age of the commit token, and the longest timeout, for a timed idempotency key.
_TIMED_KEY = 15 * 60
#: Both values are in seconds. The first is the timeout for telling the server that a call was
#: cancelled. The second is how long closing the client waits for such notifications.
_ABANDON_TIMEOUT, _CLOSE_WAIT = 10, 1
#: The maximum number of times that one call is signed. Each signature is accepted only once. If a
#: leader accepts a request and then steps down, it forwards the request to the new leader, which
#: rejects it as a replay. The client must then sign the request again.
_SIGNATURES_MAX = 4


class AsyncCaller:
    """Executes calls: picks a node, enforces the deadline, and retries when that is safe."""

    def __init__(
        self,
        *,
        endpoints: Endpoints,
        retry: RetryPolicy,
        timeout: float,
        consistency: str | None,
        session: bool,
        transport: AsyncTransport,
        headers: Mapping[str, str],
        token: str | Callable[[], str] | None,
        renew_token: Callable[[], Awaitable[str]] | None,
        tracer: Tracer | None,
        signer: RequestSigner | None,
    ) -> None:
        self._endpoints = endpoints
        self._retry = retry
        self.timeout = timeout
        self._consistency = consistency
        self._session = session
        self._transport = transport
        self._headers = {"user-agent": "themisdb-python", **_in_lower_case(headers)}
        self._token = token
        self._renew_token = renew_token
        self._renewing = Lock()
        self._tracer = tracer
        self._signer = signer
        #: The newest commit token seen in any response. Comparing two commit tokens as strings
        #: shows which is newer.
        self._seen = ""
        self._closed = False
        #: The ids of the cancelled calls that the server is being told about.
        self._abandoning: set[str] = set()
        self.routes = ShardRoutes()
        #: The live queries of each namespace, for each process and event loop.
        self.live: dict[object, AsyncLiveConnection] = {}

    def key_prefix(self, timeout: float | None = None) -> str:
        """Returns the start of a generated idempotency key.

        A key that names a recent commit token is cheaper for the server, but is valid for only an
        hour from that token's time.
        """
        token = self._seen[:16]
        now = time.time()
        first, last = (f"{int((now + shift) * 1000):012x}" for shift in (-_TIMED_KEY, _TIMED_KEY))
        is_short = (self.timeout if timeout is None else timeout) < _TIMED_KEY
        return f"timed-{token}-" if is_short and first < token < last else ""

    async def call(self, call: Call) -> Any:
        if call.opens is None:
            return await self._traced(call)
        id = str(uuid.uuid4())
        try:
            return await self._traced(replace(call, headers={**call.headers, "x-themis-call": id}))
        except BaseException as error:
            is_timeout = isinstance(error, ThemisError) and error.code == "REQUEST_TIMEOUT"
            # Cancellations and KeyboardInterrupt do not derive from Exception.
            if is_timeout or not isinstance(error, Exception):
                self._abandon(call, id)
            raise

    def _abandon(self, call: Call, id: str) -> None:
        """Runs in the background. Failures are ignored, because the server expires idle cursors
        and transactions anyway.
        """
        request = Call(
            method="DELETE",
            path=f"/calls/{id}/{call.opens}",
            namespace=call.namespace,
            repeatable=True,
            timeout=_ABANDON_TIMEOUT,
        )

        async def send() -> None:
            try:
                with suppress(ThemisError):
                    await self._attempts(request)
            finally:
                self._abandoning.discard(id)

        self._abandoning.add(id)
        detach(send)

    async def _traced(self, call: Call) -> Any:
        if self._tracer is None:
            return await self._attempts(call)
        from .._tracing import traced

        with traced(self._tracer, call) as in_span:
            return await self._attempts(in_span)

    async def _attempts(self, call: Call) -> Any:
        deadline = Deadline(self.timeout if call.timeout is None else call.timeout)
        content = encode(call.json) if call.json is not None else call.content
        placement = self.routes.colocated.get(call.namespace) or call.placement
        if placement is not None and len(self._endpoints.origins) > 1:
            await self._refresh_routes(call, deadline)
        renew = self._renew_token
        attempt = signatures = 1
        doubt: ThemisError | None = None
        while True:
            token = self._token
            transaction = call.transaction.id if call.transaction else None
            owner = self._endpoints.owner_of(transaction or call.path.partition("/cursor/")[2])
            origin = self._endpoints.pick(
                write=call.prefers_leader,
                shard_leader=owner or self.routes.leader_of(placement, write=call.prefers_leader),
                sharded=self.routes.is_sharded,
            )
            try:
                response = await self._once(origin, call, content, deadline)
                self._retry.succeeded()
                return response
            except ThemisError as error:
                if renew is not None and error.code == "UNAUTHENTICATED":
                    # Concurrent calls that fail authentication share one token renewal.
                    async with self._renewing:
                        if self._token is token:
                            self._token = await renew()
                    renew = None
                    continue
                if self._signer and call.sign_for is None and error.code == "SIGNATURE_REQUIRED":
                    call = replace(call, sign_for=str(error.details["cluster"]))
                    continue
                if (
                    call.sign_for
                    and error.code == "REQUEST_REPLAYED"
                    and signatures < _SIGNATURES_MAX
                ):
                    signatures += 1
                    continue
                if call.has_movable_key and not was_never_started(error):
                    call = replace(call, has_movable_key=False)
                    if error.code == "IDEMPOTENCY_SHARD_DOWN":
                        key = f"{call.headers['idempotency-key']}@{error.details['ring_token']}"
                        call = replace(call, headers={**call.headers, "idempotency-key": key})
                        continue
                delay = self._delay(call, attempt, error)
                if delay is None or delay >= deadline.remaining:
                    # A refused retry must not hide that an earlier attempt may have taken effect.
                    if doubt is not None and may_retry(error, repeatable=False):
                        raise doubt from error
                    raise
                if call.write and call.transaction is None and is_in_doubt(error):
                    doubt = error
            await sleep(delay)
            attempt += 1

    async def aclose(self) -> None:
        async def close() -> None:
            for connection in list(self.live.values()):
                connection.close()
            deadline = Deadline(_CLOSE_WAIT)
            while self._abandoning and deadline.remaining > 0:
                await sleep(0.005)
            self._closed = True
            await self._transport.aclose()

        await finish(close)

    async def _refresh_routes(self, waiting: Call, deadline: Deadline) -> None:
        """Refreshes the shard map. Keeps the cached map if the request fails or times out."""
        origin = self.routes.begin_refresh()
        if origin is None:
            return
        call = Call(
            method="GET", path="/v1/shard-map", namespace=waiting.namespace, repeatable=True
        )

        async def fetch(timeout: float = _MAP_TIMEOUT) -> None:
            with suppress(ThemisError):
                self.routes.keep(await self._once(origin, call, None, Deadline(timeout)))

        # Wait for the refresh only if there is no shard map yet. An outdated map is good enough,
        # because a node that receives a call for another node's shard forwards it.
        if self.routes.has_map:
            detach(fetch)
        else:
            await fetch(min(_MAP_TIMEOUT, deadline.remaining / 4))

    def _delay(self, call: Call, attempt: int, error: ThemisError) -> float | None:
        # After these errors, the application must restart the whole transaction or query.
        if error.code in ("TRANSACTION_LOST", "CURSOR_LOST"):
            return None
        if call.transaction is not None and error.code == "WRITE_CONFLICT":
            return None
        return self._retry.delay(attempt, error, repeatable=call.repeatable)

    async def _once(
        self, origin: str, call: Call, content: bytes | None, deadline: Deadline
    ) -> Any:
        if self._closed:
            raise BadRequest("the client was closed; create a new one")
        deadline.check()
        sent = self._headers_of(call, deadline)
        if self._signer is not None and call.sign_for is not None:
            sent |= self._signer.headers(call, content, call.sign_for)
        request = Request(origin, call.method, call.path, sent, content)
        sent_at = time.monotonic()
        try:
            status, headers, body, events = await self._transport.send(
                request, deadline, has_priority=call.has_priority, is_endless=call.is_endless
            )
        except ThemisError:
            self._endpoints.failed(origin)
            raise
        self._endpoints.succeeded(origin)
        elapsed = time.monotonic() - sent_at
        self._endpoints.record_region(headers.get("x-themis-region"), origin, elapsed)
        self._endpoints.record_owner(headers.get("x-themis-owner"), origin)
        self._endpoints.record_leader(headers.get("x-themis-leader"))
        self.routes.record_version(origin, headers.get("x-themis-shard-map"))
        self.routes.record_rule(
            headers.get("x-themis-placement"), headers.get("x-themis-shard-key", "")
        )
        self._seen = max(self._seen, headers.get("x-themis-commit-token", ""))
        if call.transaction and call.transaction.id is None:
            call.transaction.id = headers.get("x-themis-transaction")
        if 200 <= status < 300:
            self.routes.record_parameter(
                call.routed_query, headers.get("x-themis-routing-parameter")
            )
            # A write that the commit would miss must not look successful.
            if call.write and call.transaction and call.transaction.id is None:
                raise ProtocolError(
                    "the response has no header X-Themis-Transaction; "
                    "a proxy must pass it on in both directions"
                )
            if headers.get("content-type") == ARROW_TYPE:
                return body
            return events or decode_response(status, body)
        if status == 503:
            self._endpoints.failed(origin)
        raise error_from_response(status, body)

    def _headers_of(self, call: Call, deadline: Deadline) -> dict[str, str]:
        headers = dict(self._headers)
        if call.json is not None:
            headers["content-type"] = "application/json"
        if self._token is not None:
            token = self._token if isinstance(self._token, str) else self._token()
            headers["authorization"] = f"Bearer {token}"
        if call.namespace is not None:
            headers["x-themis-namespace"] = call.namespace
        if call.transaction is not None:
            headers["x-themis-transaction"] = call.transaction.id or "begin"
        if call.has_movable_key:
            headers["x-themis-first-attempt"] = "true"
        # Each shard takes commit timestamps from its own clock. Sending the newest commit token
        # ensures that this write gets a later timestamp than the client's earlier writes to other
        # shards.
        if call.leads_to_commit and self.routes.is_sharded and self._seen:
            headers["x-themis-commit-token"] = self._seen
        consistency = self._consistency_of(call) if call.may_only_read or not call.write else None
        if consistency is not None:
            headers["x-themis-consistency"] = consistency
        headers["x-request-timeout"] = str(max(1, int(deadline.remaining * 1000)))
        headers |= _in_lower_case(call.headers)
        for name, value in headers.items():
            if not (value.isascii() and value.isprintable()):
                raise InvalidField(
                    f"the header {name} must contain only printable ASCII characters"
                )
        return headers

    def _consistency_of(self, call: Call) -> str | None:
        if call.consistency is not None:
            return call.consistency
        return f"at-least={self._seen}" if self._session and self._seen else self._consistency


def _in_lower_case(headers: Mapping[str, str]) -> dict[str, str]:
    return {name.lower(): value for name, value in headers.items()}
