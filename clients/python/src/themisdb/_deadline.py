import time
from typing import Any

from .errors import RequestTimeout

#: The longest supported socket timeout, in seconds.
_TIMEOUT_MAX = 24 * 86_400
#: Seconds to wait for a connection before failing over to the next node.
_CONNECT_TIMEOUT = 10


class Deadline:
    """The deadline of a call, including retries and backoff delays."""

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self._end = time.monotonic() + min(timeout, _TIMEOUT_MAX)

    @property
    def remaining(self) -> float:
        return max(0.0, self._end - time.monotonic())

    @property
    def socket_timeout(self) -> float:
        # Never return zero, which would put a socket into non-blocking mode.
        return max(0.001, self.remaining)

    def check(self) -> None:
        if self.remaining <= 0:
            raise self.error()

    def error(self) -> RequestTimeout:
        return RequestTimeout(
            f"no response within the deadline of {self.timeout:g} s",
            details={"timeout": self.timeout},
        )


class RemainingTime(dict[str, Any]):
    """An httpx timeout mapping that is backed by a deadline.

    httpx looks up a timeout before each connect, write and read, and receives the
    remaining time.
    """

    def __init__(self, deadline: Deadline) -> None:
        super().__init__()
        self._deadline = deadline

    def get(self, key: str, default: Any = None) -> float:
        remaining = self._deadline.socket_timeout
        return min(remaining, _CONNECT_TIMEOUT) if key == "connect" else remaining
