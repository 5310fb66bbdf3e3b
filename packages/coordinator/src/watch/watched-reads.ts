import { assert } from '@themisdb/base';
import { type Registration, keyBytes, ownedPrefixBytes } from '@themisdb/storage';
import { mergeOverlapping, type ReadSet } from '@themisdb/storage/commit';
import { textOnShard, type KeyText, type TextRange } from '@themisdb/storage/format';
import { type TransactionState } from '../transaction/state.ts';
import type { DistributedView } from '../read/distributed-view.ts';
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
  const { view, validated, filtered } = state.reads;
  assert(validated !== undefined, 'a watched transaction records its reads');
  const read = [...shards].filter((shard) => view.hasRead(shard));
  const sets = [...(filtered?.sets ?? [])];
  const isFiltered = filtered?.isDiscarded === false;
  const plain = divide([validated, ...(isFiltered ? [] : sets.map(([, set]) => set))], view, read);
  const byFilter = (isFiltered ? sets : []).map(([filter, set]) => ({
    filter,
    byShard: divide([set], view, read),
  }));
  const collections = [...view.schema.keys()];
  const registrations = new Map<number, Registration>();
  for (const [shard, parts] of plain) {
    const own = byFilter
      .map(({ filter, byShard }) => ({ filter, ...bounded(byShard.get(shard)!) }))
      .filter(hasReads);
    if (!hasReads(parts) && own.length === 0) continue;
    const since = view.since(shard);
    registrations.set(shard, { id, since, collections, ...bounded(parts), filtered: own });
  }
  return registrations;
}

function hasReads({ keys, ranges }: Parts): boolean {
  return keys.length + ranges.length > 0;
}

function divide(
  sets: readonly ReadSet[],
  view: DistributedView,
  shards: readonly number[],
): Map<number, Parts> {
  const byShard = new Map(
    shards.map((shard): [number, Parts] => [shard, { keys: [], ranges: [] }]),
  );
  const addKey = (key: KeyText): void => {
    const shard = view.shardOfKey(keyBytes(key));
    byShard.get(shard)?.keys.push(textOnShard(key, shard));
  };
  const addRange = ({ gte, lt }: TextRange): void => {
    if (gte >= lt) return;
    const parts = view.isDistributed
      ? partsOf(view.catalog, view.fixed!.map, { gte, lt })
      : shards.map((shard) => ({
          shard,
          gte: textOnShard(gte, shard),
          lt: textOnShard(lt, shard),
        }));
    for (const { shard, ...part } of parts) byShard.get(shard)?.ranges.push(part);
  };
  for (const set of sets) set.forEach(addKey, addRange);
  return byShard;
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
