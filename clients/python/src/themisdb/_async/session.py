from __future__ import annotations

import uuid
from dataclasses import dataclass, replace
from typing import Any

from .._call import Call
from .caller import AsyncCaller


@dataclass
class AsyncSession:
    """The namespace and, if there is one, the transaction that calls belong to."""

    caller: AsyncCaller
    namespace: str
    transaction: str | None = None
    others_wait: bool = False
    #: In a transaction on several shards: the entity that it named last.
    last_uuid: str | None = None

    async def call(self, call: Call) -> Any:
        return await self.caller.call(
            replace(
                call,
                namespace=self.namespace,
                transaction=self.transaction,
                others_wait=self.others_wait,
            )
        )

    def uuid_of(self, reference: str) -> str | None:
        """What a call about this entity is routed by. A transaction stays on its node."""
        found = self.caller.routes.uuid_of(self.namespace, reference)
        if self.transaction is None:
            return found
        self.last_uuid = found
        return None

    async def read(self, method: str, path: str, json: object = None, **more: Any) -> Any:
        call = Call(method=method, path=path, json=json, repeatable=True, **more)
        return await self.call(call)

    async def write(self, call: Call, idempotency_key: str | None = None) -> Any:
        """Sends a write under an idempotency key.

        Inside a transaction only the commit needs protection, so there is no key.
        """
        if self.transaction is not None:
            return await self.call(replace(call, repeatable=False))
        # The server keeps the answer to a key that ends in a uuid on the shard of that entity.
        key = idempotency_key or str(uuid.uuid4()) + (f"@{call.uuid}" if call.uuid else "")
        headers = {**call.headers, "idempotency-key": key}
        return await self.call(replace(call, headers=headers, repeatable=True))
