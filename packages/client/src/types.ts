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

/** The shape of the type `Schema` that `themisdb types` generates. Both members map names of collections to types. */
export interface SchemaTypes {
  readonly rows: object;
  /** Only for the collections in which the database fills in columns. */
  readonly inserts?: object;
}

/** The schema of a client without generated types. */
export interface AnySchema {
  readonly rows: Record<string, Record<string, unknown>>;
}

export type UntypedName<Schema extends SchemaTypes> = string extends keyof Schema['rows']
  ? string
  : never;

export type InsertOf<Schema extends SchemaTypes, Name extends keyof Schema['rows']> = object &
  (Schema extends { readonly inserts: Record<Name, infer Insert> } ? Insert : Schema['rows'][Name]);
