import { assert } from '@themisdb/base';
import { type Registration, keyBytes, ownedPrefixBytes } from '@themisdb/storage';
import { mergeOverlapping } from '@themisdb/storage/commit';
import { textOnShard, tokenOfKey, type KeyText, type TextRange } from '@themisdb/storage/format';
import { type TransactionState } from '../transaction/state.ts';
import { partsOf } from '../read/shard-reads.ts';

/** Beyond this many keys and ranges on a shard, each collection and index is watched as one range. */
const partsMax = 2000;

interface Parts {
  readonly keys: KeyText[];
  readonly ranges: TextRange[];
}

/** Divides the read set of a transaction among the shards that it has read. */
export function registrationsOf(
  state: TransactionState,
  id: number,
  shards: Iterable<number>,
): Map<number, Registration> {
  assert(state.reads.validated !== undefined, 'a watched transaction records its reads');
  const { view } = state.reads;
  const byShard = new Map<number, Parts>();
  for (const shard of shards) if (view.hasRead(shard)) byShard.set(shard, { keys: [], ranges: [] });
  state.reads.validated.forEach(
    (key) => {
      const shard = view.shardOf(tokenOfKey(keyBytes(key))!);
      byShard.get(shard)?.keys.push(textOnShard(key, shard));
    },
    ({ gte, lt }) => {
      if (gte >= lt) return;
      const parts = view.isDistributed
        ? partsOf(view.fixed!.map, { gte, lt })
        : [...byShard.keys()].map((shard) => ({
            shard,
            gte: textOnShard(gte, shard),
            lt: textOnShard(lt, shard),
          }));
      for (const { shard, ...part } of parts) byShard.get(shard)?.ranges.push(part);
    },
  );
  const collections = [...view.schema.keys()];
  const registrations = new Map<number, Registration>();
  for (const [shard, parts] of byShard)
    if (parts.keys.length + parts.ranges.length > 0)
      registrations.set(shard, { id, since: view.since(shard), collections, ...bounded(parts) });
  return registrations;
}

function bounded({ keys, ranges }: Parts): Parts {
  if (keys.length + ranges.length <= partsMax) return { keys, ranges: mergeOverlapping(ranges) };
  const hulls = new Map<string, { gte: KeyText; lt: KeyText }>();
  const add = (gte: KeyText, lt: KeyText): void => {
    const region = gte.slice(0, ownedPrefixBytes);
    const hull = hulls.get(region) ?? { gte, lt };
    if (gte < hull.gte) hull.gte = gte;
    if (lt > hull.lt) hull.lt = lt;
    hulls.set(region, hull);
  };
  for (const key of keys) add(key, `${key}\0` as KeyText);
  for (const { gte, lt } of ranges) add(gte, lt);
  return { keys: [], ranges: [...hulls.values()] };
}
