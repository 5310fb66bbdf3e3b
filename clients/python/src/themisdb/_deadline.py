from __future__ import annotations

import time
from typing import Any

from .errors import RequestTimeout

#: Seconds; sockets wait no longer.
_TIMEOUT_MAX = 24 * 86_400
#: Seconds after which a host that takes no connection is given up for the next node.
_CONNECT_TIMEOUT = 10


class Deadline:
    """The end of a whole call, with its retries and pauses."""

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self._end = time.monotonic() + min(timeout, _TIMEOUT_MAX)

    @property
    def remaining(self) -> float:
        return max(0.0, self._end - time.monotonic())

    @property
    def socket_timeout(self) -> float:
        # Zero would mean "do not block" to a socket.
        return max(0.001, self.remaining)

    def check(self) -> None:
        if self.remaining <= 0:
            raise self.error()

    def error(self) -> RequestTimeout:
        return RequestTimeout(
            f"no answer within the deadline of {self.timeout:g} s",
            details={"timeout": self.timeout},
        )


class RemainingTime(dict[str, Any]):
    """What httpx takes as the timeouts of a request.

    It asks for one each time it connects, sends or begins to read, and gets the time that is left.
    """

    def __init__(self, deadline: Deadline) -> None:
        super().__init__()
        self._deadline = deadline

    def get(self, key: str, default: Any = None) -> float:
        remaining = self._deadline.socket_timeout
        return min(remaining, _CONNECT_TIMEOUT) if key == "connect" else remaining
