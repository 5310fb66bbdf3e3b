import { equalBytes } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import { uuidFromBytes } from '@themisdb/protocol';
import type { BlockCipher } from '../contract/cipher.ts';
import type { Points } from '../contract/series.ts';
import { ownerOf, rangeOf, uuidOffsetInRecordKey } from '../format/keys.ts';
import type { ReadView } from '../mvcc/read-views.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import { decodeBlock, encodeChunk, pointsIn, seriesCipher } from './block.ts';
import {
  chunkKey,
  chunksEnd,
  dayOf,
  endOfDay,
  freshKey,
  lastTimeOf,
  seriesPrefix,
} from './keys.ts';
import { merge, mergeAll, noPoints, positionAfter, positionOf, present, slice } from './points.ts';

const pointsPerChunk = 1024;
/** The maximum number of points that one command compacts into chunks. */
const pointsAtOnce = 100_000;

export interface Sealed {
  readonly operations: readonly KvOperation[];
  readonly bytes: number;
  /** Whether uncompacted points remain, because they did not all fit into this command. */
  readonly isUnfinished: boolean;
}

/**
 * Computes the operations that compact a series' fresh points into chunks. Each chunk covers the time
 * from the end of its predecessor to its own end. The last chunk also takes later points until it is
 * full.
 * @throws ENCRYPTION_KEY_MISSING, ENCRYPTION_KEY_DESTROYED
 */
export async function sealSeries(
  context: ShardState,
  view: ReadView,
  recordKey: Uint8Array,
): Promise<Sealed> {
  const { engine } = context;
  const snapshot = view.snapshot();
  const collection = view.catalog.byId(ownerOf(recordKey));
  const uuid = uuidFromBytes(recordKey, uuidOffsetInRecordKey());
  const cipher = collection && seriesCipher(context.cipher, collection, uuid);
  const { points, taken, isUnfinished } = await readFresh(context, view, recordKey, cipher);
  const operations = taken.map((key): KvOperation => ({ type: 'delete', key }));
  if (points.times.length === 0) return { operations, bytes: 64 * taken.length, isUnfinished };
  const keys = await chunksFrom(context, view, recordKey, points.times[0]!);
  const last = keys.at(-1);
  const parts = partsOf(points, keys);
  const touched = keys.filter((key, i) => parts[i]!.times.length > 0 || key === last);
  const blocks = await engine.multiGet(touched, { snapshot });
  let bytes = 64 * taken.length;
  let tail = parts[keys.length]!;
  touched.forEach((key, i) => {
    const block = blocks[i]!;
    const part = parts[keys.indexOf(key)]!;
    const isLast = key === last;
    const takesTail = isLast && tail.times.length > 0 && pointsIn(block) < pointsPerChunk;
    if (part.times.length === 0 && !takesTail) return;
    const merged = merge(decodeBlock(block, cipher), part);
    const whole = takesTail ? merge(merged, tail) : merged;
    if (takesTail) tail = noPoints;
    put(present(whole), isLast, key);
  });
  put(present(tail), true);
  return { operations, bytes, isUnfinished };

  function put(whole: Points, isTail: boolean, replaced?: Uint8Array): void {
    let isReplaced = replaced === undefined;
    // A copy without the key writes each encrypted chunk as a fresh block, and so it must lie within one day.
    const spans = cipher === undefined ? [whole] : byDay(whole);
    for (const chunk of spans.flatMap((span) => cut(span, isTail))) {
      const key = chunkKey(recordKey, chunk.times[chunk.times.length - 1]!);
      const value = encodeChunk(chunk, cipher);
      bytes += key.length + value.length + 16;
      operations.push({ type: 'put', key, value });
      isReplaced ||= equalBytes(key, replaced!);
    }
    if (!isReplaced) operations.push({ type: 'delete', key: replaced! });
  }
}

async function readFresh(
  { engine }: ShardState,
  view: ReadView,
  recordKey: Uint8Array,
  cipher: BlockCipher | undefined,
): Promise<{
  readonly points: Points;
  readonly taken: Uint8Array[];
  readonly isUnfinished: boolean;
}> {
  const range = { gte: freshKey(recordKey, 0), lt: rangeOf(seriesPrefix(recordKey)).lt };
  const taken: Uint8Array[] = [];
  const found: Points[] = [];
  let count = 0;
  for await (const batch of engine.scan(range, { snapshot: view.snapshot() })) {
    for (const { key, value } of batch) {
      if (count >= pointsAtOnce) return { points: mergeAll(found), taken, isUnfinished: true };
      taken.push(key);
      found.push(decodeBlock(value, cipher));
      count += pointsIn(value);
    }
  }
  return { points: mergeAll(found), taken, isUnfinished: false };
}

/** Returns the keys of the chunks that end at or after `first`, or else the key of the last chunk. */
async function chunksFrom(
  { engine }: ShardState,
  view: ReadView,
  recordKey: Uint8Array,
  first: number,
): Promise<Uint8Array[]> {
  const options = { snapshot: view.snapshot(), keysOnly: true };
  const lt = chunksEnd(recordKey);
  const keys: Uint8Array[] = [];
  for await (const batch of engine.scan({ gte: chunkKey(recordKey, first), lt }, options))
    for (const { key } of batch) keys.push(key);
  if (keys.length > 0) return keys;
  const gte = chunkKey(recordKey, -Infinity);
  for await (const [entry] of engine.scan({ gte, lt }, { ...options, reverse: true, limit: 1 }))
    keys.push(entry!.key);
  return keys;
}

/** Partitions the points by target chunk. The last part holds the points after all chunks. */
function partsOf(points: Points, keys: readonly Uint8Array[]): Points[] {
  const parts: Points[] = [];
  let from = 0;
  for (const key of keys) {
    const to = positionAfter(points, lastTimeOf(key));
    parts.push(slice(points, from, to));
    from = to;
  }
  parts.push(slice(points, from, points.times.length));
  return parts;
}

function byDay(points: Points): Points[] {
  const days: Points[] = [];
  for (let from = 0, to; from < points.times.length; from = to) {
    to = positionOf(points, endOfDay(dayOf(points.times[from]!)));
    days.push(slice(points, from, to));
  }
  return days;
}

/**
 * Splits points into chunks. At the end of a series, all chunks except the last are filled completely.
 * Elsewhere, the chunks get equal sizes.
 */
function cut(points: Points, isTail: boolean): Points[] {
  const { length } = points.times;
  const count = Math.max(1, Math.round(length / pointsPerChunk));
  const size = isTail ? pointsPerChunk : Math.ceil(length / count);
  const chunks: Points[] = [];
  for (let from = 0; from < length; from += size)
    chunks.push(slice(points, from, Math.min(length, from + size)));
  return chunks;
}
