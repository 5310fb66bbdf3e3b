import { tokensEnd, tokensPerValue, valueBoundary } from '@themisdb/sharding';
import type { CollectionInfo } from './contract/catalog.ts';
import type { StoredRecord } from './contract/transaction.ts';
import { space } from './format/keys.ts';
import { keysInRingRange, tokenOfKey } from './format/ring-keys.ts';
import { CommittedRecord } from './format/record.ts';
import type { ShardStore } from './store.ts';

const batchEntries = 16;
/** For each wanted record, at most this many are passed over. */
const skippedPerRecordMax = 50;

/**
 * Reads a uniform random sample of about `rows` of a replica's records, outside any transaction.
 *
 * Records are stored in the order of their hashes, so the first ones are such a sample. Under a shard key, that holds
 * only among the records of one value, so the same fraction of each value's tokens is read. The values are in hash
 * order too, so a sample that ends early still consists of random values.
 */
export async function* sampleRecords(
  { engine, keys, counters }: ShardStore['context'],
  collection: CollectionInfo,
  rows: number,
): AsyncGenerator<StoredRecord[], void> {
  const fraction = collection.shardKey === undefined ? 1 : rows / counters.get(collection.id);
  const tokens = BigInt(Math.ceil(Math.min(1, fraction) * Number(tokensPerValue)));
  const isSampled = (key: Uint8Array): boolean => tokenOfKey(key)! % tokensPerValue < tokens;
  const prefix = keys.owned(space.record, collection.id);
  let left = collection.shardKey === undefined ? rows : rows * skippedPerRecordMax;
  for (let start = 0n; start < tokensEnd && left > 0;) {
    const range = keysInRingRange(prefix, { start, end: tokensEnd });
    start = tokensEnd;
    for await (const batch of engine.scan(range, { limit: left, batchEntries })) {
      left -= batch.length;
      yield batch
        .filter(({ key }) => isSampled(key))
        .map(({ key, value }) => new CommittedRecord(collection, key, value));
      const last = batch.at(-1)?.key;
      if (last === undefined || isSampled(last)) continue;
      start = valueBoundary(tokenOfKey(last)!) + tokensPerValue;
      break;
    }
  }
}
