import { themisError } from '@themisdb/protocol';
import type { TransportRequest } from './transport.ts';

/** Returns the error for a truncated response body. */
export function truncatedResponse({ origin, signal }: TransportRequest, cause: unknown): unknown {
  if (signal?.aborted) return signal.reason;
  return themisError('CONNECTION_FAILED', {
    message: `the connection to ${origin} broke before the response was complete`,
    details: { origin, sent: true },
    cause,
  });
}
