import random
from collections.abc import Callable

from ._error import ThemisError

_BUDGET_MAX = 10.0


class RetryPolicy:
    """Exponential backoff with full jitter and a budget.

    Over time at most about a tenth of all calls may be retries, so that clients do not overload a
    struggling server.
    """

    def __init__(
        self,
        *,
        attempts_max: int = 5,
        delay_min: float = 0.02,
        delay_max: float = 2.0,
        draw: Callable[[], float] = random.random,
    ) -> None:
        self.attempts_max = attempts_max
        self._delay_min = delay_min
        self._delay_max = delay_max
        self._draw = draw
        self._tokens = _BUDGET_MAX

    def succeeded(self) -> None:
        self._tokens = min(_BUDGET_MAX, self._tokens + 0.1)

    def delay(self, attempt: int, error: ThemisError, *, repeatable: bool) -> float | None:
        """Returns the delay before the next attempt, or nothing if the call must not be
        retried.
        """
        if attempt >= self.attempts_max or not may_retry(error, repeatable=repeatable):
            return None
        if attempt > 1 or not _is_node_lost(error):
            if self._tokens < 1:
                return None
            self._tokens -= 1
        return max(error.retry_after or 0, self._draw() * self.ceiling(attempt))

    def ceiling(self, attempt: int) -> float:
        return min(self._delay_max, self._delay_min * 2 ** min(attempt - 1, 30))


def _is_node_lost(error: ThemisError) -> bool:
    """Whether the error means that the node went down. All calls in flight then fail at once and
    would exhaust the retry budget, so their first retry is not counted. An error with an HTTP
    status does not qualify, because it came from a proxy that may be overloaded.
    """
    is_broken = error.code == "CONNECTION_FAILED" and "status" not in error.details
    return is_broken or error.code == "SHUTTING_DOWN"


def was_never_started(error: ThemisError) -> bool:
    """Whether the attempt failed before any server began to execute it."""
    flag = {"SHUTTING_DOWN": "started", "CONNECTION_FAILED": "sent"}.get(error.code)
    return (
        flag is not None and error.details.get(flag) is False and "committed" not in error.details
    )


def is_conflict(error: ThemisError) -> bool:
    """Whether a transaction has lost against another one: by a write conflict, a serialization
    failure or a deadlock.
    """
    has_lost = error.code == "WRITE_CONFLICT" or error.details.get("sqlstate") in ("40001", "40P01")
    return has_lost and "committed" not in error.details


def is_in_doubt(error: ThemisError) -> bool:
    """Whether the call was interrupted and may have taken effect."""
    return may_retry(error, repeatable=True) and not may_retry(error, repeatable=False)


def may_retry(error: ThemisError, *, repeatable: bool) -> bool:
    """Whether the call may be sent again.

    After errors such as `WriteConflict` the call had no effect, so it is always safe to
    retry. After a connection failure, only idempotent calls are safe to retry.
    """
    if error.code == "UNKNOWN_OUTCOME":
        return repeatable
    if not error.retryable:
        return False
    if error.code == "SHUTTING_DOWN":
        # If the server had already started the call when it began to shut down, the call may have
        # taken effect in part.
        return repeatable or error.details.get("started") is False
    if error.code == "CONNECTION_FAILED":
        return repeatable or error.details.get("sent") is False
    return error.kind != "timeout" or repeatable
