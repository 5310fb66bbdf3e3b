# Made from _async by tools/make_sync.py.
from __future__ import annotations

import os
import random
import re
import ssl
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from inspect import iscoroutine
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal, TypeVar, cast

from typing_extensions import Self

from .._call import Call, Protocol
from .._certs import context_of_folder
from .._deadline import Deadline
from .._endpoints import Endpoints
from .._error import ThemisError
from .._orders import OrderSigner
from .._retry import RetryPolicy, is_in_doubt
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
from .caller import Caller
from .changes import follow_changes, read_changes
from .collection import Collection
from .runtime import shield, sleep
from .scope import Scope
from .session import Session
from .transport import Transport

if TYPE_CHECKING:
    from opentelemetry.trace import Tracer

R = TypeVar("R")


class Transaction(Scope):
    """Reads and writes of one open transaction.

    As a context manager it commits at the end of the block, and rolls back if the block raises.
    """

    def __init__(self, session: Session, id: str) -> None:
        super().__init__(session)
        self.id = id
        self._is_open = True
        self._process = os.getpid()
        self._commit_key: str | None = None
        #: A commit may have taken effect, so the failure of a later one proves nothing.
        self._is_in_doubt = False

    def commit(self) -> dict[str, Any]:
        """If the answer is lost, the client asks again.

        `UnknownOutcome` if no node can tell in time; a later call asks once more.
        """
        self._is_open = False
        # The answer is kept on a shard that takes part anyway.
        place = f"@{self._session.last_uuid}" if self._session.last_uuid else ""
        self._commit_key = self._commit_key or f"commit-{self.id}{place}"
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
            # It stays so if the task is cancelled.
            self._is_in_doubt = True
            try:
                return cast("dict[str, Any]", self._session.call(call))
            except (WriteConflict, TransactionLost, TransactionEnded):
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

    def rollback(self) -> dict[str, Any]:
        self._is_open = False
        call = Call(method="POST", path="/transaction/rollback", repeatable=False, write=True)
        return cast("dict[str, Any]", self._session.call(call))

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # A forked process leaves the transactions of its parent open.
        if not self._is_open or self._process != os.getpid():
            return
        if error is None:
            self.commit()
            return
        with shield():
            self._give_up()

    def _give_up(self) -> None:
        try:
            self.rollback()
        except ThemisError:
            # The server has ended the transaction or will do so.
            pass


class ThemisClient(Scope):
    """A client for one database. Share one, and close it at the end."""

    def __init__(
        self,
        endpoints: str | Sequence[str] = "http://127.0.0.1:8080",
        namespace: str = "default",
        timeout: float = 30,
        *,
        token: str | Callable[[], str] | None = None,
        renew_token: Callable[[], str] | None = None,
        auth: tuple[str, str] | None = None,
        certs: str | os.PathLike[str] | None = None,
        operator: str | os.PathLike[str] | None = None,
        consistency: str | None = None,
        session: bool = False,
        spread_reads: bool = False,
        attempts_max: int = 5,
        connections_max: int = 100,
        headers: Mapping[str, str] | None = None,
        ssl_context: ssl.SSLContext | None = None,
        protocol: Protocol = "auto",
        tracer: Tracer | None = None,
    ) -> None:
        """Opens no connection yet.

        Args:
            endpoints: The address of a node, or of several of one cluster. One is used until it
                fails, then the next; writes go to the leader.
            namespace: The namespace to use.
            timeout: Seconds for a whole call, retries included.
            token: An API key or the token of a login; a function is asked for it at each request.
            renew_token: Called when the server refuses the token. The call is sent again with the
                new one, which holds from then on.
            auth: A name and a password, instead of a token.
            certs: A folder that `themis secure` made: the authority of the nodes and, if the client
                logs in by certificate, its own.
            operator: A folder with the certificate and the key of an operator, which sign the
                changes of a secured cluster.
            consistency: How fresh reads have to be, unless a call says it: `strong` (default),
                `bounded`, `bounded=<milliseconds>`, `eventual`.
            session: Reads at any node see what this client wrote or read before.
            spread_reads: Read from all nodes in turn.
            attempts_max: How often a call is sent at most.
            connections_max: Connections at the same time, for each of the two protocols.
            headers: Sent with every request.
            ssl_context: For certificates that are kept in another way than `certs` has them.
            protocol: `auto` changes from HTTP to frames after a few calls, `frames` at once; both
                stay with HTTP where frames do not get through. `http` never tries.
            tracer: A tracer of OpenTelemetry: each call becomes a span.
        """
        if ssl_context is None and certs is not None:
            ssl_context = context_of_folder(certs)
        nodes = Endpoints(endpoints, spread_reads=spread_reads)
        is_secure = any(origin.startswith("https:") for origin in nodes.origins)
        caller = Caller(
            endpoints=nodes,
            retry=RetryPolicy(attempts_max=attempts_max),
            timeout=timeout,
            consistency=consistency,
            session=session,
            transport=Transport(protocol, connections_max, ssl_context or is_secure),
            headers={**_login(auth), **(headers or {})},
            token=token,
            renew_token=renew_token,
            tracer=tracer,
            signer=None if operator is None else OrderSigner(operator),
        )
        super().__init__(Session(caller, namespace))

    def namespace(self, name: str) -> ThemisClient:
        """A client for another namespace that shares the connections of this one."""
        other = ThemisClient.__new__(ThemisClient)
        Scope.__init__(other, replace(self._session, namespace=name))
        return other

    def create_collection(
        self,
        name: str,
        *,
        model: str | None = None,
        type: Literal["document", "edge"] | None = None,
        if_not_exists: bool = False,
        **more: object,
    ) -> Collection:
        """Creates a collection; `more` are other members of its definition, such as `schema`.

        If it exists: `CollectionExists`, or with `if_not_exists` it is left as it is.
        """
        spec = {"name": name, **more}
        spec |= {} if model is None else {"model": model}
        spec |= {} if type is None else {"type": type}
        call = Call(
            method="POST",
            path="/collections" + ("?if_not_exists=true" if if_not_exists else ""),
            json=spec,
            repeatable=if_not_exists,
            write=True,
        )
        self._session.call(call)
        return self.collection(name)

    def collections(self) -> list[dict[str, Any]]:
        return (self._session.read("GET", "/collections"))["collections"]

    def begin(
        self,
        *,
        isolation: Literal["serializable", "snapshot"] | None = None,
        read_only: bool = False,
        retry_of: str | None = None,
    ) -> Transaction:
        """Opens a transaction. `retry_of` names an attempt that ended in `WriteConflict`."""
        body: dict[str, object] = {"read_only": read_only}
        body |= {} if isolation is None else {"isolation": isolation}
        body |= {} if retry_of is None else {"retry_of": retry_of}
        # A transaction whose id never arrived stays empty, and expires.
        call = Call(
            method="POST", path="/transaction/begin", json=body, repeatable=True, write=True
        )
        id = cast("dict[str, Any]", self._session.call(call))["id"]
        others_wait = retry_of is not None
        return Transaction(replace(self._session, transaction=id, others_wait=others_wait), id)

    def transaction(
        self,
        body: Callable[[Transaction], R],
        *,
        isolation: Literal["serializable", "snapshot"] | None = None,
        attempts_max: int = 10,
    ) -> R:
        """Runs `body` in a transaction and commits it.

        After a conflict, or when the leader is lost, it runs `body` again from the start, so `body`
        must have no effects outside the database. Any other error rolls back and is raised.
        """
        conflicted: str | None = None
        attempt = 1
        while True:
            transaction = self.begin(isolation=isolation, retry_of=conflicted)
            try:
                with transaction:
                    return _finished(body(transaction))
            except WriteConflict:
                if attempt >= attempts_max:
                    raise
                # The server schedules the next attempt, so there is no need to wait here.
                conflicted = transaction.id
            except (TransactionLost, ConnectionFailed, ShuttingDown):
                if attempt >= attempts_max:
                    raise
                conflicted = None
                sleep(random.uniform(0, min(1, 0.01 * 2**attempt)))
            attempt += 1

    def changes(
        self,
        after: str | None = None,
        *,
        collection: str | None = None,
        wait: float = 25,
        patience: float = 60,
        on_token: Callable[[str], object] | None = None,
    ) -> Iterator[Change]:
        """Follows committed changes, for ever.

        Args:
            after: The token to go on from; `"now"` begins with the next change. By default it
                begins with the oldest change that is kept.
            collection: Only changes of this collection.
            wait: Seconds one request waits for news.
            patience: Seconds the server may be away before its error is raised.
            on_token: Called with a new token after each page of changes has been handled, and at
                times when there are none. Save it to go on from there after a restart.
        """
        return follow_changes(
            self._session,
            after=after,
            collection=collection,
            wait=wait,
            patience=patience,
            on_token=on_token,
        )

    def read_changes(
        self,
        after: str | None = None,
        *,
        collection: str | None = None,
        limit: int | None = None,
        wait: float = 0,
    ) -> Changes:
        """One page of changes; empty when none came within `wait` seconds."""
        return read_changes(
            self._session, after=after, collection=collection, limit=limit, wait=wait
        )

    def request(
        self,
        method: str,
        path: str,
        json: object = None,
        *,
        headers: Mapping[str, str] | None = None,
        timeout: float | None = None,
    ) -> Any:
        """Calls any route of the HTTP API. `path` includes the query string.

        Only GET requests are sent again when the connection breaks.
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
        return self._session.call(call)

    def close(self) -> None:
        """Closes all connections. Calls after it raise `BadRequest`."""
        self._session.caller.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()


def _finished(result: R) -> R:
    if iscoroutine(result):
        result.close()
        raise InvalidField(
            "the function of the transaction returned a coroutine, whose work was not done; "
            "it has to be awaited, with the client for asyncio"
        )
    return result


def _login(auth: tuple[str, str] | None) -> dict[str, str]:
    if auth is None:
        return {}
    return {"authorization": f"Basic {b64encode(':'.join(auth).encode()).decode()}"}
