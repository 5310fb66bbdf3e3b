import type { Lease } from '@themisdb/base';
import { themisError } from './errors.ts';

/** The retryable error for a lease of the server's working memory that does not fit at present. */
export function memoryExhausted({ quota }: Lease): Error {
  return themisError('TOO_MANY_REQUESTS', {
    message: `Requests, queries, cursors and transactions share ${quota.max} bytes of memory, and this caller's share of it is used up: retry when some have finished.`,
    details: { limit: 'memory', memoryBytesTotalMax: quota.max },
    retryAfterMs: 1000,
  });
}

/**
 * Charges the memory that a request body takes as bytes, text or parsed values.
 *
 * @throws BODY_TOO_LARGE if the body would not fit on an idle server either.
 * @throws TOO_MANY_REQUESTS if it does not fit at present.
 */
export function chargeBody(memory: Lease, bytes: number): void {
  if (memory.tryAdd(bytes)) return;
  const max = memory.quota.leaseMax;
  if (memory.used + bytes <= max) throw memoryExhausted(memory);
  throw themisError('BODY_TOO_LARGE', {
    message: `the parsed body would take more than ${max} bytes of memory; send it in smaller parts, or give the server a larger heap (--max-old-space-size)`,
    details: { limit: 'memory', max },
  });
}
