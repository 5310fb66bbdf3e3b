import {
  andThen,
  compareBytes,
  emptyBytes,
  merge,
  rejecting,
  thresholds,
  type Awaitable,
  type Env,
  TimeSlice,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { stalledCursor } from '../cursors.ts';
import type {
  KvBatch,
  KvBlock,
  KvEngine,
  KvEntry,
  KvOperation,
  KvPiece,
  KvRange,
  KvSnapshot,
  KvStats,
  PackedRun,
  ReadOptions,
  ScanOptions,
  DamagedRange,
  KvDamage,
  CursorOptions,
  KvCursor,
  KvSpan,
  KvWrite,
} from '../engine.ts';
import { scanBatchBytes } from '../engine.ts';
import { compareAt, entriesOfBlock, scanBlocks, withoutTombstones } from '../runs/block.ts';
import { BlockMerge, liveBlocks } from '../runs/merge.ts';
import { piecesOf } from '../runs/pack.ts';
import { scanMap } from '../sorted-map.ts';
import { BlockCache } from './block-cache.ts';
import { DeadKeys, TrimmingCursor } from './dead-keys.ts';
import type { DeltaCacheOptions } from './delta-cache.ts';
import type { Edit } from './edit.ts';
import { deltaSpan, isReserved, type Span } from './inner-keys.ts';
import { LayerStore, type View } from './layer-store.ts';
import { Maintenance, type MaintenanceOptions } from './maintenance.ts';
import { readManifest } from './manifest-codec.ts';
import {
  clipped,
  Delta,
  overlapping,
  runsOf,
  shareOf,
  type Region,
  type Extent,
  type SortedRun,
} from './manifest.ts';
import { isFragmented, runsMax } from './merge-policy.ts';
import {
  Lookup,
  piecesOfLayer,
  sourcesOf,
  cursorsOf,
  innerCursor,
  type FilePiece,
} from './read.ts';
import { RunFiles, type RunFile } from './run-files.ts';
import { damagedSpansOf, isDamaged, replaceDamaged } from './damage.ts';
import { failedChecksum } from '../runs/run-format.ts';

const defaults = {
  fileBytes: 8 * 2 ** 20,
  blockBytes: 4096,
  openFilesMax: 1000,
  deltaCacheBytes: 16 * 2 ** 20,
};

export interface Settings extends MaintenanceOptions, DeltaCacheOptions {
  /** The folder of the run files, on `Env.disk`. */
  readonly folder: string;
  /**
   * Returns the paths of the log's copies of run files. A damaged file is mended from these. The log may need the
   * same help, so the files of the batches that a crash has lost stay until `KvDamage.removeLeftovers` is called.
   */
  readonly listCopies?: (() => Promise<string[]>) | undefined;
  /** The memory for blocks, block indexes and filters. */
  readonly cacheBytes: number;
  /** See `Thresholds.trimKeys`. */
  readonly trimKeys: number;
  /** Default 1000. */
  readonly openFilesMax: number;
  readonly owner: LayersOwner | undefined;
}

type Tunable =
  'foldKeys' | 'fileBytes' | 'blockBytes' | 'trimKeys' | 'openFilesMax' | 'deltaCacheBytes';
/** What the layers of a mirror report to the process that can change the files. */
export interface LayersOwner {
  /** Reports a span of a region in which a scan has found only tombstones. */
  trim(region: Uint8Array, gte: Uint8Array, lt: Uint8Array): void;
  /** Reports a run file that has failed a checksum, and resolves when the owner has tried to mend it. */
  inspect(file: number): Promise<void>;
}

export type LayersOptions = Omit<Settings, Tunable | 'owner'> & Partial<Pick<Settings, Tunable>>;

/**
 * Lays an engine over sorted runs in immutable files, so that bulk work handles blocks instead of keys. All reads and
 * writes must go through the returned engine, and no key may start with 0xff 0x4c.
 *
 * A region is stored plainly in the inner engine until it is large or receives a bulk write. From then on it has
 * layers, and the newest one that has a key wins. Writes go to the top layer, a delta in the inner engine. `Maintenance`
 * turns deltas into runs and merges them, and `LayerStore` has the rules that make this safe in a crash.
 *
 * A damaged or missing file affects only the reads of its keys; see `damage.ts`. The inner engine is closed after an error.
 */
export function withLayers(inner: KvEngine, env: Env, options: LayersOptions): Promise<KvEngine> {
  return openLayers(inner, env, options, undefined);
}

/** @param owner Given in a mirror, which changes no file and leaves all maintenance to its owner. */
export async function openLayers(
  inner: KvEngine,
  env: Env,
  options: LayersOptions,
  owner: Settings['owner'],
): Promise<LayeredEngine> {
  const { foldKeys, trimKeys } = thresholds;
  const settings = { ...defaults, foldKeys, trimKeys, ...options, owner };
  const files = new RunFiles(env, new BlockCache(settings.cacheBytes), settings);
  try {
    const stored = await readManifest(inner, files);
    if (owner === undefined) await files.recover();
    if (settings.listCopies === undefined) await files.removeLeftovers(() => inner.flush());
    return new LayeredEngine({ env, inner, files, ...stored }, settings);
  } catch (error) {
    await inner.close();
    throw error;
  }
}

class Snapshot implements KvSnapshot {
  readonly store: LayerStore;
  view: View | undefined;

  constructor(store: LayerStore) {
    this.store = store;
    this.view = store.hold();
  }

  release(): void {
    if (this.view !== undefined) this.store.release(this.view);
    this.view = undefined;
  }
}

type Values = (Uint8Array | undefined)[];
const pauseEntries = 4096;
const preparedMsMax = 60_000;

export class LayeredEngine implements KvEngine {
  readonly damage: KvDamage = {
    ranges: () => this.#damagedRanges(),
    lost: () => this.#damagedRanges().filter((range) => this.store.damageListener?.isLost(range)),
    listen: (listener) => void (this.store.damageListener = listener),
    findMissing: () => this.store.files.findMissing(),
    leftovers: () => this.store.files.leftovers,
    removeLeftovers: () => this.store.files.removeLeftovers(() => this.store.inner.flush()),
  };
  readonly store: LayerStore;
  readonly maintenance: Maintenance;
  readonly settings: Settings;
  /** The files of `prepareIngest`. Calling the function takes one over. */
  readonly #prepared = new Map<Uint8Array, () => RunFile>();
  #closing: Promise<void> | undefined;

  constructor(state: ConstructorParameters<typeof LayerStore>[0], settings: Settings) {
    this.settings = settings;
    this.store = new LayerStore(state, settings, (edit) => this.maintenance.noteEdit(edit));
    this.maintenance = new Maintenance(this.store, settings);
  }

  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined> {
    const view = this.#hold(options);
    try {
      const region = this.#regionOf(view, key);
      return region === undefined
        ? this.store.inner.get(key, view)
        : new Lookup(this.store, view, region, key, false).run();
    } finally {
      this.store.release(view);
    }
  }

  multiGet(keys: readonly Uint8Array[], options?: ReadOptions): Awaitable<Values> {
    const store = this.store;
    const view = this.#hold(options);
    try {
      let last: Region | undefined;
      const regions = keys.map((key) =>
        last !== undefined &&
        compareAt(key, 0, Math.min(key.length, last.gte.length), last.gte, 0, last.gte.length) === 0
          ? last
          : (last = this.#regionOf(view, key)),
      );
      const plain = keys.filter((_, i) => regions[i] === undefined);
      if (plain.length === keys.length) return store.inner.multiGet(keys, view);
      const stored = plain.length === 0 ? [] : store.inner.multiGet(plain, view);
      let next = 0;
      const values = regions.map((region, i) =>
        region === undefined
          ? andThen(stored, (all, at) => all[at], next++)
          : rejecting(() =>
              new Lookup(store, view, region, keys[i]!, keys.length >= thresholds.manyKeys).run(),
            ),
      );
      if (!values.some((value) => value instanceof Promise)) return values as Values;
      // oxlint-disable-next-line typescript/await-thenable -- Only some of the reads wait.
      return Promise.all(values);
    } finally {
      store.release(view);
    }
  }

  scan(range: KvRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry[]> {
    const view = this.#viewOf(options);
    const isPlain = view?.manifest.partsOf(range)[0]?.range === range;
    return isPlain ? this.#scanPlain(view, range, options) : this.#scanParts(range, options);
  }

  cursor(range: KvSpan, options: CursorOptions): KvCursor {
    const store = this.store;
    store.mustBeOpen();
    const view = this.#viewOf(options)!;
    const parts = view.manifest.partsOf(range);
    if (parts.length !== 1) return stalledCursor;
    const { region } = parts[0]!;
    const { reverse } = options;
    if (region === undefined) return innerCursor(store, view, range, reverse);
    return new TrimmingCursor(
      cursorsOf(store, view, region.layers, range, reverse),
      { span: range, reverse, countMin: this.settings.trimKeys },
      (dead) => this.maintenance.trim(region.gte, dead),
    );
  }

  async *scanBlocks(whole: KvRange, options?: ReadOptions): AsyncIterable<KvBlock> {
    const store = this.store;
    const view = this.#hold(options);
    try {
      for (const { range, region } of view.manifest.partsOf(whole))
        try {
          yield* region === undefined
            ? scanBlocks(store.inner, range, view)
            : liveBlocks(sourcesOf(store, view, region.layers, range), {
                shared: region.gte.length,
              });
        } catch (error) {
          throw region === undefined ? error : await store.readError(region, error);
        }
    } finally {
      store.release(view);
    }
  }

  piecesOf(whole: KvRange, options: ReadOptions): KvPiece[] {
    const view = this.#viewOf(options);
    assert(view !== undefined, 'pieces belong to a snapshot');
    return view.manifest
      .partsOf(whole)
      .flatMap(({ range, region }) =>
        region === undefined
          ? piecesOf(this.store.inner, range, view)
          : region.layers
              .toReversed()
              .flatMap((layer) => piecesOfLayer(this.store, view, layer, range)),
      );
  }

  async prepareIngest({ file: bytes, path }: PackedRun): Promise<void> {
    const store = this.store;
    store.mustBeOpen();
    const file = await store.files.create(bytes, path);
    if (store.isClosed || this.#prepared.has(bytes)) return await store.discard(file);
    const take = (): RunFile => {
      timer.cancel();
      this.#prepared.delete(bytes);
      return file;
    };
    const timer = store.env.timers.after(preparedMsMax, () => void store.discard(take()));
    this.#prepared.set(bytes, take);
  }

  async prune(prefix: Uint8Array, keep: (block: KvBlock) => KvBlock): Promise<void> {
    if (this.#regionOf(this.store, prefix) !== undefined)
      await this.maintenance.prune(prefix, keep);
  }

  async rewriteRuns(): Promise<void> {
    for (const { gte: prefix } of this.store.manifest.regions)
      if (this.#regionOf(this.store, prefix) !== undefined) await this.maintenance.prune(prefix);
    const [damaged] = this.#damagedRanges();
    if (damaged !== undefined) throw failedChecksum(damaged.path);
  }

  async scrub(pause: (bytes: number) => Promise<void>): Promise<void> {
    const { files, inner, env } = this.store;
    const slice = TimeSlice.background(env);
    for (const file of Array.from(files.all.values())) {
      if (file.extents === 0) continue;
      const view = this.#hold(undefined);
      await files.inspect(file, () => slice.pause()).finally(() => this.store.release(view));
      await pause(file.summary.summaryAt);
    }
    await inner.scrub?.(pause);
  }

  congestion(prefix: Uint8Array): number {
    const region = this.#regionOf(this.store, prefix);
    return region === undefined || this.maintenance.isStalled || region.layers.some(isDamaged)
      ? 0
      : runsOf(region).length / runsMax;
  }

  async write(batch: KvBatch): Promise<void> {
    const store = this.store;
    store.mustBeOpen();
    store.calls++;
    const created: RunFile[] = [];
    const damaged: RunFile[] = [];
    try {
      await store.edit(async (edit) => {
        for (let n = 0; n < batch.length; n++) {
          const write = batch[n]!;
          if (write.type === 'ingest') {
            created.push(
              this.#prepared.get(write.file)?.() ?? (await store.files.create(write.file)),
            );
            if (write.isDamaged === true) damaged.push(created.at(-1)!);
            const run = edit.runOf(write.region, created.at(-1)!, write.header);
            await this.#addRuns(edit, write.region, [run], batch[n - 1]);
          } else if (write.type === 'share') {
            const extent = await this.#reusable(write.piece as FilePiece, created);
            const placement = {
              prefix: Uint8Array.from(write.region),
              header: extent.placed.header,
            };
            await this.#addRuns(edit, write.region, [edit.placedAt(placement, [extent])]);
          } else if (write.type === 'link')
            await this.#addRuns(
              edit,
              write.region,
              edit.linked(write.from, write.region, write.header),
              batch[n - 1],
            );
          else this.#apply(edit, write);
        }
      });
      for (const file of damaged) await store.files.inspect(file);
    } finally {
      for (const file of created) await store.discard(file);
    }
  }

  snapshot(): KvSnapshot {
    this.store.mustBeOpen();
    return new Snapshot(this.store);
  }

  async flush(): Promise<void> {
    this.store.mustBeOpen();
    await this.store.flush();
  }

  async compact(range?: KvRange): Promise<void> {
    await this.maintenance.settle();
    await this.flush();
    await this.store.inner.compact(range);
  }

  async purge(signal: AbortSignal): Promise<void> {
    await this.maintenance.settle();
    await this.flush();
    await this.store.inner.purge?.(signal);
  }

  async approximateSize(whole: KvRange): Promise<number> {
    const { inner, manifest } = this.store;
    let bytes = 0;
    for (const { range, region } of manifest.partsOf(whole)) {
      if (region === undefined) bytes += await inner.approximateSize(range);
      else
        for (const layer of region.layers)
          if (layer instanceof Delta)
            bytes += layer.keys === 0 ? 0 : await inner.approximateSize(deltaSpan(layer.id, range));
          else
            for (const extent of overlapping(layer.extents, range))
              bytes +=
                extent.placed.file.summary.summaryAt * shareOf(extent, clipped(extent, range));
    }
    return Math.round(bytes);
  }

  async isCompactionPending(): Promise<boolean> {
    return (
      this.maintenance.isPending || ((await this.store.inner.isCompactionPending?.()) ?? false)
    );
  }

  stats(): KvStats {
    const { all, bytesWritten, cache } = this.store.files;
    let bytes = 0;
    for (const { summary } of all.values()) bytes += summary.summaryAt;
    return {
      ...this.store.inner.stats(),
      runs: {
        files: all.size,
        bytes,
        bytesWritten,
        cacheBytes: cache.bytes,
        deltaCacheBytes: this.store.deltas.bytes,
        ...this.maintenance.counts,
      },
    };
  }

  close(): Promise<void> {
    this.store.isClosed = true;
    return (this.#closing ??= this.maintenance.close().then(async () => {
      for (const take of this.#prepared.values()) await this.store.discard(take());
      await this.store.close();
    }));
  }

  #damagedRanges(): DamagedRange[] {
    const { files, manifest } = this.store;
    if (files.damaged.size === 0) return [];
    return manifest.regions
      .flatMap(runsOf)
      .flatMap(({ extents }) => extents)
      .flatMap((extent) =>
        damagedSpansOf(extent).map((span): DamagedRange => ({
          ...span,
          region: extent.placed.prefix,
          path: files.pathOf(extent.placed.file.id),
          replace: (lt, file) => this.#replace(extent, clipped(span, { lt }), file),
        })),
      );
  }

  /** Reads and writes wait for the work that pauses here. */
  readonly #pause = (): Promise<void> => TimeSlice.urgent(this.store.env).pause();

  async #replace(extent: Extent, span: Span, bytes: Uint8Array | undefined): Promise<void> {
    const store = this.store;
    store.mustBeOpen();
    const file = bytes && (await store.files.create(bytes));
    try {
      if (file !== undefined) await store.files.whole(file, this.#pause);
      await store.edit((edit) => {
        this.maintenance.abandonJobs(extent.placed.prefix);
        replaceDamaged(edit, extent, span, file);
      });
    } finally {
      if (file !== undefined) await store.discard(file);
    }
  }

  #regionOf({ manifest }: Pick<View, 'manifest'>, key: Uint8Array): Region | undefined {
    return manifest.regionOf(key, this.settings.regionBytes(key));
  }

  #viewOf(options: ReadOptions | undefined): View | undefined {
    const snapshot = options?.snapshot;
    this.store.calls++;
    if (snapshot === undefined) return undefined;
    assert(
      snapshot instanceof Snapshot && snapshot.store === this.store,
      'a foreign snapshot was read',
    );
    assert(snapshot.view !== undefined, 'a released snapshot was read');
    return snapshot.view;
  }

  #hold(options: ReadOptions | undefined): View {
    this.store.mustBeOpen();
    return this.store.hold(this.#viewOf(options));
  }

  #apply(edit: Edit, write: KvOperation): void {
    if (write.type === 'deleteRange') return edit.deleteRange(write);
    const region = this.#regionOf(edit, write.key);
    if (region !== undefined)
      return edit.write(region, write.key, write.type === 'put' ? write.value : undefined);
    assert(!isReserved(write.key), 'the key is reserved for the layers');
    if (write.type === 'put')
      this.maintenance.notePlainPut(write.key, this.settings.regionBytes(write.key));
    edit.writes.push(write);
  }

  /** Returns the extent of a piece. If a merge has dropped its file since, a new one is added to `created`. */
  async #reusable({ stored }: FilePiece, created: RunFile[]): Promise<Extent> {
    const { files } = this.store;
    const old = stored.placed.file;
    if (old.droppedIn === Infinity) return stored;
    const bytes = await files.whole(old, this.#pause);
    const file = await files.create(bytes, files.pathOf(old.id));
    created.push(file);
    return { ...stored, placed: { ...stored.placed, file } };
  }

  /** @param previous The write before this one in its batch. */
  async #addRuns(
    edit: Edit,
    prefix: Uint8Array,
    runs: readonly SortedRun[],
    previous?: KvWrite,
  ): Promise<void> {
    assert(prefix.length === this.settings.regionBytes(prefix), 'a bulk write names a region');
    if (runs.length === 0) return;
    const mayGrow = (run: SortedRun): boolean =>
      !this.maintenance.isTaken(run) && !isFragmented(run, this.settings.fileBytes);
    const region = this.#regionOf(edit, prefix);
    const { extents } = runs[0]!;
    const isInGap =
      runs.length === 1 &&
      previous?.type === 'deleteRange' &&
      compareBytes(previous.gte, extents[0]!.gte) <= 0 &&
      compareBytes(extents.at(-1)!.lt, previous.lt) <= 0;
    if (region !== undefined && isInGap) edit.fillGap(region, runs[0]!, mayGrow);
    else await edit.addRuns(prefix, runs, mayGrow);
  }

  #scanPlain(view: View, range: KvRange, options: ScanOptions): AsyncIterableIterator<KvEntry[]> {
    const { deltas, inner } = this.store;
    const cached = deltas.find(range, view);
    return cached === undefined
      ? inner.scan(range, merge(options, { snapshot: view.snapshot }))
      : this.#whileOpen(scanMap(cached, range, options));
  }

  async *#whileOpen(batches: Iterable<KvEntry[]>): AsyncIterableIterator<KvEntry[]> {
    this.store.mustBeOpen();
    for (const batch of batches) {
      yield batch;
      this.store.mustBeOpen();
    }
  }

  async *#scanParts(whole: KvRange, options: ScanOptions): AsyncIterableIterator<KvEntry[]> {
    const store = this.store;
    const view = this.#hold(options);
    const parts = view.manifest.partsOf(whole);
    let { limit = Infinity } = options;
    try {
      for (const { range, region } of options.reverse === true ? parts.reverse() : parts) {
        if (limit <= 0) return;
        const rest = merge(options, { limit });
        for await (const batch of region === undefined
          ? this.#scanPlain(view, range, rest)
          : this.#scanRegion(view, region, range, rest)) {
          limit -= batch.length;
          yield batch;
          store.mustBeOpen();
        }
      }
    } finally {
      store.release(view);
    }
  }

  async *#scanRegion(
    view: View,
    region: Region,
    span: Span,
    options: ScanOptions,
  ): AsyncGenerator<KvEntry[], void> {
    const { reverse = false, keysOnly = false, batchEntries = 256 } = options;
    const blocks = new BlockMerge(sourcesOf(this.store, view, region.layers, span, options), {
      reverse,
      shared: region.gte.length,
    });
    const dead = new DeadKeys({ span, reverse, countMin: this.settings.trimKeys });
    const ready: KvEntry[] = [];
    try {
      for (let left = options.limit!, isEnd = false, passed = 0; left > 0;) {
        const wanted = Math.min(left, batchEntries);
        for (let bytes = 0; ready.length < wanted && bytes < scanBatchBytes && !isEnd;) {
          const block = await blocks.next(
            Math.min(pauseEntries, wanted - ready.length + dead.count),
          );
          const trimmed = dead.note(block);
          if (trimmed !== undefined) this.maintenance.trim(region.gte, trimmed);
          const before = ready.length;
          if (block === undefined) isEnd = true;
          else entriesOfBlock(withoutTombstones(block), ready);
          for (let i = before; i < ready.length; i++) bytes += ready[i]!.value.length;
          if ((passed += block?.places.length ?? 0) < 4 * pauseEntries) continue;
          passed = 0;
          await this.#pause();
        }
        if (ready.length === 0) return;
        const batch = ready.splice(0, wanted);
        left -= batch.length;
        yield keysOnly ? batch.map(({ key }) => ({ key, value: emptyBytes })) : batch;
      }
    } catch (error) {
      throw await this.store.readError(region, error);
    } finally {
      await blocks.close();
    }
  }
}
