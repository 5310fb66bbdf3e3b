# Made from _async by tools/make_sync.py.
import uuid
from dataclasses import dataclass, field, replace
from typing import Any

from .._call import Call, TransactionHandle
from .caller import Caller
from .runtime import Lock


@dataclass
class Session:
    """The namespace and optional transaction that calls run in."""

    caller: Caller
    namespace: str
    transaction: TransactionHandle | None = None
    has_priority: bool = False
    #: Identifies the shard of the entity that the transaction accessed last. It is set only if the
    #: database has several shards.
    last_placement: str | None = None
    #: The ring token (hash) of the transaction's shard key value. All calls of the transaction are
    #: routed to the shard that owns this token.
    home: str | None = None
    #: Held by the call that begins the transaction.
    _beginning: Lock = field(default_factory=Lock, init=False)

    def call(self, call: Call) -> Any:
        if self._must_begin():
            with self._beginning:
                if self._must_begin():
                    return self._send(replace(call, opens="transaction"))
        return self._send(call)

    def begin(self, options: object, placement: str | None = None) -> None:
        """Begins the transaction, unless a call has done so."""
        if self.transaction is None or not self._must_begin():
            return
        # This request is safe to retry. If its response is lost, the transaction that it began is
        # never used and expires.
        call = Call(
            method="POST",
            path="/transaction/begin",
            json=options,
            repeatable=True,
            write=True,
            namespace=self.namespace,
            placement=placement,
            opens="transaction",
        )
        with self._beginning:
            if self._must_begin():
                self.transaction.id = (self.caller.call(call))["id"]

    def has_begun(self) -> bool:
        """Waits for the call that is beginning the transaction, if there is one."""
        with self._beginning:
            return not self._must_begin()

    def _must_begin(self) -> bool:
        return self.transaction is not None and self.transaction.id is None

    def _send(self, call: Call) -> Any:
        return self.caller.call(
            replace(
                call,
                namespace=self.namespace,
                transaction=self.transaction,
                has_priority=self.has_priority,
                placement=self.home or call.placement,
            )
        )

    def placement_of(self, reference: str) -> str | None:
        """Returns the placement of an entity, which is the value that routes a call to the entity's
        shard. Once a transaction has begun there is no placement, because all calls go to the node
        that holds the transaction.
        """
        found = self.caller.routes.placement_of(self.namespace, reference)
        if self.transaction is None:
            return found
        self.last_placement = found
        return found if self._must_begin() else None

    def read(self, method: str, path: str, json: object = None, **more: Any) -> Any:
        call = Call(method=method, path=path, json=json, repeatable=True, **more)
        return self.call(call)

    def write(self, call: Call, idempotency_key: str | None = None) -> Any:
        """Sends a write.

        Writes get an idempotency key, except inside a transaction, where only the commit
        needs one.
        """
        if self.transaction is not None:
            return self.call(replace(call, repeatable=False))
        id = str(uuid.uuid4())
        is_free = call.write and not idempotency_key and not call.placement
        if is_free and call.is_anywhere:
            call = replace(call, placement=id)
        # The `@…` suffix of the idempotency key tells the server to store the key's record on the
        # same shard as the entity. The write then involves only one shard.
        suffix = f"@{call.placement}" if call.placement else ""
        key = idempotency_key or f"{self.caller.key_prefix(call.timeout)}{id}{suffix}"
        headers = {**call.headers, "idempotency-key": key}
        movable = is_free and self.caller.routes.may_be_sharded
        return self.call(replace(call, headers=headers, repeatable=True, has_movable_key=movable))
