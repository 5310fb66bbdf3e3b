import { tokensEnd, tokensPerValue, valueBoundary } from '@themisdb/sharding';
import type { CollectionInfo } from './contract/catalog.ts';
import type { StoredRecord } from './contract/transaction.ts';
import { decodeCount } from './format/counters.ts';
import { metaName, space } from './format/keys.ts';
import { keysInRingRange, tokenOfKey } from './format/ring-keys.ts';
import { CommittedRecord } from './format/record.ts';
import type { ShardStore } from './store.ts';

const batchEntries = 16;
const appliedShareMin = 0.9;
const waitMsMax = 500;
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
  { engine, keys, counters, pipeline, env }: ShardStore['context'],
  collection: CollectionInfo,
  rows: number,
): AsyncGenerator<StoredRecord[], void> {
  const count = counters.get(collection.id);
  // The counter includes a bulk load that is committed, but not applied yet.
  if (
    decodeCount(await engine.get(keys.meta(metaName.count, collection.id))) <
    count * appliedShareMin - batchEntries
  )
    await Promise.race([pipeline.idle(), env.timers.sleep(waitMsMax)]);
  const fraction = collection.shardKey === undefined ? 1 : rows / Math.max(1, count);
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
