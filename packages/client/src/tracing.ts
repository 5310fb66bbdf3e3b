import { isThemisError } from '@themisdb/base';

/** The part of OpenTelemetry's `Tracer` that the client uses, so that it need not depend on the package. */
export interface Tracer {
  startSpan(name: string, options: { kind: number; attributes: Record<string, string> }): Span;
}

interface Span {
  spanContext(): { traceId: string; spanId: string; traceFlags: number };
  setAttribute(name: string, value: string): unknown;
  setStatus(status: { code: number }): unknown;
  end(): void;
}

const clientKind = 2;
const errorStatus = 2;

/**
 * Runs a call in a span that contains no keys or values. `run` receives the W3C Trace Context
 * headers.
 */
export async function traced<R>(
  tracer: Tracer,
  call: { readonly method: string; readonly path: string; readonly namespace?: string | undefined },
  run: (headers: Readonly<Record<string, string>>) => Promise<R>,
): Promise<R> {
  const name = `${call.method} /${call.path.split(/[/?]/)[1]}`;
  const attributes = {
    'db.system.name': 'themisdb',
    'db.namespace': call.namespace ?? 'default',
    'db.operation.name': name,
  };
  const span = tracer.startSpan(name, { kind: clientKind, attributes });
  const { traceId, spanId, traceFlags } = span.spanContext();
  const traceparent = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`;
  try {
    return await run(/^0+$/.test(traceId) ? {} : { traceparent });
  } catch (error) {
    const code = isThemisError(error) ? error.code : '_OTHER';
    // A read that finds no entity is not an error.
    if (code !== 'ENTITY_NOT_FOUND' || call.method !== 'GET') {
      span.setAttribute('error.type', code);
      span.setStatus({ code: errorStatus });
    }
    throw error;
  } finally {
    span.end();
  }
}
