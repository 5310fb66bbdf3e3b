from __future__ import annotations

import os
import random
import re
import ssl
from base64 import b64encode
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from inspect import iscoroutine
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, Self, cast
from urllib.parse import quote

from .._call import Call, Protocol, TransactionHandle
from .._certs import context_of_folder
from .._deadline import Deadline
from .._endpoints import Endpoints
from .._error import ThemisError
from .._retry import RetryPolicy, is_conflict, is_in_doubt
from .._signing import RequestSigner
from .._sql_parameters import sql_parameters
from .._types import Change, Changes
from ..errors import (
    ConnectionFailed,
    InvalidField,
    ShuttingDown,
    TransactionEnded,
    TransactionLost,
    UnknownOutcome,
    WriteConflict,
)
from .caller import AsyncCaller
from .changes import follow_changes, read_changes
from .collection import AsyncCollection
from .live import AsyncLiveConnection
from .runtime import connection_owner, finish, sleep
from .scope import AsyncScope
from .session import AsyncSession
from .transport import AsyncTransport

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer


class AsyncTransaction(AsyncScope):
    """An open transaction, with the same read and write operations as a client.

    As a context manager it commits at the end of the block, and rolls back if the block raises.
    """

    def __init__(self, session: AsyncSession) -> None:
        super().__init__(session)
        self._is_open = True
        self._process = os.getpid()
        self._commit_key: str | None = None
        #: Whether an earlier commit attempt may have succeeded. If so, the failure of a later
        #: attempt does not prove that the transaction aborted.
        self._is_in_doubt = False

    @property
    def id(self) -> str:
        """Inside `transaction`, the ID is empty until the first operation has returned."""
        handle = self._session.transaction
        return handle.id if handle and handle.id else ""

    async def commit(self) -> dict[str, Any]:
        """Commits the transaction.

        Its writes are durable when this returns. If the response is lost, the commit is
        resent with the same idempotency key.

        Raises:
            WriteConflict: If the transaction conflicts with a concurrent one.
            TransactionLost: If the node that held the transaction has lost it.
            UnknownOutcome: If no node reports the outcome before the timeout. Call `commit`
                again to find out.
        """
        await self._session.begin({})
        self._is_open = False
        # The suffix of the idempotency key tells the server on which shard to store the key's
        # record. Choose a shard that the transaction already uses, so that the commit does not
        # involve an additional one.
        placement = self._session.home or self._session.last_placement
        suffix = f"@{placement}" if placement else ""
        prefix = self._session.caller.key_prefix()
        self._commit_key = self._commit_key or f"{prefix}commit-{self.id}{suffix}"
        deadline = Deadline(self._session.caller.timeout)
        while True:
            call = Call(
                method="POST",
                path="/transaction/commit",
                headers={"idempotency-key": self._commit_key},
                repeatable=self._is_in_doubt,
                write=True,
                timeout=deadline.remaining,
            )
            # Set the flag before sending. If the task is cancelled while it waits for the response,
            # the commit may still have succeeded.
            self._is_in_doubt = True
            try:
                return cast("dict[str, Any]", await self._session.call(call))
            except WriteConflict, TransactionLost, TransactionEnded:
                raise
            except ThemisError as error:
                self._is_in_doubt = call.repeatable or is_in_doubt(error)
                if not self._is_in_doubt:
                    raise
                if call.repeatable or deadline.remaining <= 0:
                    raise UnknownOutcome(
                        "the transaction may or may not have committed; "
                        "commit it again, or read before running it again"
                    ) from error

    async def rollback(self) -> dict[str, Any]:
        """Rolls back the transaction and discards its writes."""
        await self._session.begin({})
        self._is_open = False
        call = Call(method="POST", path="/transaction/rollback", repeatable=False, write=True)
        return cast("dict[str, Any]", await self._session.call(call))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # A forked process must not end its parent's transactions.
        if not self._is_open or self._process != os.getpid():
            return
        if error is not None:
            return await finish(self._rollback_quietly)
        try:
            await self.commit()
        except ThemisError:
            raise
        except BaseException:
            # A cancelled commit may not have been sent, so the transaction may still be open.
            await finish(self._rollback_quietly)
            raise

    async def _rollback_quietly(self) -> None:
        try:
            if await self._session.has_begun():
                await self.rollback()
        except ThemisError:
            # A failed rollback is ignored, because the server has already aborted the
            # transaction or will expire it.
            pass


class AsyncThemisClient(AsyncScope):
    """A ThemisDB client. Share one instance, and close it at shutdown.

    Example:
        async with AsyncThemisClient("http://127.0.0.1:8080") as client:
            users = await client.create_collection("users", if_not_exists=True)
            await users.put("ada", {"name": "Ada"})
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] = "http://127.0.0.1:8080",
        namespace: str = "default",
        timeout: float = 30,
        max_retries: int | None = None,
        *,
        token: str | Callable[[], str] | None = None,
        renew_token: Callable[[], Awaitable[str]] | None = None,
        auth: tuple[str, str] | None = None,
        certs: str | os.PathLike[str] | None = None,
        operator: str | os.PathLike[str] | None = None,
        consistency: str | None = None,
        session: bool = False,
        spread_reads: bool = True,
        attempts_max: int = 5,
        connections_max: int = 100,
        headers: Mapping[str, str] | None = None,
        ssl_context: ssl.SSLContext | None = None,
        protocol: Protocol = "auto",
        tracer: Tracer | None = None,
    ) -> None:
        """Creates the client. Connections are opened on first use.

        Args:
            endpoints: The addresses of one or more nodes of a cluster. The client uses one node
                until it fails, then fails over to the next. Writes go to the leader.
            namespace: The namespace to use.
            timeout: The timeout of a call in seconds, including retries.
            max_retries: The maximum number of retries. An alternative to `attempts_max`.
            token: An API key or access token, or a function that supplies one for every request.
            renew_token: Returns a new access token when the server rejects the current one. The
                call is retried with the new token, which is also used for later calls.
            auth: A username and password, instead of `token`.
            certs: A folder created by `themisdb secure`, with the cluster's CA certificate and
                optionally a client certificate for mutual TLS.
            operator: A folder with an operator's certificate and key, which sign administrative
                requests to a secured cluster.
            consistency: The default read consistency level: `strong` (default), `bounded`,
                `bounded=<milliseconds>` or `eventual`.
            session: Enables session consistency: reads on any node see this client's earlier
                writes and reads.
            spread_reads: Whether reads are distributed round-robin over all nodes if the database
                has one shard.
            attempts_max: The maximum number of attempts for a call, including the first.
            connections_max: The maximum number of connections for each of the two protocols.
            headers: Custom headers to send with every request.
            ssl_context: A custom TLS context, as an alternative to `certs`.
            protocol: `auto` switches from HTTP to the frame protocol after a few calls, and
                `frames` does so immediately. Both fall back to HTTP. `http` never switches.
            tracer: An OpenTelemetry tracer, which records a span for each call.

        Raises:
            InvalidField: If an address or the protocol is invalid.
            ConfigInvalid: If the `certs` or `operator` folder cannot be loaded.
        """
        if ssl_context is None and certs is not None:
            ssl_context = context_of_folder(certs)
        nodes = Endpoints(endpoints, spread_reads=spread_reads)
        is_secure = any(origin.startswith("https:") for origin in nodes.origins)
        caller = AsyncCaller(
            endpoints=nodes,
            retry=RetryPolicy(
                attempts_max=attempts_max if max_retries is None else max_retries + 1
            ),
            timeout=timeout,
            consistency=consistency,
            session=session,
            transport=AsyncTransport(protocol, connections_max, ssl_context or is_secure),
            headers={**_login(auth), **(headers or {})},
            token=token,
            renew_token=renew_token,
            tracer=tracer,
            signer=None if operator is None else RequestSigner(operator),
        )
        super().__init__(AsyncSession(caller, namespace))

    def namespace(self, name: str) -> AsyncThemisClient:
        """Returns a client for another namespace.

        Both clients share their connections.

        Args:
            name: The namespace.
        """
        other = AsyncThemisClient.__new__(AsyncThemisClient)
        AsyncScope.__init__(other, replace(self._session, namespace=name))
        return other

    async def create_collection(
        self,
        name: str,
        *,
        model: str | None = None,
        type: Literal["document", "edge"] | None = None,
        shard_key: str | None = None,
        if_not_exists: bool = False,
        **more: object,
    ) -> AsyncCollection:
        """Creates a collection and returns a handle for it.

        Args:
            name: The collection name.
            model: The data model, such as `vector` or `timeseries`.
            type: `edge` for a collection of graph edges.
            shard_key: The attribute whose value determines the shard of an entity.
            if_not_exists: Leaves an existing collection unchanged instead of failing.
            **more: Other fields of the collection definition, such as `schema`.

        Raises:
            CollectionExists: If the name is taken and the call does not allow an existing
                collection.
        """
        spec = {"name": name, **more}
        spec |= {} if model is None else {"model": model}
        spec |= {} if type is None else {"type": type}
        spec |= {} if shard_key is None else {"shardKey": shard_key}
        call = Call(
            method="POST",
            path="/collections" + ("?if_not_exists=true" if if_not_exists else ""),
            json=spec,
            repeatable=if_not_exists,
            write=True,
        )
        await self._session.call(call)
        return self.collection(name)

    async def colocate(self) -> None:
        """Keeps all data of the namespace on one shard. Existing collections move there.

        Raises:
            MoveRefused: If a collection has a shard key.
        """
        path = f"/namespaces/{quote(self._session.namespace, safe='', errors='replace')}"
        await self._session.call(
            Call(method="PUT", path=path, json={"colocated": True}, repeatable=True, write=True)
        )

    async def collections(self) -> list[dict[str, Any]]:
        """Lists the collections in the namespace."""
        return (await self._session.read("GET", "/collections"))["collections"]

    async def namespaces(self) -> list[str]:
        """Returns the sorted names of all namespaces that have collections."""
        return (await self.request("GET", "/namespaces"))["namespaces"]

    async def drop_namespace(self, name: str) -> None:
        """Drops a namespace with all its collections, graphs and analyzers."""
        path = f"/namespaces/{quote(name, safe='', errors='replace')}"
        await self.namespace(name).request("DELETE", path)

    async def token_for(
        self,
        role: str,
        claims: Mapping[str, object],
        *,
        life_seconds: int = 900,
        queries: Sequence[Mapping[str, object]] | None = None,
    ) -> str:
        """Returns a signed token with which a browser acts as one of the application's users.

        Args:
            role: The SQL role whose privileges and policies apply.
            claims: The values that policies read from `request.jwt.claims`. `sub` is required, and
                is the ID of the user.
            life_seconds: How long the token is valid; at most a day.
            queries: The only queries that the holder can run, each with the key `query`, and
                optionally `params` and `free`. By default, any that the role allows.

        Raises:
            PermissionDenied: If the caller may not make the token, or the role has rights that a
                browser must not have.
        """
        params: list[object] = [role, claims, life_seconds]
        if queries is None:
            result = await self.sql("SELECT themis_token($1, $2, $3)", params)
        else:
            result = await self.sql("SELECT themis_token($1, $2, $3, $4)", [*params, queries])
        return cast("str", result.rows[0][0])

    async def backup(self, *, full: bool = False) -> dict[str, Any]:
        """Starts a backup of all namespaces to the cluster's `backup.target`, and returns its job.

        The backup is incremental if that is possible, unless `full` is set.
        """
        return await self.request("POST", "/api/admin/backups", json={"full": full})

    async def backup_job(self, id: int) -> dict[str, Any]:
        """Returns a backup job, whose `state` is `running` until it has ended."""
        return await self.request("GET", f"/api/admin/backups/jobs/{id}")

    async def create_analyzer(self, spec: Mapping[str, object]) -> dict[str, Any]:
        """Registers a named text analyzer for use in queries and full-text indexes."""
        return await self.request("POST", "/analyzers", spec)

    async def create_graph(self, spec: Mapping[str, object]) -> dict[str, Any]:
        """Creates a named graph, and any of its collections that do not exist yet.

        Args:
            spec: The definition, as in `POST /graphs`: `name` and `edgeDefinitions`.
        """
        return await self.request("POST", "/graphs", spec)

    async def graphs(self) -> list[dict[str, Any]]:
        """Lists the named graphs in the namespace."""
        return (await self.request("GET", "/graphs"))["graphs"]

    async def drop_graph(self, name: str) -> None:
        """Drops a graph but keeps its collections."""
        await self.request("DELETE", f"/graphs/{quote(name, safe='', errors='replace')}")

    async def begin(
        self,
        *,
        isolation: Literal["serializable", "snapshot"] | None = None,
        read_only: bool = False,
        retry_of: str | None = None,
        shard_key: str | None = None,
    ) -> AsyncTransaction:
        """Starts a transaction that the caller commits or rolls back.

        Prefer `transaction`, which also retries after conflicts.

        Args:
            isolation: The isolation level. Defaults to `serializable`.
            read_only: Starts a read-only transaction.
            retry_of: The ID of an attempt that failed with `WriteConflict`. The retry gets
                priority.
            shard_key: Runs the transaction on the leader of the shard that owns this value. This
                only affects routing and never filters rows.
        """
        body: dict[str, object] = {"read_only": read_only}
        body |= {} if isolation is None else {"isolation": isolation}
        body |= {} if retry_of is None else {"retry_of": retry_of}
        body |= {} if shard_key is None else {"shard_key": shard_key}
        routes = self._session.caller.routes
        session = replace(
            self._session, transaction=TransactionHandle(), has_priority=retry_of is not None
        )
        await session.begin(body, routes.placement_of_value(shard_key))
        session.home = routes.placement_of_value(shard_key)
        return AsyncTransaction(session)

    async def transaction[R](
        self,
        body: Callable[[AsyncTransaction], Awaitable[R]],
        *,
        isolation: Literal["serializable", "snapshot"] | None = None,
        attempts_max: int = 10,
        shard_key: str | None = None,
    ) -> R:
        """Runs a function in a transaction and commits it.

        After a write conflict, a deadlock or the loss of a node, the function is retried from the
        start, for up to ten attempts by default. Any other error rolls the transaction back and is
        passed to the caller.

        Args:
            body: The work to do. It may run several times, so it must have no side effects
                outside the database.
            isolation: The isolation level. Defaults to `serializable`.
            attempts_max: The maximum number of attempts.
            shard_key: Runs the transaction on the leader of the shard that owns this value. This
                only affects routing and never filters rows.

        Returns:
            The result of `body`.

        Raises:
            WriteConflict: If the last attempt also conflicts.
            UnknownOutcome: If the client cannot determine whether the commit succeeded.

        Example:
            await client.transaction(lambda tx: tx.patch("users/ada", {"age": 37}))
        """
        conflicted: str | None = None
        attempt = 1
        while True:
            if attempt == 1 and isolation is None and shard_key is None:
                session = replace(self._session, transaction=TransactionHandle())
                transaction = AsyncTransaction(session)
            else:
                transaction = await self.begin(
                    isolation=isolation, retry_of=conflicted, shard_key=shard_key
                )
            try:
                async with transaction:
                    return _finished(await body(transaction))
            except ThemisError as error:
                is_lost = isinstance(error, (TransactionLost, ConnectionFailed, ShuttingDown))
                if not (is_conflict(error) or is_lost) or attempt >= attempts_max:
                    raise
                conflicted = None if is_lost else transaction.id or None
                # No backoff is needed after a conflict, because the server makes the retry wait for
                # its turn.
                if is_lost:
                    await sleep(random.uniform(0, min(1, 0.01 * 2**attempt)))
            attempt += 1

    def live(
        self,
        query: str,
        params: Mapping[str, object] | Sequence[object] | None = None,
        *,
        retry_timeout: float = 60,
    ) -> AsyncGenerator[list[Any]]:
        """Yields the result of a read-only query, and a new one whenever a commit changes it.

        A slow loop skips to the newest result. Unchanged rows are the same objects as before, so
        do not modify them. Closing the generator ends the subscription.

        Args:
            query: The query, in AQL or SQL. The rows of SQL are dictionaries of JSON values.
            params: A mapping for AQL, and a sequence for SQL.
            retry_timeout: How long to reconnect while the server is unavailable, in seconds.

        Raises:
            InvalidLiveQuery: During iteration, if the query writes or depends on time or chance.

        Example:
            async for names in client.live("FOR u IN users RETURN u.name"):
                print(names)
        """
        session = self._session
        connection = session.caller.live.setdefault(
            (connection_owner(), session.namespace), AsyncLiveConnection(session.call)
        )
        is_for_sql = params is not None and not isinstance(params, Mapping)
        fields = sql_parameters(params) if is_for_sql else {"params": params}
        return connection.follow({"query": query, **fields}, retry_timeout)

    def changes(
        self,
        after: str | None = None,
        *,
        collection: str | None = None,
        previous: bool = False,
        wait: float = 25,
        retry_timeout: float = 60,
        on_token: Callable[[str], object] | None = None,
    ) -> AsyncIterator[Change]:
        """Follows the change feed indefinitely, reconnecting after server restarts.

        Args:
            after: The resume token to continue from, or `"now"` for new changes only. With
                None, starts at the oldest retained change.
            collection: The collection to follow, or None for all collections.
            previous: Whether updates and removals include the entity as it was before.
            wait: The duration of each long poll, in seconds.
            retry_timeout: How long to retry while the server is unavailable, in seconds.
            on_token: Receives a new resume token after each page has been processed, and
                periodically while idle. Save it to resume after a restart.

        Raises:
            ChangesTrimmed: During iteration, if the changes after the resume token are no
                longer retained.
        """
        return follow_changes(
            self._session,
            after=after,
            collection=collection,
            previous=previous,
            wait=wait,
            retry_timeout=retry_timeout,
            on_token=on_token,
        )

    async def read_changes(
        self,
        after: str | None = None,
        *,
        collection: str | None = None,
        previous: bool = False,
        limit: int | None = None,
        wait: float = 0,
    ) -> Changes:
        """Reads one page of the change feed.

        Args:
            after: The resume token to continue from, or `"now"` for new changes only. With
                None, starts at the oldest retained change.
            collection: The collection to read, or None for all collections.
            previous: Whether updates and removals include the entity as it was before.
            limit: The maximum number of changes, or None for the server's default.
            wait: How long to wait for a change, in seconds.

        Returns:
            The changes, which may be empty, and the next resume token.

        Raises:
            ChangesTrimmed: If the changes after the resume token are no longer retained.
        """
        return await read_changes(
            self._session,
            after=after,
            collection=collection,
            previous=previous,
            limit=limit,
            wait=wait,
        )

    async def request(
        self,
        method: str,
        path: str,
        json: object = None,
        *,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Calls any endpoint of the HTTP API.

        Only GET requests are retried after a connection failure.

        Args:
            method: The HTTP method.
            path: The path, including the query string.
            json: The JSON request body, or None.
            headers: Additional request headers.
            timeout: The timeout in seconds, including retries.

        Returns:
            The parsed response body.

        Raises:
            InvalidField: If the path does not start with a slash or contains control
                characters.
        """
        if not re.fullmatch(r"/[^\x00-\x1f\x7f]*", path):
            raise InvalidField(
                f"the path {path!r} must begin with a slash and have no control characters"
            )
        call = Call(
            method=method,
            path=path,
            json=json,
            headers=headers or {},
            repeatable=method == "GET",
            timeout=timeout,
        )
        return await self._session.call(call)

    async def aclose(self) -> None:
        """Closes the client's connections. Later calls fail with `BadRequest`."""
        await self._session.caller.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        await self.aclose()


def _finished[R](result: R) -> R:
    if iscoroutine(result):
        result.close()
        raise InvalidField(
            "the function of the transaction returned a coroutine, which was never awaited; "
            "use the asyncio client to run coroutines"
        )
    return result


def _login(auth: tuple[str, str] | None) -> dict[str, str]:
    if auth is None:
        return {}
    return {"authorization": f"Basic {b64encode(':'.join(auth).encode()).decode()}"}
