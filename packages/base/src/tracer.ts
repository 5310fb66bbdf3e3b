/** Records spans of the current request. The request is tracked across `await`, so callers pass no context. */
export interface Tracer {
  /** The W3C `traceparent` of the current span, or undefined if the current request is not being traced. */
  traceparent(): string | undefined;
  /** Runs `work` in a child of the current span. Without a current span, it only runs `work`. */
  span<Result>(
    name: string,
    attributes: SpanAttributes,
    work: () => Promise<Result>,
  ): Promise<Result>;
  /** Runs `work` in a child of the span `traceparent`, which belongs to another node. */
  remoteSpan<Result>(
    traceparent: string,
    name: string,
    attributes: SpanAttributes,
    work: () => Promise<Result>,
  ): Promise<Result>;
}

/** Like the fields of a log line, attributes must never contain row values, document keys or secrets. */
export type SpanAttributes = Readonly<Record<string, string | number>>;
