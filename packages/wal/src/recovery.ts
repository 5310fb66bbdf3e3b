import { equalBytes, hasCode, joinPath, parentPath, type Disk, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  formatVersion,
  frameType,
  headerBlockBytes,
  segmentName,
  tryDecodeSegmentHeader,
  trySegmentNumber,
  type FrameHeader,
} from './format.ts';
import { LogIndex } from './log-index.ts';
import { inspectRemainder, isZeroFrom, scanFrames } from './scan.ts';
import { logCorrupt, Segment } from './segment.ts';

const rewriteBytes: number = 1024 * 1024;

export interface Recovered {
  readonly segments: readonly Segment[];
  readonly index: LogIndex;
  readonly tornBytes: number;
  /** Whether the log ends with the marker of a clean shutdown. */
  readonly isMarked: boolean;
}

export interface LogLocation {
  readonly folder: string;
  /** The expected store id; undefined accepts any. */
  readonly storeId: Uint8Array | undefined;
}

/**
 * Crash recovery: verifies every frame of every segment, rebuilds the index, and truncates a torn tail.
 *
 * A batch is written only after the previous one is durable, so a crash can damage only the last batch.
 * Invalid data is therefore treated as a torn write, unless something proves that it had been synced: an
 * intact frame of a later batch, or the start of a later segment. In that case the log is corrupt. The first
 * frame of each segment records where the previous segment ended, so a segment that has lost its end is
 * detected as corrupt too.
 */
export async function recover(env: Env, place: LogLocation): Promise<Recovered> {
  await makeFolder(env.disk, place.folder);
  const segments: Segment[] = [];
  try {
    await openSegments(env.disk, place, segments);
    await dropUnused(env.disk, place.folder, segments);
    return await readIn(env, segments);
  } catch (error) {
    for (const segment of segments) await segment.file.close();
    throw error;
  }
}

/** Creates the folder, and syncs it and its parents. */
async function makeFolder(disk: Disk, folder: string): Promise<void> {
  await disk.makeDirectory(folder);
  for (let at = folder; at !== ''; at = parentPath(at)) await disk.syncDirectory(parentPath(at));
}

/** Opens the existing segments into `segments`, and removes a last file that was never finished. */
async function openSegments(disk: Disk, place: LogLocation, segments: Segment[]): Promise<void> {
  const names = await disk.list(place.folder);
  const numbers = names.map(trySegmentNumber).filter((number) => number !== undefined);
  for (const [i, number] of numbers.entries()) {
    const path = joinPath(place.folder, segmentName(number));
    const expected = numbers[0]! + i;
    if (number !== expected) {
      const missing = joinPath(place.folder, segmentName(expected));
      throw logCorrupt(missing, 0, 'the file is missing');
    }
    const segment = await openSegment(disk, path, number, place);
    if (segment !== undefined) segments.push(segment);
    else if (number === numbers.at(-1)) await removeFile(disk, place.folder, path);
    else throw logCorrupt(path, 0, 'damaged segment header');
  }
}

/** Opens a segment file. Returns undefined if the file has neither a header nor frames. */
async function openSegment(
  disk: Disk,
  path: string,
  number: number,
  place: LogLocation,
): Promise<Segment | undefined> {
  const file = await disk.open(path, {});
  try {
    const allocated = await file.size();
    const header = tryDecodeSegmentHeader(await file.read(0, headerBlockBytes));
    if (header !== undefined) {
      checkVersion(path, header.version);
      checkStore(path, header.storeId, place.storeId);
      if (header.number !== number) {
        throw logCorrupt(path, 0, `the segment is number ${header.number}`);
      }
      return new Segment(number, header.salt, file, allocated);
    }
    // The header is durable before the first frame is written, so frames without a header indicate
    // corruption.
    if (!(await isZeroFrom(new Segment(number, 0, file, allocated), headerBlockBytes)))
      throw logCorrupt(path, 0, 'damaged segment header');
  } catch (error) {
    await file.close();
    throw error;
  }
  await file.close();
  return undefined;
}

function checkVersion(file: string, version: number): void {
  if (version <= formatVersion) return;
  throw themisError('FORMAT_UNKNOWN', {
    message: `${file} has log format ${version}; this version reads up to ${formatVersion}`,
    details: { file, version, supported: formatVersion },
  });
}

function checkStore(file: string, found: Uint8Array, wanted: Uint8Array | undefined): void {
  if (wanted === undefined || equalBytes(found, wanted)) return;
  throw themisError('CONFIG_INVALID', {
    message: `${file} belongs to another store than the one that opens it`,
    details: { file },
  });
}

/** Removes segments at the end in which nothing was ever written. */
async function dropUnused(disk: Disk, folder: string, segments: Segment[]): Promise<void> {
  for (let last = segments.at(-1); last !== undefined; last = segments.at(-1)) {
    if (!(await isZeroFrom(last, headerBlockBytes))) return;
    segments.pop();
    await last.file.close();
    await removeFile(disk, folder, last.file.path);
  }
}

async function removeFile(disk: Disk, folder: string, path: string): Promise<void> {
  await disk.remove(path);
  await disk.syncDirectory(folder);
}

async function readIn(env: Env, segments: readonly Segment[]): Promise<Recovered> {
  const index = new LogIndex();
  let isMarked = segments.length === 0;
  let lastBatch = headerBlockBytes;
  for (const segment of segments) {
    segment.end = await scanFrames(segment, ({ header, offset, bytes }) => {
      lastBatch = header.batchStart;
      isMarked = header.type === frameType.closed;
      if (header.type === frameType.rolled) checkEnds(header, segment, segments);
      index.apply(header, { segment: segment.number, offset, bytes });
    });
  }
  const tornBytes = await cutTail(env, segments);
  const broken = index.brokenGroup();
  if (broken !== undefined) {
    throw logCorrupt(segments[0]!.file.path, 0, `records of group ${broken} are missing`);
  }
  await makeDurable(
    segments.findLast((segment) => !segment.isEmpty),
    lastBatch,
  );
  return { segments, index, tornBytes, isMarked };
}

/**
 * Makes the last batch durable. From now on the batch counts as acknowledged, but the previous process may
 * have died before syncing it, or the sync may have failed. After a failed sync, the kernel considers the
 * pages clean and a later sync would skip them, so they are rewritten first. Earlier batches need no such
 * treatment, because they were synced before this one began.
 */
async function makeDurable(last: Segment | undefined, batchStart: number): Promise<void> {
  if (last === undefined) return;
  for (let at = batchStart; at < last.end; at += rewriteBytes) {
    const bytes = await last.file.read(at, Math.min(rewriteBytes, last.end - at));
    await last.file.write(at, bytes);
  }
  await last.file.datasync();
}

/** Checks that the previous non-empty segment ends where the `rolled` frame says it does. */
function checkEnds(rolled: FrameHeader, segment: Segment, segments: readonly Segment[]): void {
  for (const before of segments) {
    if (before === segment) return;
    const end = before.number === rolled.group ? rolled.index : headerBlockBytes;
    if (before.number >= rolled.group && before.end !== end) {
      throw before.corrupt(before.end, 'damaged or missing records');
    }
  }
}

/** Cuts off a torn tail, and returns the number of bytes removed. */
async function cutTail(env: Env, segments: readonly Segment[]): Promise<number> {
  const last = segments.at(-1);
  if (last === undefined) return 0;
  // If the last segment has no intact frame, nothing confirms that the previous segment is complete.
  const before = last.isEmpty ? segments.findLast((s) => s !== last && !s.isEmpty) : undefined;
  if (before !== undefined && !(await isZeroFrom(before, before.end))) {
    throw before.corrupt(before.end, 'damaged record');
  }
  const rest = await inspectRemainder(last, last.end);
  if (rest.hasLaterBatch) throw last.corrupt(last.end, 'damaged record');
  const tornBytes = rest.end - last.end;
  if (tornBytes === 0) return 0;
  const fields = { file: last.file.path, offset: last.end, tornBytes };
  env.log.write('warn', 'cut an incomplete batch off the end of the log', fields);
  // Remove the torn batch completely: its remains must not follow frames that are written later.
  await last.file.truncate(last.end);
  await last.file.datasync();
  await reallocate(last);
  return tornBytes;
}

/**
 * Preallocates the truncated space again. Otherwise the segment would count as full and a new one would
 * be needed.
 */
async function reallocate(segment: Segment): Promise<void> {
  const wanted = segment.allocated;
  segment.allocated = segment.end;
  try {
    await segment.file.allocate(wanted);
  } catch (error) {
    if (!hasCode(error, 'DISK_FULL')) throw error;
  }
  segment.allocated = await segment.file.size();
}
