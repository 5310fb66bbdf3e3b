import { compareBytes, emptyBytes, prefixEnd, hasCode } from '@themisdb/base';
import type {
  KvBlock,
  KvEngine,
  KvEntry,
  KvOperation,
  KvPiece,
  KvRange,
  PackedRun,
  ReadOptions,
} from '../engine.ts';
import { blockOf, isTombstone, keyAt, scanBlocks, seek } from './block.ts';
import { readRun, RunWriter } from './run-format.ts';

/** The division of keys into regions. */
export interface Regions {
  /** Returns the length of the prefix that a key shares with its region. It depends only on that prefix. */
  regionBytes(key: Uint8Array): number;
  /** Whether single keys of a region are looked up, so that its files need a Bloom filter. */
  hasFilter(region: Uint8Array): boolean;
}

/** Writes sorted blocks as run files of about `fileBytes`, for `ingest`. Files between them pass unchanged. */
export async function* packRuns(
  blocks: AsyncIterable<KvBlock | PackedRun> | Iterable<KvBlock>,
  regions: Regions,
  fileBytes: number,
): AsyncGenerator<PackedRun, void> {
  let region = emptyBytes;
  let regionEnd: Uint8Array | undefined = emptyBytes;
  let writer = new RunWriter(false);
  for await (const block of blocks) {
    if ('file' in block) {
      if (writer.bytes > 0) yield { region, file: writer.finish() };
      yield block;
      continue;
    }
    const { bytes, places } = block;
    for (let at = 0; at < places.length;) {
      const end = regionEnd === undefined ? places.length : seek(block, regionEnd, 0);
      for (; at < end && writer.bytes < fileBytes; at += 4)
        writer.add(
          bytes,
          places[at]! + region.length,
          places[at + 1]!,
          places[at + 2]!,
          places[at + 3]!,
        );
      if (at < places.length && writer.bytes > 0) yield { region, file: writer.finish() };
      if (at < end || at === places.length) continue;
      const key = keyAt(block, at);
      region = key.slice(0, regions.regionBytes(key));
      regionEnd = prefixEnd(region);
      writer = new RunWriter(regions.hasFilter(region));
    }
  }
  if (writer.bytes > 0) yield { region, file: writer.finish() };
}

/** Writes a few sorted entries, at least one, as the run file of a region. */
export function packEntries(
  entries: readonly KvEntry[],
  region: Uint8Array = emptyBytes,
): PackedRun {
  const writer = new RunWriter(false);
  writer.addBlock(blockOf(entries), region.length);
  return { region, file: writer.finish() };
}

/** Returns the puts and deletes that have the effect of ingesting a run. @throws DATA_CORRUPT */
export function unpackRun({ region, file, header }: PackedRun): KvOperation[] {
  const block = readRun(file, region, header);
  const { bytes, places } = block;
  const operations: KvOperation[] = [];
  for (let at = 0; at < places.length; at += 4)
    operations.push(
      isTombstone(places, at)
        ? { type: 'delete', key: keyAt(block, at) }
        : {
            type: 'put',
            key: keyAt(block, at),
            value: bytes.subarray(places[at + 2], places[at + 3]),
          },
    );
  return operations;
}

/**
 * Divides a range of a snapshot as it is stored, so that it can be copied without merging its layers. Writing the pieces in
 * order reproduces the range. The snapshot must stay open while they are used, and always has the same pieces.
 */
export function piecesOf(engine: KvEngine, range: KvRange, options: ReadOptions): KvPiece[] {
  return (
    engine.piecesOf?.(range, options) ?? [
      {
        blocks: (gte = range.gte) => scanBlocks(engine, { gte, lt: range.lt }, options),
        size: (lt = range.lt) => engine.approximateSize({ gte: range.gte, lt }),
      },
    ]
  );
}

/**
 * Like `scanBlocks` within one region of a snapshot, but yields a stored file in place of its blocks if no other layer overlaps it.
 * @param pause Awaited while a file is verified.
 */
export async function* scanFiles(
  engine: KvEngine,
  range: KvRange,
  options: ReadOptions,
  pause: () => Promise<void>,
): AsyncIterable<KvBlock | PackedRun> {
  const pieces = piecesOf(engine, range, options);
  const files = pieces.filter(
    ({ extent, readFile }) => readFile !== undefined && !extent!.hasRemovals,
  );
  let { gte } = range;
  for (const file of files.sort((a, b) => compareBytes(a.extent!.gte, b.extent!.gte))) {
    let stored: PackedRun;
    try {
      if (await isOverlapped(file, pieces)) continue;
      stored = await file.readFile!(pause);
    } catch (error) {
      // The scan of its blocks reports the damage, if it needs that part of the file.
      if (hasCode(error, 'DATA_CORRUPT')) continue;
      throw error;
    }
    yield* scanBlocks(engine, { gte, lt: file.extent!.gte }, options);
    yield stored;
    gte = file.extent!.lt;
  }
  yield* scanBlocks(engine, { gte, lt: range.lt }, options);
}

async function isOverlapped(file: KvPiece, pieces: readonly KvPiece[]): Promise<boolean> {
  const { gte, lt } = file.extent!;
  for (const other of pieces) {
    const { extent } = other;
    if (
      other === file ||
      (extent && (compareBytes(extent.lt, gte) <= 0 || compareBytes(lt, extent.gte) <= 0))
    )
      continue;
    for await (const block of other.blocks(gte)) {
      if (seek(block, lt, 0) > 0) return true;
      if (block.places.length > 0) break;
    }
  }
  return false;
}
