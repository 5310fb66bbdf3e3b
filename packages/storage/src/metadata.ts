import { MetadataRecords } from './log/metadata-records.ts';
import type { ShardStore } from './store.ts';

export type { MetadataRecords };

/** Returns the metadata records of a shard's store. */
export function metadataOf(store: Pick<ShardStore, 'context'>): MetadataRecords {
  return new MetadataRecords(store.context);
}
