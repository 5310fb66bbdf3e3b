import {
  ByteReader,
  ByteWriter,
  compareBytes,
  concatBytes,
  equalBytes,
  toHex,
  utf8Decode,
  utf8Encode,
} from '@themisdb/base';
import type { KvEngine, KvEntry, KvOperation } from '../engine.ts';
import { readSummary, writeSummary } from '../runs/run-format.ts';
import {
  deltaSpan,
  extentsPrefix,
  isManifestKey,
  regionsPrefix,
  spanOf,
  type Span,
} from './inner-keys.ts';
import { Delta, Manifest, SortedRun, type Extent, type Layer, type Region } from './manifest.ts';
import { RunFile, type RunFiles } from './run-files.ts';

/** Stores the layers of a region, or removes them. */
export function regionWrite(prefix: Uint8Array, layers: readonly Layer[] | undefined): KvOperation {
  const key = concatBytes(regionsPrefix, prefix);
  if (layers === undefined) return { type: 'delete', key };
  const out = new ByteWriter(64);
  for (const layer of layers) out.varint(2 * layer.id + (layer instanceof SortedRun ? 1 : 0));
  return { type: 'put', key, value: out.subarray() };
}

/** Stores an extent of a run, or removes it. */
export function extentWrite(
  { id, gte, lt, share, placed }: Extent,
  run: SortedRun | undefined,
): KvOperation {
  const key = concatBytes(extentsPrefix, utf8Encode(String(id)));
  if (run === undefined) return { type: 'delete', key };
  const out = new ByteWriter();
  for (const number of [id, run.id, placed.file.id]) out.varint(number);
  writeSummary(out, placed.file.summary);
  for (const bytes of [placed.prefix, placed.header, gte, lt]) out.optional(bytes);
  out.f64(share);
  return { type: 'put', key, value: out.subarray() };
}

export async function isEmpty(engine: KvEngine, span: Span): Promise<boolean> {
  for await (const _ of engine.scan(span, { limit: 1, keysOnly: true })) return false;
  return true;
}

async function* entriesOf(engine: KvEngine, prefix: Uint8Array): AsyncGenerator<KvEntry, void> {
  for await (const batch of engine.scan(spanOf(prefix)))
    for (const { key, value } of batch)
      yield { key: Uint8Array.from(key.subarray(prefix.length)), value: Uint8Array.from(value) };
}

/** An extent, and the id of its run. */
interface StoredExtent {
  readonly run: number;
  readonly extent: Extent;
}

/** Decodes the value of `extentWrite`, and registers its file. */
function readExtent(value: Uint8Array, files: RunFiles): StoredExtent {
  const from = new ByteReader(value);
  const [id, run, fileId, summary] = [
    from.varint(),
    from.varint(),
    from.varint(),
    readSummary(from),
  ];
  const file = files.all.get(fileId) ?? new RunFile(fileId, summary);
  files.all.set(fileId, file);
  const placed = { file, prefix: from.optional()!, header: from.optional(), blocks: new Map() };
  const extent = { id, placed, gte: from.optional()!, lt: from.optional()!, share: from.f64() };
  return { run, extent };
}

/** Decodes the value of `regionWrite`. */
function readLayerIds(value: Uint8Array): { readonly id: number; readonly isRun: boolean }[] {
  const layers = [];
  for (const from = new ByteReader(value); !from.isAtEnd;) {
    const code = from.varint();
    layers.push({ id: Math.floor(code / 2), isRun: code % 2 === 1 });
  }
  return layers;
}

/** Groups extents into runs, by their ids. */
function runsFrom(stored: Iterable<StoredExtent>): Map<number, SortedRun> {
  const byRun = new Map<number, Extent[]>();
  for (const { run, extent } of stored) {
    if (!byRun.has(run)) byRun.set(run, []);
    byRun.get(run)!.push(extent);
  }
  const runs = new Map<number, SortedRun>();
  for (const [id, extents] of byRun) {
    extents.sort((a, b) => compareBytes(a.gte, b.gte));
    runs.set(id, new SortedRun(id, extents));
  }
  return runs;
}

/** Reads the manifest, and registers its files. */
export async function readManifest(
  engine: KvEngine,
  files: RunFiles,
): Promise<{ manifest: Manifest; lastId: number }> {
  let lastId = 0;
  const extents: StoredExtent[] = [];
  for await (const { value } of entriesOf(engine, extentsPrefix)) {
    const stored = readExtent(value, files);
    const { id, placed } = stored.extent;
    placed.file.extents++;
    placed.file.addedIn = 0;
    extents.push(stored);
    lastId = Math.max(lastId, id);
  }
  const runs = runsFrom(extents);
  const regions: Region[] = [];
  for await (const { key, value } of entriesOf(engine, regionsPrefix)) {
    const span = spanOf(key);
    const layers: Layer[] = [];
    for (const { id, isRun } of readLayerIds(value)) {
      lastId = Math.max(lastId, id);
      layers.push(
        isRun ? runs.get(id)! : new Delta(id, await isEmpty(engine, deltaSpan(id, span))),
      );
    }
    regions.push({ ...span, layers: layers as [Delta, ...Layer[]] });
  }
  return { manifest: new Manifest(0, regions), lastId };
}

/** The last value that a batch gives to each key of the manifest, or undefined if it deletes the key. */
export interface ManifestChanges {
  readonly regions: Iterable<{ prefix: Uint8Array; value: Uint8Array | undefined }>;
  readonly extents: ReadonlyMap<number, Uint8Array | undefined>;
}

/** Copies what it returns, because the manifest outlives the buffer of the batch. */
export function manifestChangesIn(writes: readonly KvOperation[]): ManifestChanges {
  const regions = new Map<string, { prefix: Uint8Array; value: Uint8Array | undefined }>();
  const extents = new Map<number, Uint8Array | undefined>();
  for (const write of writes) {
    if (write.type === 'deleteRange' || !isManifestKey(write.key)) continue;
    const name = write.key.slice(regionsPrefix.length);
    const value = write.type === 'put' ? write.value.slice() : undefined;
    if (equalBytes(write.key.subarray(0, regionsPrefix.length), regionsPrefix))
      regions.set(toHex(name), { prefix: name, value });
    else extents.set(Number(utf8Decode(name)), value);
  }
  return { regions: regions.values(), extents };
}

/**
 * Returns the layers of each region that a batch changes, or undefined if it has none left. The deltas and extents that
 * remain keep their objects, which hold filters and cached blocks.
 */
export function changedLayers(
  manifest: Manifest,
  changes: ManifestChanges,
  files: RunFiles,
): { readonly prefix: Uint8Array; readonly layers: Layer[] | undefined }[] {
  const regions = [...changes.regions].map(({ prefix, value }) => {
    const old: readonly Layer[] = manifest.regionOf(prefix, prefix.length)?.layers ?? [];
    return { prefix, value, old };
  });
  const kept = regions
    .flatMap(({ old }) => old)
    .filter((layer) => layer instanceof SortedRun)
    .flatMap(({ id: run, extents }) => extents.map((extent) => ({ run, extent })))
    .filter(({ extent }) => !changes.extents.has(extent.id));
  const added = [...changes.extents.values()].flatMap((value) =>
    value === undefined ? [] : readExtent(value, files),
  );
  const runs = runsFrom([...kept, ...added]);
  return regions.map(({ prefix, value, old }) => {
    // Only the delta of generation 0 has keys from the start.
    const deltaOf = (id: number): Layer =>
      old.find((layer) => layer.id === id) ?? new Delta(id, id !== 0);
    const ids = value && readLayerIds(value);
    return { prefix, layers: ids?.map(({ id, isRun }) => (isRun ? runs.get(id)! : deltaOf(id))) };
  });
}
