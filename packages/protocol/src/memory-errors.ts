import type { Lease, ThemisError } from '@themisdb/base';
import { themisError } from './errors.ts';

/** For each error of `memoryExhausted`, the lease that was refused and the bytes that all others held. */
const refusals = new WeakMap<object, { readonly lease: Lease; readonly othersBytes: number }>();

/** Builds the retryable error for a request that the server's working memory cannot hold at the moment. */
export function memoryExhausted(lease: Lease): Error {
  const { quota } = lease;
  const error = themisError('TOO_MANY_REQUESTS', {
    message: `Requests, queries, cursors and transactions share ${quota.max} bytes of memory, and this caller's share of it is used up: retry when some have finished.`,
    details: { limit: 'memory', memoryBytesTotalMax: quota.max },
    retryAfterMs: 1000,
  });
  refusals.set(error, { lease, othersBytes: quota.used - lease.used });
  return error;
}

/**
 * Converts an error of `memoryExhausted` to BODY_TOO_LARGE if the missing memory was held by the body of the
 * same request, because every retry would then fail too. Returns undefined for other errors.
 *
 * @param body The lease of the request's body.
 */
export function asBodyTooLarge(error: unknown, body: Lease): Error | undefined {
  const refusal = error instanceof Error ? refusals.get(error) : undefined;
  if (refusal === undefined || refusal.lease === body) return undefined;
  return refusal.othersBytes - body.used < body.used / 8 ? bodyTooLarge(body) : undefined;
}

/**
 * Charges the memory that a request body takes as bytes, text or parsed values.
 *
 * @throws BODY_TOO_LARGE if the body is too large even for an idle server.
 * @throws TOO_MANY_REQUESTS if it does not fit at present.
 */
export function chargeBody(memory: Lease, bytes: number): void {
  if (memory.tryAdd(bytes)) return;
  const max = memory.quota.leaseMax;
  if (memory.used + bytes <= max && !memory.isDominant) throw memoryExhausted(memory);
  throw bodyTooLarge(memory);
}

function bodyTooLarge({ quota: { leaseMax: max } }: Lease): Error {
  return themisError('BODY_TOO_LARGE', {
    message: `processing the body would take more than ${max} bytes of memory; send it in smaller parts, or raise the server's memoryBytes`,
    details: { limit: 'memory', max },
  });
}

/**
 * Converts V8's error for a string of more than about 500 million characters to a typed error.
 * Serializing any large value can cause it. Returns undefined for other errors.
 */
export function asStringTooLong(error: unknown): ThemisError | undefined {
  if (
    !(error instanceof Error) ||
    !/^(Invalid string length|Cannot create a string longer)/.test(error.message)
  )
    return undefined;
  return themisError('LIMIT_EXCEEDED', {
    message: 'a value is too large to be compared or written as text: use smaller values',
    details: { limit: 'string' },
    cause: error,
  });
}
