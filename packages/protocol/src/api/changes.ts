import type { ValueObject } from '@themisdb/base';

export interface ChangefeedResponse {
  readonly changes: readonly ChangeBody[];
  /** The resume token. Pass it as `after` in the next request, even if `changes` is empty. */
  readonly next: string;
  /** True if more changes may already follow `next`; false if the client has caught up. */
  readonly has_more: boolean;
}

export interface ChangeBody {
  readonly token: string;
  readonly timestamp: string;
  readonly operation: 'insert' | 'update' | 'remove' | 'truncate' | 'drop' | 'rewrite' | 'alter';
  readonly namespace: string;
  readonly collection: string;
  readonly urn?: string;
  /** The `_key` of the entity. */
  readonly key?: string;
  /** For a table of SQL: the values of its primary key. */
  readonly primary_key?: ValueObject;
  readonly document?: ValueObject;
  /** On request: the entity before an update or a removal. */
  readonly previous?: ValueObject;
  readonly previous_rev?: string;
}
