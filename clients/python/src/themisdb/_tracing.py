"""OpenTelemetry integration. Imported only if the client has a tracer."""

import re
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import replace

from opentelemetry.trace import SpanKind, StatusCode, Tracer

from ._call import Call
from ._error import ThemisError


@contextmanager
def traced(tracer: Tracer, call: Call) -> Generator[Call]:
    """Starts a span without keys or values, and yields the call with its W3C trace context."""
    name = f"{call.method} /{re.split('[/?]', call.path.lstrip('/'))[0]}"
    attributes = {
        "db.system.name": "themisdb",
        "db.namespace": call.namespace or "default",
        "db.operation.name": name,
    }
    span = tracer.start_span(name, kind=SpanKind.CLIENT, attributes=attributes)
    ids = span.get_span_context()
    parent = f"00-{ids.trace_id:032x}-{ids.span_id:016x}-{ids.trace_flags:02x}"
    try:
        yield (
            replace(call, headers={"traceparent": parent, **call.headers}) if ids.is_valid else call
        )
    except ThemisError as error:
        # A read that finds no entity is not an error.
        if (call.method, error.code) != ("GET", "ENTITY_NOT_FOUND"):
            span.set_attribute("error.type", error.code)
            span.set_status(StatusCode.ERROR)
        raise
    finally:
        span.end()
