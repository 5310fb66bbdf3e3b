package org.themisdb;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import java.util.function.Supplier;

/**
 * Records an OpenTelemetry span for each call. Spans contain no keys or values. Only this class
 * depends on {@code opentelemetry-api}.
 */
public final class Tracing {
  private final Tracer tracer;

  private Tracing(Tracer tracer) {
    this.tracer = tracer;
  }

  /** Wraps a tracer for {@link ThemisClient.Builder#tracing}. */
  public static Tracing of(Tracer tracer) {
    return new Tracing(tracer);
  }

  <R> R around(Call call, String namespace, Supplier<R> send) {
    String name = call.method + " " + call.path.replaceFirst("^(/[^/?]*).*", "$1");
    Span span =
        tracer
            .spanBuilder(name)
            .setSpanKind(SpanKind.CLIENT)
            .setAttribute("db.system.name", "themisdb")
            .setAttribute("db.namespace", namespace)
            .setAttribute("db.operation.name", name)
            .startSpan();
    SpanContext ids = span.getSpanContext();
    if (ids.isValid()) {
      String flags = ids.getTraceFlags().asHex();
      call.header("traceparent", String.join("-", "00", ids.getTraceId(), ids.getSpanId(), flags));
    }
    try {
      return send.get();
    } catch (ThemisException error) {
      // A read that finds no entity is not an error.
      if (!error.is(ErrorCode.ENTITY_NOT_FOUND) || call.isWrite) {
        span.setAttribute("error.type", error.code()).setStatus(StatusCode.ERROR);
      }
      throw error;
    } finally {
      span.end();
    }
  }
}
