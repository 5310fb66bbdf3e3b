from __future__ import annotations

import uuid
from dataclasses import dataclass, replace
from typing import Any

from .._call import Call
from .caller import AsyncCaller


@dataclass
class AsyncSession:
    """The namespace and optional transaction that calls run in."""

    caller: AsyncCaller
    namespace: str
    transaction: str | None = None
    has_priority: bool = False
    #: Identifies the shard of the entity that the transaction accessed last. It is set only if the
    #: database has several shards.
    last_placement: str | None = None
    #: The ring token (hash) of the transaction's shard key value. All calls of the transaction are
    #: routed to the shard that owns this token.
    home: str | None = None

    async def call(self, call: Call) -> Any:
        return await self.caller.call(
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
        shard. Inside a transaction there is no placement, because all calls go to the node that
        holds the transaction.
        """
        found = self.caller.routes.placement_of(self.namespace, reference)
        if self.transaction is None:
            return found
        self.last_placement = found
        return None

    async def read(self, method: str, path: str, json: object = None, **more: Any) -> Any:
        call = Call(method=method, path=path, json=json, repeatable=True, **more)
        return await self.call(call)

    async def write(self, call: Call, idempotency_key: str | None = None) -> Any:
        """Sends a write.

        Writes get an idempotency key, except inside a transaction, where only the commit
        needs one.
        """
        if self.transaction is not None:
            return await self.call(replace(call, repeatable=False))
        # The `@…` suffix of the idempotency key tells the server to store the key's record on the
        # same shard as the entity. The write then involves only one shard.
        suffix = f"@{call.placement}" if call.placement else ""
        key = idempotency_key or f"{self.caller.key_prefix(call.timeout)}{uuid.uuid4()}{suffix}"
        headers = {**call.headers, "idempotency-key": key}
        is_free = call.write and not idempotency_key and not call.placement
        movable = is_free and self.caller.routes.may_be_sharded
        return await self.call(
            replace(call, headers=headers, repeatable=True, has_movable_key=movable)
        )
