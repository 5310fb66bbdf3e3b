import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord } from '../../contract/transaction.ts';

/** An entity whose newer version replaces the one in the snapshot of a search. */
export interface EntityChange {
  readonly uuid: Uuid;
  /** The entity's record in the view. Not needed for a read of one shard, whose index already has it. */
  readonly committed?: StoredRecord | undefined;
  /** The record after the change, or undefined if the entity was removed. */
  readonly after: StoredRecord | undefined;
}
