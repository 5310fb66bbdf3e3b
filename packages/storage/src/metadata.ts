import type { Store } from './contract/store.ts';
import { MetadataRecords } from './log/metadata-records.ts';
import type { ShardStore } from './store.ts';

export type { MetadataRecords };

/** Returns the metadata records of a shard's store. */
export function metadataOf(store: Store): MetadataRecords {
  return new MetadataRecords((store as ShardStore).context);
}
