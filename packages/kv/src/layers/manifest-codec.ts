import { ByteReader, ByteWriter, compareBytes, concatBytes, utf8Encode } from '@themisdb/base';
import type { KvEngine, KvEntry, KvOperation } from '../engine.ts';
import { readSummary, writeSummary } from '../runs/run-format.ts';
import { deltaSpan, extentsPrefix, regionsPrefix, spanOf, type Span } from './inner-keys.ts';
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

/** Reads the manifest, and registers its files. */
export async function readManifest(
  engine: KvEngine,
  files: RunFiles,
): Promise<{ manifest: Manifest; lastId: number }> {
  let lastId = 0;
  const byRun = new Map<number, Extent[]>();
  for await (const { value } of entriesOf(engine, extentsPrefix)) {
    const from = new ByteReader(value);
    const [id, runId, fileId, summary] = [
      from.varint(),
      from.varint(),
      from.varint(),
      readSummary(from),
    ];
    const file = files.all.get(fileId) ?? new RunFile(fileId, summary);
    files.all.set(fileId, file);
    file.extents++;
    file.addedIn = 0;
    const placed = { file, prefix: from.optional()!, header: from.optional(), blocks: new Map() };
    if (!byRun.has(runId)) byRun.set(runId, []);
    byRun
      .get(runId)!
      .push({ id, placed, gte: from.optional()!, lt: from.optional()!, share: from.f64() });
    lastId = Math.max(lastId, id);
  }
  const regions: Region[] = [];
  for await (const { key, value } of entriesOf(engine, regionsPrefix)) {
    const span = spanOf(key);
    const layers: Layer[] = [];
    for (const from = new ByteReader(value); !from.isAtEnd;) {
      const code = from.varint();
      const id = Math.floor(code / 2);
      lastId = Math.max(lastId, id);
      if (code % 2 === 0) layers.push(new Delta(id, await isEmpty(engine, deltaSpan(id, span))));
      else
        layers.push(
          new SortedRun(
            id,
            byRun.get(id)!.sort((a, b) => compareBytes(a.gte, b.gte)),
          ),
        );
    }
    regions.push({ ...span, layers: layers as [Delta, ...Layer[]] });
  }
  return { manifest: new Manifest(0, regions), lastId };
}
