import { compareBytes, concatBytes, emptyBytes, equalBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { KvEngine, KvOperation } from '../engine.ts';
import { filterHash, filterMayHave } from '../key-filter.ts';
import { keyAfter, removalMarker } from '../runs/block.ts';
import type { Placement } from '../runs/run-format.ts';
import {
  deltaKey,
  deltaSpan,
  deltaValue,
  generationOf,
  isManifestKey,
  isReserved,
  keyOfInner,
  spanOf,
  type Span,
} from './inner-keys.ts';
import {
  changedLayers,
  extentWrite,
  isEmpty,
  manifestChangesIn,
  regionWrite,
} from './manifest-codec.ts';
import {
  Delta,
  Manifest,
  overlapping,
  SortedRun,
  runsOf,
  shareOf,
  type Extent,
  type Layer,
  type Region,
} from './manifest.ts';
import type { RunFile, RunFiles } from './run-files.ts';

/** Collects one batch for the inner engine, and the manifest that holds once it is written. */
export class Edit {
  manifest: Manifest;
  readonly writes: KvOperation[] = [];
  /** The ranges that were deleted from regions with layers. */
  readonly deleted: Span[] = [];
  /** The change in the number of extents, for each file that has had one added or removed. */
  readonly references: Map<RunFile, number> = new Map();
  readonly #inner: KvEngine;
  readonly #nextId: () => number;

  constructor(inner: KvEngine, manifest: Manifest, nextId: () => number) {
    this.#inner = inner;
    this.manifest = manifest;
    this.#nextId = nextId;
  }

  /** Puts a key into a region, or deletes it. */
  write({ gte: prefix, layers }: Region, key: Uint8Array, value: Uint8Array | undefined): void {
    const top = layers[0];
    const hash = filterHash(key, prefix.length, key.length);
    if (value === undefined && !layers.some((layer) => layer !== top && mayHold(layer, key, hash)))
      return void this.writes.push({ type: 'delete', key: deltaKey(top.id, key) });
    top.note(hash);
    this.writes.push({
      type: 'put',
      key: deltaKey(top.id, key),
      value: value === undefined ? removalMarker : deltaValue(value),
    });
  }

  /** Makes this edit equal to one that another process has written, given the batch of that one. */
  follow(writes: readonly KvOperation[], files: RunFiles): void {
    for (const { prefix, layers } of changedLayers(this.manifest, manifestChangesIn(writes), files))
      this.setLayers(prefix, layers);
    this.writes.length = 0;
    let region: Region | undefined;
    for (const write of writes) {
      this.writes.push(write);
      if (write.type !== 'put' || !isReserved(write.key) || isManifestKey(write.key)) continue;
      const key = keyOfInner(write.key);
      const generation = generationOf(write.key);
      const isTarget = ({ id }: Layer): boolean => id === generation;
      if (region?.layers.some(isTarget) !== true) region = this.manifest.regionAt(key);
      // The same batch may have dropped the delta again.
      const delta = region?.layers.find(isTarget) as Delta | undefined;
      delta?.note(filterHash(key, region!.gte.length, key.length));
    }
  }

  deleteRange(span: Span): void {
    for (const { range, region } of this.manifest.partsOf(span)) {
      if (region === undefined) {
        this.writes.push({ type: 'deleteRange', ...(range as Span) });
        continue;
      }
      for (const layer of region.layers) if (layer instanceof Delta) this.clearDelta(layer, range);
      this.deleteFromRuns(region, range);
      if (equalBytes(range.gte, region.gte) && equalBytes(range.lt, region.lt))
        this.setLayers(region.gte, undefined);
    }
  }

  clearDelta({ id, keys }: Delta, span: Span): void {
    if (keys > 0) this.writes.push({ type: 'deleteRange', ...deltaSpan(id, span) });
  }

  deleteFromRuns({ gte: prefix, layers }: Region, span: Span): void {
    this.deleted.push(span);
    this.setLayers(
      prefix,
      layers.map((layer) => (layer instanceof SortedRun ? this.without(layer, span) : layer)),
    );
  }

  /** Narrows the extents of a run. */
  without(run: SortedRun, span: Span): SortedRun {
    const touched = new Set(overlapping(run.extents, span));
    const restOf = (extent: Extent): Extent[] =>
      [
        { gte: extent.gte, lt: Uint8Array.from(span.gte) },
        { gte: Uint8Array.from(span.lt), lt: extent.lt },
      ]
        .filter(({ gte, lt }) => compareBytes(gte, lt) < 0)
        .map((part) => ({ ...extent, ...part, id: this.#nextId(), share: shareOf(extent, part) }));
    return touched.size === 0
      ? run
      : new SortedRun(
          run.id,
          run.extents.flatMap((extent) => (touched.has(extent) ? restOf(extent) : extent)),
        );
  }

  /** Returns a run that consists of one file. */
  runOf(prefix: Uint8Array, file: RunFile, header?: Uint8Array): SortedRun {
    const { first, last } = file.summary;
    const placed = {
      file,
      prefix: Uint8Array.from(prefix),
      header: header && Uint8Array.from(header),
      blocks: new Map(),
    };
    const extent = {
      id: this.#nextId(),
      placed,
      gte: concatBytes(prefix, first),
      lt: keyAfter(concatBytes(prefix, last)),
      share: 1,
    };
    return new SortedRun(this.#nextId(), [extent]);
  }

  /** Returns the runs of the region `from` as they appear in another. See `KvBulkWrite`. */
  linked(from: Uint8Array, to: Uint8Array, header: Uint8Array = emptyBytes): SortedRun[] {
    const source = this.manifest.regionOf(from, from.length);
    if (source === undefined) return [];
    assert(
      source.layers.every((layer) => layer instanceof SortedRun || layer.keys === 0),
      'only ingested entries are linked',
    );
    const placement = { prefix: Uint8Array.from(to), header: Uint8Array.from(header) };
    return runsOf(source).map(({ extents }) => this.placedAt(placement, extents));
  }

  /** Returns a run that shows the extents of one region in another. */
  placedAt(placement: Placement, extents: readonly Extent[]): SortedRun {
    const { prefix } = placement;
    const moved = ({ placed, gte, lt, share }: Extent): Extent => ({
      id: this.#nextId(),
      placed: { file: placed.file, ...placement, blocks: new Map() },
      gte: concatBytes(prefix, gte.subarray(placed.prefix.length)),
      lt: concatBytes(prefix, lt.subarray(placed.prefix.length)),
      share,
    });
    return new SortedRun(this.#nextId(), extents.map(moved));
  }

  /** Adds a run in whose span no layer has an entry. It may lie at any depth, so the delta stays open. */
  fillGap(
    { gte: prefix, layers }: Region,
    run: SortedRun,
    mayGrow: (run: SortedRun) => boolean,
  ): void {
    const depth = layers.findLastIndex((layer) => layer instanceof SortedRun && mayGrow(layer));
    if (depth < 0) return this.setLayers(prefix, layers.toSpliced(1, 0, run));
    const { id, extents } = layers[depth] as SortedRun;
    const sorted = [...extents, ...run.extents].sort((a, b) => compareBytes(a.gte, b.gte));
    this.setLayers(prefix, layers.with(depth, new SortedRun(id, sorted)));
  }

  /**
   * Lays runs over all entries of a region, and seals its delta unless that is empty.
   * @param mayGrow Whether the top run may be extended by one whose keys all follow its own.
   */
  async addRuns(
    prefix: Uint8Array,
    runs: readonly SortedRun[],
    mayGrow?: (run: SortedRun) => boolean,
  ): Promise<void> {
    const layers = [
      ...(this.manifest.regionOf(prefix, prefix.length)?.layers ??
        (await this.#plainLayers(prefix))),
    ];
    const top =
      layers[0] instanceof Delta && layers[0].keys === 0
        ? layers.shift()!
        : new Delta(this.#nextId(), true);
    for (const run of runs.toReversed()) {
      const [next] = layers;
      if (
        next instanceof SortedRun &&
        mayGrow?.(next) === true &&
        compareBytes(next.extents.at(-1)!.lt, run.extents[0]!.gte) <= 0
      )
        layers[0] = new SortedRun(next.id, [...next.extents, ...run.extents]);
      else layers.unshift(run);
    }
    this.setLayers(prefix, [top, ...layers]);
  }

  /** Replaces the layers of a region, leaving out empty runs. Without layers, it is stored plainly again. */
  setLayers(prefix: Uint8Array, given: readonly Layer[] | undefined): void {
    const old = this.manifest.regionOf(prefix, prefix.length);
    const layers = given?.filter((layer) => layer instanceof Delta || layer.extents.length > 0);
    const regions = this.manifest.regions.filter((region) => region !== old);
    if (layers !== undefined) {
      assert(layers[0] instanceof Delta && layers[0].id !== 0, 'the top layer can hold tombstones');
      regions.push({ ...spanOf(Uint8Array.from(prefix)), layers: layers as [Delta, ...Layer[]] });
    }
    this.manifest = new Manifest(this.manifest.number + 1, regions);
    this.writes.push(regionWrite(prefix, layers));
    const gone = new Set(runsOnlyIn(old?.layers, layers).flatMap(({ extents }) => extents));
    for (const run of runsOnlyIn(layers, old?.layers))
      for (const extent of run.extents) if (!gone.delete(extent)) this.#store(extent, run);
    for (const extent of gone) this.#store(extent, undefined);
  }

  #store(extent: Extent, run: SortedRun | undefined): void {
    const { file } = extent.placed;
    this.references.set(file, (this.references.get(file) ?? 0) + (run === undefined ? -1 : 1));
    this.writes.push(extentWrite(extent, run));
  }

  /** The keys that a region had before its first layer are its delta of generation 0. */
  async #plainLayers(prefix: Uint8Array): Promise<Layer[]> {
    const isWritten = this.writes.some(
      (write) => write.type === 'put' && prefix.every((byte, i) => write.key[i] === byte),
    );
    return isWritten || !(await isEmpty(this.#inner, spanOf(prefix))) ? [new Delta(0, false)] : [];
  }
}

function runsOnlyIn(layers: readonly Layer[] = [], others: readonly Layer[] = []): SortedRun[] {
  const kept = new Set(others);
  return layers.filter((layer) => layer instanceof SortedRun).filter((run) => !kept.has(run));
}

/** Decides without reading from disk. */
function mayHold(layer: Layer, key: Uint8Array, hash: number): boolean {
  if (layer instanceof Delta) return layer.mayHave(hash);
  const file = layer.extentAt(key)?.placed.file;
  if (file === undefined) return false;
  // The replacement of a damaged part may have keys that the file lacks.
  return (
    file.damage !== undefined ||
    file.filter.item === undefined ||
    filterMayHave(file.filter.item, hash)
  );
}
