package org.themisdb;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import java.util.function.Supplier;

/**
 * Makes a span of each call, which tells of no keys and no values. Only this class needs {@code
 * opentelemetry-api}.
 */
public final class Tracing {
  private final Tracer tracer;

  private Tracing(Tracer tracer) {
    this.tracer = tracer;
  }

  /** For {@link ThemisClient.Builder#tracing}. */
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
      // To find nothing is an ordinary result of a read.
      if (!error.is(ErrorCode.ENTITY_NOT_FOUND) || call.isWrite) {
        span.setAttribute("error.type", error.code()).setStatus(StatusCode.ERROR);
      }
      throw error;
    } finally {
      span.end();
    }
  }
}
