"""Converts HTTP responses to values and exceptions."""

import json
from collections.abc import Mapping
from typing import Any, cast

from . import _error as kinds
from ._error import TextPosition, ThemisError
from .errors import ConnectionFailed, error_classes


def decode_response(status: int, content: bytes) -> Any:
    """The parsed body; None if there is none."""
    if not content:
        return None
    try:
        return json.loads(content)
    except ValueError:
        raise _unexpected_response(status) from None


def error_from_response(status: int, content: bytes) -> ThemisError:
    """Converts an error response to an exception."""
    try:
        problem = json.loads(content)
    except ValueError:
        problem = None
    if isinstance(problem, dict):
        facts = cast("dict[str, Any]", problem)
        error = facts.get("error")
        if isinstance(error, dict) and "code" in error:
            body = cast("dict[str, Any]", error)
            details = cast("dict[str, Any]", body.get("details") or {})
            details |= {"status": status, "request_id": facts.get("request_id")}
            body["details"] = details
            return error_from_body(body, status=status, problem=facts)
    return _unexpected_response(status)


def _unexpected_response(status: int) -> ConnectionFailed:
    return ConnectionFailed(
        f"the response with status {status} did not come from ThemisDB; "
        "is there a proxy in between?",
        details={"status": status, "sent": True},
    )


def error_from_body(
    body: Mapping[str, Any], *, status: int = 400, problem: Mapping[str, Any] | None = None
) -> ThemisError:
    """Converts the error object of an RFC 9457 response or of a batch item."""
    problem = problem or {}
    code = str(body["code"])
    cls = error_classes.get(code) or _class_of_status(status)
    position = body.get("position")
    retry_after_ms = problem.get("retry_after_ms")
    return cls(
        body.get("message") or problem.get("detail") or f"status {status}",
        code=code,
        retryable=problem.get("retryable"),
        retry_after=None if retry_after_ms is None else retry_after_ms / 1000,
        details=body.get("details"),
        position=None if position is None else TextPosition(**position),
    )


_by_status: dict[int, type[ThemisError]] = {
    401: kinds.DeniedError,
    403: kinds.DeniedError,
    404: kinds.NotFoundError,
    410: kinds.NotFoundError,
    409: kinds.ConflictError,
    412: kinds.ConflictError,
    408: kinds.TimedOutError,
    504: kinds.TimedOutError,
    413: kinds.ExhaustedError,
    429: kinds.ExhaustedError,
    507: kinds.ExhaustedError,
    501: kinds.UnsupportedError,
}


def _class_of_status(status: int) -> type[ThemisError]:
    known = _by_status.get(status)
    return known or (kinds.UnavailableError if status >= 500 else kinds.InvalidError)
