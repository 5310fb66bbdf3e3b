/** The fields of a W3C `traceparent` header. */
export interface TraceContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

const pattern = /^00-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})$/;

/** Returns undefined for a missing or malformed header, which the standard says to ignore. */
export function parseTraceparent(header: unknown): TraceContext | undefined {
  const match = typeof header === 'string' ? pattern.exec(header) : null;
  if (match === null) return undefined;
  return { traceId: match[1]!, spanId: match[2]!, isSampled: (parseInt(match[3]!, 16) & 1) === 1 };
}
