import { concatBytes } from '@themisdb/base';
import {
  blockOf,
  entriesOfBlock,
  isRemovalMarker,
  keyAfter,
  liveBlocks,
  type KvBlock,
  type KvEntry,
  type ReadOptions,
  stalledCursor,
} from '@themisdb/kv';
import { ownerOf, spaceOf, stagedPrefixBytes, onShard } from '@themisdb/storage/format';
import type { KeyRange } from '@themisdb/storage/indexes';
import type { StorageContext } from '@themisdb/storage/commit';
import type { AreaClient, StagedLayer } from './staged-layer.ts';

type Values = (Uint8Array | undefined)[];
type Engine = StorageContext['engine'];

function hasRegionOf(area: AreaClient, key: Uint8Array): boolean {
  return area.find({ space: spaceOf(key), owner: ownerOf(key) }) !== undefined;
}

/** Reads keys on their shards' leaders: the staged values, or else the newest committed ones. */
export async function getNewest(
  layer: StagedLayer,
  keys: readonly Uint8Array[],
  isStaged: boolean,
): Promise<Values> {
  const values: Values = keys.map(() => undefined);
  const byArea = new Map<AreaClient, number[]>();
  keys.forEach((key, i) => {
    if (isStaged && !layer.mayHave(key)) return;
    const area = layer.areaOf(key);
    if (byArea.get(area)?.push(i) === undefined) byArea.set(area, [i]);
  });
  const read = async ([area, positions]: [AreaClient, number[]]): Promise<void> => {
    const placed = positions.map((i) =>
      isStaged ? area.keys.staged(area.id, keys[i]) : onShard(keys[i]!, area.keys.shard),
    );
    (await area.call('getNewest', { keys: placed })).forEach(
      (value, n) => (values[positions[n]!] = value),
    );
  };
  await Promise.all([...byArea].map(read));
  return values;
}

/** Replaces the values of the keys that layers have written. */
export async function overlaid(
  layers: readonly StagedLayer[],
  keys: readonly Uint8Array[],
  values: Values,
): Promise<Values> {
  const out = [...values];
  const found = await Promise.all(layers.map((layer) => getNewest(layer, keys, true)));
  for (const [n, staged] of found.entries())
    staged.forEach((value, i) => {
      if (value === undefined) return;
      layers[n]?.values.add(value);
      out[i] = isRemovalMarker(value) ? undefined : value;
    });
  return out;
}

/** Scans the part of a range that one area has staged. A removed key has no value. */
export async function* scanStaged(
  area: AreaClient,
  range: KeyRange,
  reverse: boolean,
): AsyncGenerator<{ key: Uint8Array; value: Uint8Array | undefined }[], void> {
  const [gte, lt] = [range.gte, range.lt].map((key) => area.keys.staged(area.id, key));
  const shard = range.gte.subarray(0, 4);
  for (const rest = { gte: gte!, lt: lt!, reverse }; ;) {
    const found = await area.call('scanNewest', rest);
    if (found.length === 0) return;
    yield found.map(({ key, value }) => ({
      key: concatBytes(shard, key.subarray(stagedPrefixBytes - 5)),
      value: isRemovalMarker(value) ? undefined : value,
    }));
    if (reverse) rest.lt = found.at(-1)!.key;
    else rest.gte = keyAfter(found.at(-1)!.key);
  }
}

async function* asBlocks(
  batches: AsyncIterable<Parameters<typeof blockOf>[0]>,
): AsyncGenerator<KvBlock, void> {
  for await (const batch of batches) yield blockOf(batch);
}

/** Lets a transaction read its staged layers, which lie between its snapshot and its write buffer. */
export function withStagedReads(engine: Engine, layers: readonly StagedLayer[]): Engine {
  const mayBeStaged = (key: Uint8Array): boolean => layers.some((layer) => layer.mayHave(key));
  const getOverlaid = async (keys: readonly Uint8Array[], options?: ReadOptions): Promise<Values> =>
    overlaid(layers, keys, await engine.multiGet(keys, options));
  const areasWith = (key: Uint8Array): AreaClient[] =>
    layers.flatMap(({ areas }) => areas.filter((area) => hasRegionOf(area, key))).reverse();
  async function* scan(
    range: KeyRange,
    options: Parameters<Engine['scan']>[1],
  ): AsyncIterableIterator<KvEntry[]> {
    const { reverse = false, batchEntries = 256 } = options;
    const sources = [
      ...areasWith(range.gte).map((area) => scanStaged(area, range, reverse)),
      engine.scan(range, { ...options, limit: undefined }),
    ];
    let { limit = Infinity } = options;
    for await (const block of liveBlocks(sources.map(asBlocks), { reverse })) {
      const entries = entriesOfBlock(block).slice(0, limit);
      limit -= entries.length;
      while (entries.length > 0) yield entries.splice(0, batchEntries);
      if (limit === 0) return;
    }
  }
  return {
    get: (key, options) =>
      mayBeStaged(key)
        ? getOverlaid([key], options).then(([value]) => value)
        : engine.get(key, options),
    multiGet: (keys, options) =>
      keys.some(mayBeStaged) ? getOverlaid(keys, options) : engine.multiGet(keys, options),
    cursor: (range, options) =>
      (areasWith(range.gte).length === 0 && engine.cursor?.(range, options)) || stalledCursor,
    scan: (range, options) =>
      areasWith(range.gte!).length === 0
        ? engine.scan(range, options)
        : scan(range as KeyRange, options),
  };
}
