import { AsyncLocalStorage } from 'node:async_hooks';
import {
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  TraceFlags,
  type Span,
  type SpanContext,
  type Tracer as SpanFactory,
} from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-http';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  AlwaysOnSampler,
  BasicTracerProvider,
  BatchSpanProcessor,
  type SpanExporter,
} from '@opentelemetry/sdk-trace-base';
import { isThemisError, type Log, type SpanAttributes, type Tracer } from '@themisdb/base';
import { version } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';
import { parseTraceparent, type TraceContext } from './trace-context.ts';

/** The time limit of one export, which is also the longest that an unreachable collector delays a shutdown. */
const exportMsMax = 3000;
const exportEveryMs = 1000;
/** Spans beyond this number are dropped while they wait for the collector. */
const queuedSpansMax = 8192;

/** The outcome of a request, for its span. */
export interface ServedRequest {
  /** The method and the path template, such as `PUT /entity/{urn}`. */
  readonly name: string;
  readonly status: number;
  readonly attributes: SpanAttributes;
}

/**
 * Exports spans to an OpenTelemetry collector by OTLP over HTTP. This module is loaded only if `tracing.url` is set,
 * because the libraries take time to load, and `AsyncLocalStorage` slows down every promise before Node.js 24.
 */
export class OtlpTracer implements Tracer {
  readonly #current = new AsyncLocalStorage<Span | undefined>();
  readonly #provider: BasicTracerProvider;
  readonly #spans: SpanFactory;
  readonly #sampleOneIn: number;

  constructor({ tracing, cluster }: ServerConfig, log: Log) {
    const exporter = new OTLPTraceExporter({ url: tracing.url, timeoutMillis: exportMsMax });
    this.#sampleOneIn = tracing.sampleOneIn;
    this.#provider = new BasicTracerProvider({
      // Sampling is decided before a span is created.
      sampler: new AlwaysOnSampler(),
      resource: resourceFromAttributes({
        'service.name': 'themisdb',
        'service.namespace': cluster.id,
        'service.instance.id': String(cluster.node || 1),
        'service.version': version,
      }),
      spanProcessors: [
        new BatchSpanProcessor(loggingFailures(exporter, log), {
          maxQueueSize: queuedSpansMax,
          scheduledDelayMillis: exportEveryMs,
        }),
      ],
    });
    this.#spans = this.#provider.getTracer('themisdb', version);
  }

  /**
   * Runs a request, in a span if the caller's trace is sampled. A request without a trace is sampled at random, but
   * only by the node that received it from the client.
   */
  request(
    header: unknown,
    isForwarded: boolean,
    serve: (report?: (served: ServedRequest) => void) => Promise<void>,
  ): Promise<void> {
    const parent = parseTraceparent(header);
    const isSampled =
      parent?.isSampled ??
      (!isForwarded && this.#sampleOneIn > 0 && Math.random() * this.#sampleOneIn < 1);
    // A connection inherits the span in which it was opened, so the span is cleared explicitly.
    if (!isSampled) return this.#current.run(undefined, serve);
    const span = this.#start('request', SpanKind.SERVER, {}, parent && remoteContext(parent));
    return this.#run(span, () =>
      serve(({ name, status, attributes }) => {
        span.updateName(name).setAttributes({ ...attributes, 'http.response.status_code': status });
        if (status >= 500) span.setStatus({ code: SpanStatusCode.ERROR });
      }),
    );
  }

  /** Returns a log that adds `traceId` to the lines that are written during a traced request. */
  withTraceIds(log: Log): Log {
    return {
      write: (level, message, fields) => {
        const traceId = this.#context()?.traceId;
        log.write(level, message, traceId === undefined ? fields : { ...fields, traceId });
      },
    };
  }

  traceparent(): string | undefined {
    const context = this.#context();
    return context && `00-${context.traceId}-${context.spanId}-01`;
  }

  span<Result>(
    name: string,
    attributes: SpanAttributes,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const parent = this.#context();
    if (parent === undefined) return work();
    return this.#run(this.#start(name, SpanKind.INTERNAL, attributes, parent), work);
  }

  remoteSpan<Result>(
    traceparent: string,
    name: string,
    attributes: SpanAttributes,
    work: () => Promise<Result>,
  ): Promise<Result> {
    const parent = parseTraceparent(traceparent);
    if (parent === undefined) return work();
    return this.#run(this.#start(name, SpanKind.SERVER, attributes, remoteContext(parent)), work);
  }

  /** Exports the remaining spans, if the collector accepts them in time. Never rejects. */
  close(): Promise<void> {
    // Otherwise every promise of the process would stay slow.
    this.#current.disable();
    return this.#provider.shutdown().catch(() => undefined);
  }

  /** A timer inherits the span in which it was started, so a span that has ended is no longer current. */
  #context(): SpanContext | undefined {
    const span = this.#current.getStore();
    return span?.isRecording() === true ? span.spanContext() : undefined;
  }

  #start(name: string, kind: SpanKind, attributes: SpanAttributes, parent?: SpanContext): Span {
    const context =
      parent === undefined ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, parent);
    return this.#spans.startSpan(name, { kind, attributes }, context);
  }

  async #run<Result>(span: Span, work: () => Promise<Result>): Promise<Result> {
    try {
      return await this.#current.run(span, work);
    } catch (error) {
      span.setAttribute('error.type', isThemisError(error) ? error.code : '_OTHER');
      span.setStatus({ code: SpanStatusCode.ERROR });
      throw error;
    } finally {
      span.end();
    }
  }
}

function remoteContext({ traceId, spanId }: TraceContext): SpanContext {
  return { traceId, spanId, traceFlags: TraceFlags.SAMPLED, isRemote: true };
}

/** Logs once when exports begin to fail, and once when they succeed again. */
function loggingFailures(exporter: SpanExporter, log: Log): SpanExporter {
  let isFailing = false;
  return {
    export: (spans, done) =>
      exporter.export(spans, (result) => {
        const hasFailed = (result.code as number) !== 0;
        if (hasFailed && !isFailing)
          log.write('warn', 'the trace collector does not accept spans; they are dropped', {
            reason: result.error?.message,
          });
        if (isFailing && !hasFailed) log.write('info', 'the trace collector accepts spans again');
        isFailing = hasFailed;
        done(result);
      }),
    shutdown: () => exporter.shutdown(),
  };
}
