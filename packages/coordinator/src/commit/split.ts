import {
  idempotencySuffix,
  getU64,
  keyBytes,
  keyText,
  onShard,
  partsOfRange,
  space,
  spaceOf,
  textOnShard,
  tokenOfKey,
  type KeyText,
  type EntryWrite,
  type PointWrites,
  type RecordWrite,
  type ShardWriteSet,
  type TextRange,
  type TransactionState,
} from '@themisdb/storage/internal';
import type { DistributedSnapshot } from '../read/engine.ts';

interface Draft {
  readonly since: number;
  readonly keys: KeyText[];
  readonly ranges: TextRange[];
  readonly guards: KeyText[];
  readonly records: RecordWrite[];
  readonly entries: EntryWrite[];
  readonly idempotencyRecords: ShardWriteSet['idempotencyRecords'][number][];
  readonly points: PointWrites[];
}

/** What each shard has to validate and write for a transaction to commit. */
export function splitByShard(
  states: DistributedSnapshot,
  { writeBuffer, points, reads, guards, idempotencyRecords }: TransactionState,
): ReadonlyMap<number, ShardWriteSet> {
  const drafts = new Map<number, Draft>();
  const at = (shard: number): Draft => {
    let draft = drafts.get(shard);
    if (draft === undefined) drafts.set(shard, (draft = emptyDraft(states.at(shard).index)));
    return draft;
  };
  const shardOf = (key: Uint8Array): number => states.map.shardOf(tokenOfKey(key)!);

  writeBuffer.records.forEach(({ key, committed, parts: { body } }) => {
    if (committed === undefined && body === undefined) return;
    const shard = shardOf(key);
    at(shard).records.push({ key: onShard(key, shard), body, committed: committed?.envelope });
  });
  writeBuffer.entries.forEach(({ key, value, existed }) => {
    if (value === undefined && !existed) return;
    const shard = shardOf(key);
    at(shard).entries.push({ key: onShard(key, shard), value, existed });
  });
  for (const { recordKey, ...rest } of points?.parts() ?? []) {
    const shard = shardOf(recordKey);
    at(shard).points.push({ recordKey: onShard(recordKey, shard), ...rest });
  }
  for (const record of idempotencyRecords)
    at(states.map.shardOf(getU64(idempotencySuffix(record[0]), 0))).idempotencyRecords.push(record);
  for (const text of guards) {
    const shard = shardOf(keyBytes(text));
    at(shard).guards.push(textOnShard(text, shard));
  }
  reads?.forEach(
    (text) => {
      const shard = shardOf(keyBytes(text));
      at(shard).keys.push(textOnShard(text, shard));
    },
    (range) => {
      for (const { shard, ...part } of rangesOf(states, range)) at(shard).ranges.push(part);
    },
  );
  const isValidated = reads !== undefined;
  return new Map(
    [...drafts].map(([shard, { keys, ranges, ...rest }]) => {
      return [
        shard,
        { ...rest, reads: isValidated ? { keys, ranges } : undefined, schema: undefined },
      ];
    }),
  );
}

function rangesOf(
  { map, shards }: DistributedSnapshot,
  { gte, lt }: TextRange,
): readonly (TextRange & { readonly shard: number })[] {
  const from = keyBytes(gte);
  if (spaceOf(from) === space.index)
    return shards.map((shard) => {
      return { shard, gte: textOnShard(gte, shard), lt: textOnShard(lt, shard) };
    });
  return partsOfRange(map, from, keyBytes(lt)).map((part) => {
    return { shard: part.shard, gte: keyText(part.gte), lt: keyText(part.lt) };
  });
}

function emptyDraft(since: number): Draft {
  return {
    since,
    keys: [],
    ranges: [],
    guards: [],
    records: [],
    entries: [],
    idempotencyRecords: [],
    points: [],
  };
}
