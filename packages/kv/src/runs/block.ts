// Within this package, a block can also hold tombstones. The value of a tombstone starts after its end.
import { emptyBytes, PartSize, pooledBytes } from '@themisdb/base';
import type { KvBlock, KvEngine, KvEntry, KvRange, ReadOptions } from '../engine.ts';

/** See `KvBulkWrite`. */
export const removalMarker: Uint8Array = Uint8Array.of(0xff);

export function isRemovalMarker(bytes: Uint8Array, start = 0, end: number = bytes.length): boolean {
  return end - start === 1 && bytes[start] === 0xff;
}

/** @param at The position of the entry in `places`, which is four times its number. */
export function isTombstone(places: Uint32Array, at: number): boolean {
  return places[at + 2]! > places[at + 3]!;
}

/** Copies `source[start, end)` to `to`, and returns the offset after it. */
export function copyBytes(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  to: number,
): number {
  if (end - start > 40) target.set(source.subarray(start, end), to);
  else for (let i = start, at = to; i < end; i++) target[at++] = source[i]!;
  return to + end - start;
}

/** Compares `a[aStart, aEnd)` with `b[bStart, bEnd)`. */
// oxlint-disable-next-line max-params -- Views would cost more than the comparison.
export function compareAt(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const length = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < length; i++) {
    const difference = a[aStart + i]! - b[bStart + i]!;
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

/** Returns the position in `places` of the first entry at or after `key`. All keys share `shared` bytes with it. */
export function seek({ bytes, places }: KvBlock, key: Uint8Array, shared: number): number {
  let low = 0;
  for (let high = places.length >> 2; low < high;) {
    const middle = (low + high) >>> 1;
    if (
      compareAt(
        bytes,
        places[4 * middle]! + shared,
        places[4 * middle + 1]!,
        key,
        shared,
        key.length,
      ) < 0
    )
      low = middle + 1;
    else high = middle;
  }
  return 4 * low;
}

export function keyAt({ bytes, places }: KvBlock, at: number): Uint8Array {
  return bytes.subarray(places[at], places[at + 1]);
}

/** Allocates the buffer and the offsets of a block together. */
export function emptyBlock(count: number, length: number): KvBlock {
  const { buffer, byteOffset } = pooledBytes(16 * count + length + 3);
  const start = (byteOffset + 3) & ~3;
  return {
    bytes: new Uint8Array(buffer, start + 16 * count, length),
    places: new Uint32Array(buffer, start, 4 * count),
  };
}

/** Copies entries into a block. One without a value becomes a tombstone. */
export function blockOf(
  entries: readonly { readonly key: Uint8Array; readonly value?: Uint8Array | undefined }[],
): KvBlock {
  let length = 0;
  for (const { key, value } of entries) length += key.length + (value?.length ?? 0);
  const block = emptyBlock(entries.length, length);
  const { bytes, places } = block;
  for (let i = 0, to = 0; i < entries.length; i++) {
    const { key, value } = entries[i]!;
    bytes.set(key, (places[4 * i] = to));
    places[4 * i + 1] = to += key.length;
    if (value !== undefined) bytes.set(value, to);
    places[4 * i + 2] = value === undefined ? to + 1 : to;
    places[4 * i + 3] = to += value?.length ?? 0;
  }
  return block;
}

/** Returns the entries of a block, as views into it. */
export function entriesOfBlock({ bytes, places }: KvBlock, into: KvEntry[] = []): KvEntry[] {
  const { buffer, byteOffset } = bytes;
  for (let at = 0; at < places.length; at += 4) {
    const valueBytes = places[at + 3]! - places[at + 2]!;
    into.push({
      key: new Uint8Array(buffer, byteOffset + places[at]!, places[at + 1]! - places[at]!),
      // Most index entries have no value.
      value:
        valueBytes === 0
          ? emptyBytes
          : new Uint8Array(buffer, byteOffset + places[at + 2]!, valueBytes),
    });
  }
  return into;
}

/** Returns the entries for whose position in `places` the test holds, which is called once for each. */
export function filterBlock(
  block: KvBlock,
  test: (places: Uint32Array, at: number) => boolean,
): KvBlock {
  const { bytes, places } = block;
  let to = 0;
  while (to < places.length && test(places, to)) to += 4;
  if (to === places.length) return block;
  const kept = places.slice();
  for (let at = to + 4; at < places.length; at += 4)
    if (test(places, at)) for (let i = 0; i < 4; i++) kept[to++] = places[at + i]!;
  return { bytes, places: kept.subarray(0, to) };
}

export function withoutTombstones(block: KvBlock): KvBlock {
  for (let at = 0; at < block.places.length; at += 4)
    if (isTombstone(block.places, at))
      return filterBlock(block, (places, each) => !isTombstone(places, each));
  return block;
}

export function reversed({ bytes, places }: KvBlock): KvBlock {
  const last = places.length - 4;
  return { bytes, places: places.map((_, i) => places[last - (i & ~3) + (i & 3)]!) };
}

const scannedBytes = 256 * 1024;

/** Scans an engine in batches whose length follows the size of the entries. The snapshot must stay open. */
export async function* boundedScan(
  engine: Pick<KvEngine, 'scan'>,
  { gte, lt }: KvRange,
  { snapshot }: ReadOptions,
): AsyncGenerator<KvEntry[], void> {
  const part = new PartSize(16, 512, scannedBytes);
  for (let from = gte, batchEntries = part.count, isResized = true; isResized;) {
    isResized = false;
    for await (const batch of engine.scan({ gte: from, lt }, { snapshot, batchEntries })) {
      yield batch;
      const bytes = batch.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
      part.note(batch.length, bytes);
      const fitting = part.count;
      isResized =
        batch.length === batchEntries && (fitting > 4 * batchEntries || 4 * fitting < batchEntries);
      if (!isResized) continue;
      [from, batchEntries] = [keyAfter(batch.at(-1)!.key), fitting];
      break;
    }
  }
}

/** The smallest key that is greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/**
 * Yields the entries of a range in key order, in non-empty blocks. Sorted runs need no object for each entry this way,
 * and bypass the cache. A given snapshot must stay open until the end.
 */
export async function* scanBlocks(
  engine: Pick<KvEngine, 'scan' | 'scanBlocks'>,
  range: KvRange,
  options: ReadOptions = {},
): AsyncGenerator<KvBlock, void> {
  if (engine.scanBlocks !== undefined) return yield* engine.scanBlocks(range, options);
  for await (const batch of options.snapshot
    ? boundedScan(engine, range, options)
    : engine.scan(range))
    yield blockOf(batch);
}
