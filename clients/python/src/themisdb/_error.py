from collections.abc import Mapping
from typing import Any, ClassVar, NamedTuple


class TextPosition(NamedTuple):
    """A position in a text. `line` and `column` are one-based, and `offset` is zero-based,
    in UTF-16 code units.
    """

    line: int
    column: int
    offset: int


class ThemisError(Exception):
    """An error with a stable `code`.

    Each code has a subclass in `themisdb.errors`, which inherits from the class for its
    `kind`. Unknown codes from a newer server are raised as the class for their kind.
    """

    code: str = "INTERNAL"
    kind: ClassVar[str] = "internal"
    #: Whether retrying the same call may succeed.
    retryable: bool = False

    def __init__(
        self,
        message: str,
        *,
        code: str | None = None,
        retryable: bool | None = None,
        retry_after: float | None = None,
        details: Mapping[str, Any] | None = None,
        position: TextPosition | None = None,
    ) -> None:
        super().__init__(message)
        self.message = message
        if code is not None:
            self.code = code
        if retryable is not None:
            self.retryable = retryable
        #: The retry delay that the server requested, in seconds.
        self.retry_after = retry_after
        self.details: dict[str, Any] = dict(details or {})
        #: The position of the error in the query or request body, if known.
        self.position = position

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"

    def __reduce__(self) -> tuple[Any, ...]:
        return (type(self), (self.message,), self.__dict__)


class InvalidError(ThemisError):
    """The request is invalid. Retrying it unchanged fails again."""

    kind = "invalid"


class DeniedError(ThemisError):
    kind = "denied"


class NotFoundError(ThemisError):
    kind = "not-found"


class ConflictError(ThemisError):
    """The request conflicts with the current state of the data."""

    kind = "conflict"


class UnavailableError(ThemisError):
    """No node can serve the request at the moment."""

    kind = "unavailable"


class ExhaustedError(ThemisError):
    """A limit was reached or a resource is exhausted."""

    kind = "exhausted"


class TimedOutError(ThemisError):
    kind = "timeout"


class CorruptionError(ThemisError):
    kind = "corruption"


class UnsupportedError(ThemisError):
    kind = "unsupported"


class InternalError(ThemisError):
    """A bug in the server."""

    kind = "internal"
