import type { ValueObject } from '@themisdb/base';
import type { ErrorBody } from './problems.ts';

/** Names an entity in a body: a URN, or `collection/key`. */
export type EntityReference = string;

/** The system attributes of the version that a write created or removed. */
export interface EntityMeta {
  readonly _key: string;
  readonly _id: string;
  readonly _rev: string;
  readonly _urn: string;
}

/**
 * The response to PUT, PATCH, DELETE and POST of one entity. `new` and `old` are present if the query
 * parameters `return_new` and `return_old` request them.
 */
export interface WriteResponse extends EntityMeta {
  readonly _old_rev?: string;
  /** Set if a BEFORE trigger has suppressed the write. */
  readonly _skipped?: boolean;
  readonly new?: ValueObject;
  readonly old?: ValueObject;
}

export interface BatchGetRequest {
  readonly items: readonly EntityReference[];
}

export type BatchGetResult =
  | { readonly ref: EntityReference; readonly entity: ValueObject }
  | { readonly ref: EntityReference; readonly error: ErrorBody };

/** The results are in the order of the request. */
export interface BatchGetResponse {
  readonly results: readonly BatchGetResult[];
  readonly found: number;
  readonly failed: number;
}

export interface BatchPutItem {
  /** The entity to write. If only `collection` is given, the key is taken from `entity` or generated. */
  readonly ref?: EntityReference;
  readonly collection?: string;
  readonly entity: ValueObject;
  /**
   * `put` (default) creates or replaces. `insert` fails with KEY_EXISTS if the entity exists; `replace`
   * and `update` fail with ENTITY_NOT_FOUND if it does not.
   */
  readonly mode?: 'put' | 'insert' | 'replace' | 'update';
  /** The expected `_rev`. The item fails with PRECONDITION_FAILED if the current one differs. */
  readonly if_match?: string;
}

export interface BatchPutRequest {
  readonly items: readonly BatchPutItem[];
  /** If true, any failure rejects the whole batch. By default, the valid items are written. */
  readonly atomic?: boolean;
}

export interface BatchDeleteRequest {
  readonly items: readonly (
    EntityReference | { readonly ref: EntityReference; readonly if_match?: string }
  )[];
  readonly atomic?: boolean;
}

/** `created` is set if the write created a new entity. */
export type BatchWriteResult =
  | (EntityMeta & {
      readonly _old_rev?: string;
      readonly _skipped?: boolean;
      readonly created?: boolean;
    })
  | { readonly ref?: string; readonly error: ErrorBody };

/** All successful items are committed in one transaction. `results` is in the order of the request. */
export interface BatchWriteResponse {
  readonly results: readonly BatchWriteResult[];
  readonly written: number;
  readonly failed: number;
}

/** The response to POST /collections/{name}/import. */
export interface ImportResponse {
  readonly lines: number;
  readonly created: number;
  readonly updated: number;
  readonly ignored: number;
  readonly failed: number;
  /** The first errors, at most `errors_max`. */
  readonly errors: readonly { readonly line: number; readonly error: ErrorBody }[];
}
