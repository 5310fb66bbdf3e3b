import type { KvEntry } from '@themisdb/kv';
import { tokensEnd, tokensPerValue } from '@themisdb/sharding';
import { decodeCount } from '../format/counters.ts';
import { metaName, space } from '../format/keys.ts';
import { keysInRingRange, tokenOfKey } from '../format/ring-keys.ts';
import type { SampleRequest, ShardSample } from './shard.ts';
import type { ShardState } from '../mvcc/shard-state.ts';

type Replica = Pick<ShardState, 'engine' | 'keys' | 'counters' | 'env'>;

const batchEntries = 16;
const denseEntriesMax = 512;
const appliedShareMin = 0.9;
const waitMsMax = 500;
const pollMs = 10;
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
  { engine, keys, counters, env }: Replica,
  collection: { readonly id: number; readonly hasShardKey: boolean },
  rows: number,
): AsyncGenerator<KvEntry[], void> {
  const count = counters.get(collection.id);
  // The counter includes a bulk load that is committed, but not applied yet.
  for (let waitedMs = 0; waitedMs < waitMsMax; waitedMs += pollMs) {
    const applied = decodeCount(await engine.get(keys.meta(metaName.count, collection.id)));
    if (applied >= count * appliedShareMin - batchEntries) break;
    await env.timers.sleep(pollMs);
  }
  const fraction = collection.hasShardKey ? rows / Math.max(1, count) : 1;
  const tokens = BigInt(Math.ceil(Math.min(1, fraction) * Number(tokensPerValue)));
  const isSampled = (key: Uint8Array): boolean => tokenOfKey(key)! % tokensPerValue < tokens;
  const prefix = keys.owned(space.record, collection.id);
  let left = collection.hasShardKey ? rows * skippedPerRecordMax : rows;
  for (let start = 0n, entries = batchEntries; start < tokensEnd && left > 0;) {
    const range = keysInRingRange(prefix, { start, end: tokensEnd });
    start = tokensEnd;
    for await (const batch of engine.scan(range, { limit: left, batchEntries: entries })) {
      left -= batch.length;
      yield batch.filter(({ key }) => isSampled(key));
      const last = batch.at(-1)?.key;
      if (last === undefined || isSampled(last)) continue;
      start = (tokenOfKey(last)! / tokensPerValue + 1n) * tokensPerValue;
      // If values have few, small records, a seek for each would take longer than reading them all.
      const isDense =
        tokenOfKey(batch[0]!.key)! < start - tokensPerValue &&
        batch.every(({ value }) => value.length < 4096);
      entries = isDense ? Math.min(2 * entries, denseEntriesMax) : batchEntries;
      break;
    }
  }
}

/** Implements `Shard.sample`. */
export async function sampleShard(
  replica: Replica,
  { collection: id, rows, bytesMax }: SampleRequest,
): Promise<ShardSample> {
  const count = replica.counters.get(id);
  const entries: KvEntry[] = [];
  if (rows === 0) return { count, entries };
  let bytes = 0;
  for await (const batch of sampleRecords(replica, { id, hasShardKey: true }, rows)) {
    for (const { value } of batch) bytes += value.length;
    if (bytes > bytesMax) return { count, entries: undefined };
    entries.push(...batch);
  }
  return { count, entries };
}
