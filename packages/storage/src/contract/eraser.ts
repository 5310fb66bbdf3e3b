import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord, Timestamp } from './transaction.ts';

/** Tells a shard what the erasure of a person takes from its past. All replicas must get the same answers. */
export interface Eraser {
  /** Whether a collection can have such data. */
  concerns(collection: CollectionInfo): boolean;
  /** Whether an old version goes, or else which of its attributes become null. */
  judge(collection: CollectionInfo, record: StoredRecord): 'erased' | readonly string[];
  /** Whether a change concerns a row that is erased, or one that stays and has versions which are affected. */
  judgeChange(
    collection: CollectionInfo,
    uuid: Uuid,
    version: Timestamp,
  ): 'erased' | 'affected' | undefined;
}
