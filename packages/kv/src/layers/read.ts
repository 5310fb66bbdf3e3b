import {
  andThen,
  type Awaitable,
  compareBytes,
  concatBytes,
  emptyBytes,
  rejecting,
} from '@themisdb/base';
import { MapCursor, stalledCursor } from '../cursors.ts';
import type { KvBlock, KvEntry, KvPiece, ScanOptions, KvCursor } from '../engine.ts';
import { filterHash, filterMayHave } from '../key-filter.ts';
import {
  blockOf,
  boundedScan,
  compareAt,
  isTombstone,
  keyAfter,
  reversed,
  seek,
  keyAt,
} from '../runs/block.ts';
import type { BlockSource } from '../runs/merge.ts';
import { findInStored, type BlockIndex } from '../runs/run-format.ts';
import { scanMap } from '../sorted-map.ts';
import { deltaKey, deltaSpan, keyOfInner, valueInDelta, type Span } from './inner-keys.ts';
import type { LayerStore, View } from './layer-store.ts';
import {
  clipped,
  Delta,
  type Extent,
  type Layer,
  overlapping,
  type Region,
  shareOf,
} from './manifest.ts';
import type { PlacedFile, RunFiles } from './run-files.ts';

/** A value, undefined for a tombstone, or `notHere` if a lower layer decides. */
type Found = Uint8Array | undefined | typeof notHere;
const notHere = Symbol('not here');

/** Finds a key in the layers of its region. It returns a promise only if it has to wait. */
export class Lookup {
  readonly #store: LayerStore;
  readonly #view: View;
  readonly #region: Region;
  readonly #layers: readonly Layer[];
  readonly #key: Uint8Array;
  readonly #hash: number;
  readonly #isAmongMany: boolean;
  #next = 0;

  constructor(
    store: LayerStore,
    view: View,
    region: Region,
    key: Uint8Array,
    isAmongMany: boolean,
  ) {
    this.#store = store;
    this.#view = view;
    this.#region = region;
    this.#layers = region.layers;
    this.#key = key;
    this.#hash = filterHash(key, region.gte.length, key.length);
    this.#isAmongMany = isAmongMany;
  }

  run(): Awaitable<Uint8Array | undefined> {
    let found: Awaitable<Found> = notHere;
    while (found === notHere && this.#next < this.#layers.length)
      found = this.#in(this.#layers[this.#next++]!);
    return found instanceof Promise ? this.#resume(found) : found === notHere ? undefined : found;
  }

  async #resume(reading: Promise<Found>): Promise<Uint8Array | undefined> {
    // The caller may release its snapshot during the read.
    this.#store.hold(this.#view);
    try {
      const found = await reading;
      return found === notHere ? await this.run() : found;
    } catch (error) {
      throw await this.#store.readError(this.#region, error);
    } finally {
      this.#store.release(this.#view);
    }
  }

  #in(layer: Layer): Awaitable<Found> {
    const { inner, files } = this.#store;
    if (layer instanceof Delta)
      return layer.mayHave(this.#hash)
        ? andThen(inner.get(deltaKey(layer.id, this.#key), this.#view), inDelta, layer.id)
        : notHere;
    const placed = layer.extentAt(this.#key)?.placed;
    if (placed === undefined) return notHere;
    // Most lookups that reach the lowest layer succeed, so its filters are not worth a large part of the cache.
    const isWorthIt =
      this.#isAmongMany ||
      this.#next < this.#layers.length ||
      8 * layer.entries < files.cache.bytesMax;
    return andThen<Uint8Array | undefined, Found, [Lookup, PlacedFile]>(
      placed.file.hasFilter && isWorthIt ? files.filterOf(placed.file) : undefined,
      Lookup.#withFilter,
      this,
      placed,
    );
  }

  static #withFilter(
    this: void,
    filter: Uint8Array | undefined,
    lookup: Lookup,
    placed: PlacedFile,
  ): Awaitable<Found> {
    if (filter !== undefined && !filterMayHave(filter, lookup.#hash)) return notHere;
    const { files } = lookup.#store;
    return andThen(
      files.indexOf(placed.file),
      lookup.#isAmongMany ? onceInFile : inFile,
      files,
      placed,
      lookup.#key,
    );
  }
}

function inDelta(stored: Uint8Array | undefined, generation: number): Found {
  return stored === undefined ? notHere : valueInDelta(generation, stored);
}

function inFile(
  index: BlockIndex,
  files: RunFiles,
  placed: PlacedFile,
  key: Uint8Array,
): Awaitable<Found> {
  const shared = placed.prefix.length;
  return andThen(files.block(placed, index, index.find(key, shared)), inBlock, key, shared);
}

/** Scattered lookups seldom need a block again, and decoding and caching it costs more than reading it. */
function onceInFile(
  index: BlockIndex,
  files: RunFiles,
  placed: PlacedFile,
  key: Uint8Array,
): Awaitable<Found> {
  const shared = placed.prefix.length;
  const number = index.find(key, shared);
  const stored = files.tryReadOnce(placed, index, number);
  if (stored === undefined)
    return andThen(files.block(placed, index, number), inBlock, key, shared);
  const found = findInStored(stored, key, placed);
  return found === undefined ? notHere : found.value;
}

function inBlock(block: KvBlock, key: Uint8Array, shared: number): Found {
  const { bytes, places } = block;
  const at = seek(block, key, shared);
  if (
    at === places.length ||
    compareAt(bytes, places[at]! + shared, places[at + 1]!, key, shared, key.length) !== 0
  )
    return notHere;
  return isTombstone(places, at) ? undefined : bytes.subarray(places[at + 2], places[at + 3]);
}

/** Returns a source for each layer that may have entries in a span. Without `options`, they serve a long scan. */
export function sourcesOf(
  store: LayerStore,
  view: View,
  layers: readonly Layer[],
  span: Span,
  options?: ScanOptions,
): BlockSource[] {
  const sources: BlockSource[] = [];
  for (const layer of layers) {
    if (layer instanceof Delta) {
      if (layer.keys > 0) sources.push(deltaSource(store, view, layer.id, span, options));
      continue;
    }
    const extents = overlapping(layer.extents, span);
    if (extents.length > 0) sources.push(new RunSource(store.files, extents, span, options));
  }
  return sources;
}

/** Returns a cursor for each layer that may have entries in a span. */
export function cursorsOf(
  store: LayerStore,
  view: View,
  layers: readonly Layer[],
  span: Span,
  reverse: boolean,
): KvCursor[] {
  const cursors: KvCursor[] = [];
  for (const layer of layers) {
    if (layer instanceof Delta) {
      if (layer.keys > 0)
        cursors.push(
          new DeltaCursor(innerCursor(store, view, deltaSpan(layer.id, span), reverse), layer.id),
        );
      continue;
    }
    const extents = overlapping(layer.extents, span);
    if (extents.length > 0)
      cursors.push(
        new RunCursor(store, view, new RunSource(store.files, extents, span, { reverse })),
      );
  }
  return cursors;
}

/** Reads a range of the inner engine from the cache of deltas, or else from that engine's own. */
export function innerCursor(
  { deltas, inner }: LayerStore,
  view: View,
  range: Span,
  reverse: boolean,
): KvCursor {
  const cached = deltas.find(range, view);
  if (cached !== undefined) return MapCursor.of(cached, range, reverse);
  return inner.cursor?.(range, { snapshot: view.snapshot, reverse }) ?? stalledCursor;
}

class DeltaCursor implements KvCursor {
  key: Uint8Array = emptyBytes;
  value: Uint8Array | undefined = undefined;
  readonly #stored: KvCursor;
  readonly #generation: number;

  constructor(stored: KvCursor, generation: number) {
    this.#stored = stored;
    this.#generation = generation;
  }

  get isStalled(): boolean {
    return this.#stored.isStalled;
  }

  advance(): boolean {
    if (!this.#stored.advance()) return false;
    this.key = keyOfInner(this.#stored.key);
    this.value = valueInDelta(this.#generation, this.#stored.value!);
    return true;
  }
}

/** Stalls at a block that is not at hand. */
class RunCursor implements KvCursor {
  key: Uint8Array = emptyBytes;
  value: Uint8Array | undefined = undefined;
  isStalled = false;
  readonly #store: LayerStore;
  readonly #view: View;
  readonly #source: RunSource;
  #block: KvBlock | undefined;
  #at = 0;

  constructor(store: LayerStore, view: View, source: RunSource) {
    this.#store = store;
    this.#view = view;
    this.#source = source;
  }

  advance(): boolean {
    while (this.#at >= (this.#block?.places.length ?? 0)) if (!this.#tryNextBlock()) return false;
    const block = this.#block!;
    const { bytes, places } = block;
    const at = this.#at;
    this.#at += 4;
    this.key = keyAt(block, at);
    if (isTombstone(places, at)) this.value = undefined;
    else
      this.value =
        places[at + 2] === places[at + 3]
          ? emptyBytes
          : bytes.subarray(places[at + 2], places[at + 3]);
    return true;
  }

  #tryNextBlock(): boolean {
    const step = rejecting(() => this.#source.next());
    if (step instanceof Promise) {
      this.isStalled = true;
      // The files must outlast the read. The scan that follows reports its error.
      const view = this.#store.hold(this.#view);
      const release = (): void => this.#store.release(view);
      step.then(release, release);
      return false;
    }
    this.#block = step.value;
    this.#at = 0;
    return step.done !== true;
  }
}

/** Returns the pieces of a layer within a span. */
export function piecesOfLayer(store: LayerStore, view: View, layer: Layer, span: Span): KvPiece[] {
  if (!(layer instanceof Delta))
    return overlapping(layer.extents, span).map((extent) =>
      pieceOfExtent(store.files, extent, clipped(extent, span)),
    );
  return [
    {
      blocks: (gte) => deltaBlocks(store, view, layer.id, clipped(span, { gte }), undefined),
      size: (lt) => store.inner.approximateSize(deltaSpan(layer.id, clipped(span, { lt }))),
    },
  ];
}

export interface FilePiece extends KvPiece {
  readonly stored: Extent;
}

function pieceOfExtent(files: RunFiles, extent: Extent, span: Span): FilePiece {
  const { file, prefix, header } = extent.placed;
  const { first, last, summaryAt, tombstones, markers } = file.summary;
  const isWhole =
    compareBytes(span.gte, concatBytes(prefix, first)) <= 0 &&
    compareBytes(concatBytes(prefix, last), span.lt) < 0;
  return {
    stored: { ...extent, gte: span.gte, lt: span.lt, share: shareOf(extent, span) },
    extent: { gte: span.gte, lt: span.lt, hasRemovals: tombstones + markers > 0 },
    async *blocks(gte) {
      const rest = clipped(span, { gte });
      const source = new RunSource(files, overlapping([extent], rest), rest, undefined);
      for (let step; (step = await source.next()).done !== true;) yield step.value;
    },
    size: (lt) => summaryAt * shareOf(extent, clipped(span, { lt })),
    readFile: isWhole
      ? async (pause) => ({ region: prefix, header, file: await files.whole(file, pause) })
      : undefined,
  };
}

function deltaSource(
  store: LayerStore,
  view: View,
  generation: number,
  span: Span,
  options: ScanOptions | undefined,
): BlockSource {
  const range = deltaSpan(generation, span);
  const cached = options && store.deltas.find(range, view);
  if (options === undefined || cached === undefined)
    return deltaBlocks(store, view, generation, span, options);
  const batches = scanMap(cached, range, {
    reverse: options.reverse,
    batchEntries: cachedBatchEntries,
  });
  return {
    next() {
      const step = batches.next();
      return step.done === true ? step : { value: decode(generation, step.value) };
    },
  };
}

/** A further batch of a cached delta costs only a search in memory. */
const cachedBatchEntries = 32;

function decode(generation: number, batch: readonly KvEntry[]): KvBlock {
  return blockOf(
    batch.map(({ key, value }) => ({
      key: keyOfInner(key),
      value: valueInDelta(generation, value),
    })),
  );
}

async function* deltaBlocks(
  { inner }: LayerStore,
  view: View,
  generation: number,
  span: Span,
  options: ScanOptions | undefined,
): AsyncGenerator<KvBlock, void> {
  let { gte, lt } = deltaSpan(generation, span);
  if (options === undefined) {
    for await (const batch of boundedScan(inner, { gte, lt }, view))
      yield decode(generation, batch);
    return;
  }
  const { reverse } = options;
  let { limit = Infinity, batchEntries } = options;
  // Tombstones count towards the limit of the inner engine, so more entries may be needed.
  for (let left = 0; left === 0; limit = 4 * limit + 64, batchEntries = undefined) {
    left = limit;
    for await (const batch of inner.scan(
      { gte, lt },
      { snapshot: view.snapshot, reverse, limit, batchEntries },
    )) {
      yield decode(generation, batch);
      left -= batch.length;
      if (reverse === true) lt = batch.at(-1)!.key;
      else gte = keyAfter(batch.at(-1)!.key);
    }
  }
}

/** A scan reads this many blocks through the cache, and the rest past it, in larger pieces. */
const cachedBlocksMax = 32;
const readAheadBytes = 256 * 1024;

class RunSource implements BlockSource {
  readonly #files: RunFiles;
  /** The next one is last. */
  readonly #extents: Extent[];
  readonly #span: Span;
  readonly #reverse: boolean;
  #cachedLeft: number;
  /** The blocks [first, end) of the current extent are unread. */
  #current:
    | {
        readonly placed: PlacedFile;
        readonly index: BlockIndex;
        readonly span: Span;
        first: number;
        end: number;
      }
    | undefined;

  constructor(files: RunFiles, extents: Extent[], span: Span, options: ScanOptions | undefined) {
    this.#files = files;
    this.#reverse = options?.reverse === true;
    this.#extents = this.#reverse ? extents : extents.reverse();
    this.#span = span;
    this.#cachedLeft = options === undefined ? 0 : cachedBlocksMax;
  }

  next(): Awaitable<IteratorResult<KvBlock, undefined>> {
    const current = this.#current;
    if (current === undefined || current.first === current.end) return this.#nextExtent();
    const { placed, index, span } = current;
    const isCached = this.#cachedLeft-- > 0;
    let first = this.#reverse ? current.end : current.first;
    let end = first;
    do
      if (this.#reverse) first = --current.end;
      else end = ++current.first;
    while (
      !isCached &&
      current.first < current.end &&
      index.startOf(end) - index.startOf(first) < readAheadBytes
    );
    return andThen(
      isCached
        ? this.#files.block(placed, index, first)
        : this.#files.blocks(placed, index, first, end),
      (block) => {
        const shared = placed.prefix.length;
        const part = {
          bytes: block.bytes,
          places: block.places.subarray(
            seek(block, span.gte, shared),
            seek(block, span.lt, shared),
          ),
        };
        return { value: this.#reverse ? reversed(part) : part };
      },
    );
  }

  #nextExtent(): Awaitable<IteratorResult<KvBlock, undefined>> {
    const extent = this.#extents.pop();
    if (extent === undefined) return { done: true, value: undefined };
    const { placed } = extent;
    const span = clipped(extent, this.#span);
    return andThen(this.#files.indexOf(placed.file), (index) => {
      const shared = placed.prefix.length;
      this.#current = {
        placed,
        index,
        span,
        first: index.find(span.gte, shared),
        end: index.find(span.lt, shared, true) + 1,
      };
      return this.next();
    });
  }
}
