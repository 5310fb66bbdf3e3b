import { concatBytes, type Awaitable } from '@themisdb/base';
import {
  blockOf,
  entriesOfBlock,
  isRemovalMarker,
  keyAfter,
  liveBlocks,
  type KvBlock,
  type KvEntry,
  stalledCursor,
  type KvCursor,
  type KvSpan,
} from '@themisdb/kv';
import { ownerOf, spaceOf, stagedPrefixBytes, onShard } from '@themisdb/storage/format';
import type { KeyRange } from '@themisdb/storage/indexes';
import type { AreaClient, StagedLayer } from './staged-layer.ts';
import type { DistributedView, KeyReader } from '../../read/distributed-view.ts';
import type { ViewScanOptions } from '../../read/scans.ts';

type Values = (Uint8Array | undefined)[];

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

/** Reads a view together with the staged layers of its transaction, which lie between it and the write buffer. */
export class StagedReader implements KeyReader {
  readonly #view: DistributedView;
  readonly #layers: readonly StagedLayer[];

  constructor(view: DistributedView, layers: readonly StagedLayer[]) {
    this.#view = view;
    this.#layers = layers;
  }

  getOne(key: Uint8Array): Awaitable<Uint8Array | undefined> {
    return this.#mayBeStaged(key)
      ? this.#getOverlaid([key]).then(([value]) => value)
      : this.#view.getOne(key);
  }

  get(keys: readonly Uint8Array[], bytesMax?: number): Awaitable<Values> {
    return keys.some((key) => this.#mayBeStaged(key))
      ? this.#getOverlaid(keys, bytesMax)
      : this.#view.get(keys, bytesMax);
  }

  cursor(range: KvSpan, reverse: boolean): KvCursor {
    return this.#areasWith(range.gte).length === 0
      ? this.#view.cursor(range, reverse)
      : stalledCursor;
  }

  scan(range: KeyRange, options: ViewScanOptions): AsyncIterableIterator<KvEntry[]> {
    return this.#areasWith(range.gte).length === 0
      ? this.#view.scan(range, options)
      : this.#scanOverlaid(range, options);
  }

  #mayBeStaged(key: Uint8Array): boolean {
    return this.#layers.some((layer) => layer.mayHave(key));
  }

  /** Newest first. */
  #areasWith(key: Uint8Array): AreaClient[] {
    return this.#layers
      .flatMap(({ areas }) => areas.filter((area) => hasRegionOf(area, key)))
      .reverse();
  }

  async #getOverlaid(keys: readonly Uint8Array[], bytesMax?: number): Promise<Values> {
    return overlaid(this.#layers, keys, await this.#view.get(keys, bytesMax));
  }

  async *#scanOverlaid(
    range: KeyRange,
    options: ViewScanOptions,
  ): AsyncIterableIterator<KvEntry[]> {
    const { reverse = false, batchEntries = 256 } = options;
    const sources = [
      ...this.#areasWith(range.gte).map((area) => scanStaged(area, range, reverse)),
      this.#view.scan(range, { ...options, limit: undefined }),
    ];
    let { limit = Infinity } = options;
    for await (const block of liveBlocks(sources.map(asBlocks), { reverse })) {
      const entries = entriesOfBlock(block).slice(0, limit);
      limit -= entries.length;
      while (entries.length > 0) yield entries.splice(0, batchEntries);
      if (limit === 0) return;
    }
  }
}
