import { assert, compareBytes, emptyBytes, mergeSorted, thresholds } from '@themisdb/base';
import {
  blockOf,
  MergedCursor,
  stalledCursor,
  type KvCursor,
  type KvSpan,
  type KvBlock,
  type PackedRun,
  type KvEntry,
  type KvRange,
  type ScanOptions,
} from '@themisdb/kv';
import {
  keyTokensIn,
  overlapOf,
  ringRangesOf,
  wholeHome,
  type TokenRange,
} from '@themisdb/sharding';
import { type ScanRequest } from '@themisdb/storage';
import {
  keyTokensOf,
  type ShardRange,
  coversRanges,
  decodeCount,
  hasToken,
  idAtEnd,
  KeySpace,
  metaName,
  onShard,
  ownerOf,
  partsOfRange,
  rangeOf,
  space,
  spaceOf,
  tokenOfKey,
  virtualShard,
} from '@themisdb/storage/format';
import type { ColumnRows, ColumnSource } from '@themisdb/storage/mvcc';
import { type KeyRange } from '@themisdb/storage/indexes';
import type { DistributedView } from './distributed-view.ts';
import { ownersOf, type ShardStates } from './shard-states.ts';

type ShardScanOptions = Omit<ScanOptions, 'snapshot'>;
type ReadShard = (shard: number, range: KeyRange) => AsyncGenerator<KvEntry[], void>;

/** The options of a scan over shards. */
export type ViewScanOptions = ShardScanOptions & Pick<ScanRequest, 'ringRanges' | 'onReadAhead'>;

/** Reads a range of keys from its shards, in key order. The keys carry the prefix `virtualShard`. */
export function scanKeys(
  view: DistributedView,
  { gte, lt }: KvRange,
  request: ViewScanOptions,
): AsyncIterableIterator<KvEntry[]> {
  const { ringRanges, reverse, limit, batchEntries, keysOnly } = request;
  const options = { reverse, limit, batchEntries, keysOnly };
  assert(gte !== undefined && lt !== undefined, 'a scan over shards has two bounds');
  const range = { gte, lt };
  const { sole } = view;
  const isElsewhere = view.isPartial && view.homeOf(view.useKey(gte)) !== wholeHome;
  if (isElsewhere) return scanBeside(view, range, request);
  // The index of a lone shard needs no routing, so a small scan can do without another generator.
  if (sole === undefined || ringRanges !== undefined || spaceOf(gte) !== space.index)
    return scanShards(view, range, request, options);
  view.useKey(gte);
  return scanShard(sole, virtualShard, range, options);
}

async function* scanBeside(
  view: DistributedView,
  range: KeyRange,
  request: ViewScanOptions,
): AsyncIterableIterator<KvEntry[]> {
  yield* scanKeys(view.serving(view.useKey(range.gte)), range, request);
}

async function* scanShards(
  view: DistributedView,
  range: KeyRange,
  { ringRanges, onReadAhead }: ScanRequest,
  options: ShardScanOptions,
): AsyncIterableIterator<KvEntry[]> {
  const { gte, lt } = range;
  let left = options.limit ?? Infinity;
  if (left <= 0) return;
  const byToken = keyTokensOf(gte, lt);
  const id = view.useKey(gte);
  const [ring, home] = [view.ringOf(id), view.homeOf(id)];
  const wanted =
    byToken === undefined
      ? (ringRanges ?? ring)
      : home === undefined
        ? [overlapOf(byToken, ring[0]!) ?? []].flat()
        : ringRangesOf(home, byToken);
  if (wanted.length === 0) return;
  const states = view.sole ?? (await view.cover(wanted, range));
  const { shards } = states.map;
  const read: ReadShard = (shard, part) => scanShard(states, shard, part, options, onReadAhead);
  const batches =
    shards.length === 1 && spaceOf(gte) !== space.change
      ? read(shards[0]!, range)
      : byToken === undefined
        ? merged(
            shardsToMerge(states, gte, view.holdersOf(states.map, id, wanted)).map((shard) =>
              read(shard, range),
            ),
            options,
          )
        : concatenated(
            partsOfRange(states.map, home, gte, lt),
            view.holdersOf(states.map, id, wanted),
            options,
            read,
          );
  try {
    for await (const batch of batches) {
      if (batch.length === 0) continue;
      const entries = batch.length > left ? batch.slice(0, left) : batch;
      left -= entries.length;
      onReadAhead?.(-entries.length);
      yield entries;
      if (left <= 0) return;
    }
  } catch (error) {
    await view.recover(error);
    throw error;
  }
}

/** Like `scanKeys`, for an index that a few shards of this node hold, and whose scans no shard key can route. Otherwise it stalls. */
export function indexCursor(
  view: DistributedView,
  snapshot: ShardStates,
  { gte, lt }: KvSpan,
  reverse: boolean,
): KvCursor {
  const id = view.useKey(gte);
  const collection = id === undefined ? undefined : view.catalog.byId(id);
  if (spaceOf(gte) !== space.index || collection === undefined || collection.shardKey !== undefined)
    return stalledCursor;
  const holders = view.holdersOf(snapshot.map, id);
  const isAtHand = (shard: number): boolean => snapshot.states.get(shard)?.cursor !== undefined;
  if (holders.length > thresholds.mergedCursorsMax || !holders.every(isAtHand))
    return stalledCursor;
  const cursors = holders.map((shard) => {
    const range = { gte: onShard(gte, shard), lt: onShard(lt, shard) };
    return new VirtualKeyCursor(snapshot.at(shard).cursor!(range, reverse));
  });
  return new MergedCursor(cursors, reverse);
}

/** Gives the keys of a shard the prefix `virtualShard`. */
class VirtualKeyCursor implements KvCursor {
  key: Uint8Array = emptyBytes;
  value: Uint8Array | undefined = undefined;
  readonly #stored: KvCursor;

  constructor(stored: KvCursor) {
    this.#stored = stored;
  }

  get isStalled(): boolean {
    return this.#stored.isStalled;
  }

  advance(): boolean {
    if (!this.#stored.advance()) return false;
    this.key = onShard(this.#stored.key, virtualShard);
    this.value = this.#stored.value;
    return true;
  }
}

/** Yields the items unchanged. After an error, refreshes a stale catalog or shard map before rethrowing. */
export async function* recovering<Item>(
  view: DistributedView,
  items: AsyncIterable<Item>,
): AsyncGenerator<Item, void> {
  try {
    yield* items;
  } catch (error) {
    await view.recover(error);
    throw error;
  }
}

/** Returns the shard snapshots needed to read all entities of a collection that lie in `ringRanges`. */
export function coverCollection(
  view: DistributedView,
  id: number,
  ringRanges: readonly TokenRange[] = view.ringOf(id),
): Promise<ShardStates> {
  view.use(id);
  return view.cover(ringRanges, rangeOf(virtualKeys.owned(space.record, id)));
}

/** Scans a region of a collection in blocks, with one source for each shard. */
export async function scanRegion(
  view: DistributedView,
  id: number,
  region: Uint8Array,
  ringRanges?: readonly TokenRange[],
): Promise<readonly AsyncIterable<KvBlock | PackedRun>[]> {
  const states = await coverCollection(view, id);
  const wanted = ownersOf(states.map, ringRanges ?? view.ringOf(id));
  const shards = view.holdersOf(states.map, id).filter((shard) => wanted.includes(shard));
  const tokens = ringRanges && keyTokensIn(view.homeOf(id), ringRanges);
  return shards.map(async function* (shard) {
    const [state, range] = [states.at(shard), rangeOf(onShard(region, shard))];
    const isWhole = ringRanges === undefined || coversRanges(ringRanges, state.owned);
    if (isWhole && state.scanFiles !== undefined) return yield* state.scanFiles(range);
    for await (const batch of state.scan(range, {}))
      yield blockOf(
        isWhole ? batch : batch.filter(({ key }) => hasToken(tokens!, tokenOfKey(key)!)),
      );
  });
}

const virtualKeys = new KeySpace(virtualShard);

/** Reads one metadata key of a collection on every shard that can hold data of that collection. */
async function getEverywhere(
  view: DistributedView,
  key: Uint8Array,
): Promise<(readonly [shard: number, value: Uint8Array | undefined])[]> {
  const id = idAtEnd(key);
  const states = await coverCollection(view, id);
  const reads = view.holdersOf(states.map, id).map(async (shard) => {
    const [value] = await states.at(shard).get([onShard(key, shard)]);
    return [shard, value] as const;
  });
  return Promise.all(reads).catch(async (error: unknown) => {
    await view.recover(error);
    throw error;
  });
}

/** Returns the number of entities that a collection has on all shards together. */
export async function countEntities(view: DistributedView, collectionId: number): Promise<number> {
  const counts = await getEverywhere(view, virtualKeys.meta(metaName.count, collectionId));
  return counts.reduce((sum, [, value]) => sum + decodeCount(value), 0);
}

/** Returns the version of a collection, which combines its versions on all shards. */
export async function collectionVersion(
  view: DistributedView,
  collectionId: number,
): Promise<string | undefined> {
  const key = virtualKeys.meta(metaName.collectionVersion, collectionId);
  const versions = await getEverywhere(view, key);
  if (versions.some(([, value]) => value === undefined)) return undefined;
  return versions.map(([shard, value]) => `${shard}:${decodeCount(value)}`).join(' ');
}

/** Scans the segments of each shard in ring order, if all of them are on this node. */
export async function scanSegments(
  view: DistributedView,
  { gte, lt }: KeyRange,
  sources: readonly ColumnSource[],
): Promise<AsyncIterable<ColumnRows> | 'remote' | undefined> {
  const states = await coverCollection(view, ownerOf(gte));
  const owners = new Set(view.holdersOf(states.map, ownerOf(gte)));
  // When the other node stops, a scan of records continues at its key, whereas a fragment must start again.
  if ([...owners].some((shard) => states.at(shard).scanColumns === undefined))
    return view.isLongLived ? undefined : 'remote';
  const scans: AsyncIterable<ColumnRows>[] = [];
  try {
    for (const { shard, ...range } of partsOfRange(
      states.map,
      view.homeOf(ownerOf(gte)),
      gte,
      lt,
    )) {
      if (!owners.has(shard)) continue;
      const scan = await states.at(shard).scanColumns!(range, sources);
      if (scan === undefined) return undefined;
      scans.push(scan);
    }
  } catch (error) {
    await view.recover(error);
    throw error;
  }
  async function* inTurn(): AsyncIterable<ColumnRows> {
    for (const scan of scans) yield* scan;
  }
  return scans.length === 1 ? scans[0] : inTurn();
}

/**
 * Returns the shards that a merged scan must read. A scan of the change feed also includes shards that no
 * longer own any data, because they keep their earlier changes. The feed has checked that it needs no absent shard.
 */
function shardsToMerge(
  { states }: ShardStates,
  gte: Uint8Array,
  holders: readonly number[],
): readonly number[] {
  return spaceOf(gte) === space.change ? [...states.keys()] : holders;
}

/**
 * Merges the scans of several shards. This is needed for index entries, which each shard orders by
 * value, and for changes, which it orders by version.
 */
function merged(
  sources: readonly ReturnType<ReadShard>[],
  options: ShardScanOptions,
): AsyncIterable<KvEntry[]> {
  const sign = options.reverse === true ? -1 : 1;
  return sources.length === 1
    ? sources[0]!
    : mergeSorted(sources, (a, b) => sign * compareBytes(a.key, b.key));
}

/**
 * Scans the shards one after another. No merge is needed for records, history and points, because they
 * are ordered by ring token, like the shards themselves.
 */
async function* concatenated(
  all: readonly ShardRange[],
  holders: readonly number[],
  options: ShardScanOptions,
  read: ReadShard,
): AsyncGenerator<KvEntry[]> {
  const owners = new Set(holders);
  const parts = all.filter(({ shard }) => owners.has(shard));
  if (options.reverse === true) parts.reverse();
  const sources = parts.map(async function* ({ shard, ...range }) {
    yield* read(shard, range);
  });
  // A full scan starts on all shards at once, so that each node gets one RPC. A scan with a limit
  // starts them one by one, because it may need only a few.
  const started: Promise<IteratorResult<KvEntry[], void>>[] = [];
  try {
    for (const [n, source] of sources.entries()) {
      if (n === started.length) {
        const end = options.limit === undefined ? sources.length : 2 * n + 1;
        for (const next of sources.slice(n, end)) started.push(next.next());
        // Suppress unhandled rejections. A shard's error is thrown when the scan reaches that shard.
        for (const head of started.slice(n)) head.catch(() => undefined);
      }
      const head = await started[n]!;
      if (head.done === true) continue;
      yield head.value;
      yield* source;
    }
  } finally {
    await Promise.allSettled(sources.slice(0, started.length).map((source) => source.return()));
  }
}

/** Scans a range on one shard, and returns the keys with the prefix `virtualShard`. */
function scanShard(
  states: ShardStates,
  shard: number,
  { gte, lt }: KeyRange,
  options: ShardScanOptions,
  onRead?: ScanRequest['onReadAhead'],
): AsyncGenerator<KvEntry[], void> {
  const batches = states
    .at(shard)
    .scan({ gte: onShard(gte, shard), lt: onShard(lt, shard) }, options);
  return shard === virtualShard && onRead === undefined
    ? batches
    : withVirtualKeys(batches, shard, onRead);
}

async function* withVirtualKeys(
  batches: AsyncIterable<KvEntry[]>,
  shard: number,
  onRead: ScanRequest['onReadAhead'],
): AsyncGenerator<KvEntry[], void> {
  for await (const batch of batches) {
    onRead?.(batch.length);
    yield shard === virtualShard
      ? batch
      : batch.map(({ key, value }) => ({ key: onShard(key, virtualShard), value }));
  }
}
