"""What differs between the asynchronous and the blocking client beyond `await`."""

import anyio

sleep = anyio.sleep
Lock = anyio.Lock


def shield() -> anyio.CancelScope:
    """A block that a cancelled task still finishes."""
    return anyio.CancelScope(shield=True)
