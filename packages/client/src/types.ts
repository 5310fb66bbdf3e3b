import type { WriteResponse } from '@themisdb/protocol';

export type { DocumentInput, Entity, PatchInput } from '@themisdb/protocol';

/** A value in a document: JSON, and integers of up to 64 bits as `bigint`. */
export type JsonValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly JsonValue[]
  | { readonly [name: string]: JsonValue };

export type WriteResult = WriteResponse;

export interface WriteOptions {
  /**
   * The expected `_rev`. The write fails with PRECONDITION_FAILED if the entity has a different
   * revision.
   */
  readonly ifMatch?: string | undefined;
  /** Writes only if the entity does not exist, and otherwise fails with PRECONDITION_FAILED. */
  readonly ifNoneMatch?: '*' | undefined;
  /**
   * Calls with the same idempotency key take effect once and return the same result. By default,
   * each call generates its own key.
   */
  readonly idempotencyKey?: string | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
