# Made from _async by tools/make_sync.py.
from __future__ import annotations

import uuid
from dataclasses import dataclass, replace
from typing import Any

from .._call import Call
from .caller import Caller


@dataclass(frozen=True)
class Session:
    """The namespace and, if there is one, the transaction that calls belong to."""

    caller: Caller
    namespace: str
    transaction: str | None = None
    others_wait: bool = False

    def call(self, call: Call) -> Any:
        return self.caller.call(
            replace(
                call,
                namespace=self.namespace,
                transaction=self.transaction,
                others_wait=self.others_wait,
            )
        )

    def uuid_of(self, reference: str) -> str | None:
        """What a call about this entity is routed by. A transaction stays on its node."""
        return None if self.transaction else self.caller.routes.uuid_of(self.namespace, reference)

    def read(self, method: str, path: str, json: object = None, **more: Any) -> Any:
        call = Call(method=method, path=path, json=json, repeatable=True, **more)
        return self.call(call)

    def write(self, call: Call, idempotency_key: str | None = None) -> Any:
        """Sends a write under an idempotency key.

        Inside a transaction only the commit needs protection, so there is no key.
        """
        if self.transaction is not None:
            return self.call(replace(call, repeatable=False))
        # The server keeps the answer to a key that ends in a uuid on the shard of that entity.
        key = idempotency_key or str(uuid.uuid4()) + (f"@{call.uuid}" if call.uuid else "")
        headers = {**call.headers, "idempotency-key": key}
        return self.call(replace(call, headers=headers, repeatable=True))
