import { compareBytes, concatBytes, copyWords, viewOf } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { Encoded, type Vector } from '@themisdb/columnar';
import { scanBlocks, type KvBlock, type KvSnapshot } from '@themisdb/kv';
import { envelopeBytes } from '../format/envelope.ts';
import {
  keyBytes,
  keyText,
  ownedPrefixBytes,
  ownerBytes,
  ownerOf,
  type KeyText,
} from '../format/keys.ts';
import type { CachedColumn, Segment } from './columns/column-cache.ts';
import { clipped, spliced, type ChangedRow, type ColumnRows } from './columns/column-rows.ts';
import { type ColumnSource, decodeColumns, valueCodec } from './columns/decode-columns.ts';
import type { ShardState } from './shard-state.ts';

type Range = Pick<ColumnRows, 'gte' | 'lt'>;

interface View {
  readonly index: number;
  snapshot(): KvSnapshot;
}

/** A segment ends when its records have this size. */
const segmentBytes = 2 * 2 ** 20;
const fetchedTogether = 32;

/**
 * Yields the columns of a range of records in a snapshot, in adjacent parts that cover it.
 *
 * - A cached segment differs from the snapshot only in its stale keys and, if it is newer, in the keys that were written
 *   since the snapshot. The reader takes these keys and the vectors at one moment, fetches the rows, and splices them in.
 * - Other ranges and missing columns are decoded from the records.
 * - The result is stored as a segment of the snapshot's index, with the keys that were written since as stale.
 *
 * The cache therefore never changes a result, or its order.
 */
export async function* scanSegments(
  shard: ShardState,
  view: View,
  { gte, lt }: Range,
  sources: readonly ColumnSource[],
): AsyncIterable<ColumnRows> {
  const scan = new SegmentScan(shard, view, ownerOf(gte), sources);
  for (let at = gte; compareBytes(at, lt) < 0;) {
    const segment = shard.columns.seek(ownerOf(gte), at);
    const isInside = segment !== undefined && compareBytes(segment.gte, at) <= 0;
    const next = (isInside ? segment.lt : segment?.gte) ?? lt;
    const end = compareBytes(next, lt) < 0 ? next : lt;
    const rows = isInside ? await scan.tryRead(segment) : undefined;
    if (rows === undefined) yield* scan.readGap({ gte: at, lt: end });
    else yield clipped(rows, at, end);
    at = end;
  }
}

class SegmentScan {
  readonly #shard: ShardState;
  readonly #view: View;
  readonly #id: number;
  readonly #sources: readonly ColumnSource[];
  readonly #number: number;

  constructor(shard: ShardState, view: View, id: number, sources: readonly ColumnSource[]) {
    this.#shard = shard;
    this.#view = view;
    this.#id = id;
    this.#sources = sources;
    this.#number = shard.columns.beginScan(id, sources);
  }

  /** Returns undefined if the segment is of no use for this snapshot, or has outgrown its size. */
  async tryRead(segment: Segment): Promise<ColumnRows | undefined> {
    const { gte, lt, columns, rows: count } = segment;
    const isNewer = segment.index > this.#view.index;
    const stale = isNewer
      ? this.#writtenSince(segment)
      : segment.index === this.#view.index
        ? []
        : [...segment.stale].sort();
    if (
      stale === undefined ||
      stale.length > 1 + count / 4 ||
      count > 2 * this.#shard.columns.segmentRows
    )
      return undefined;
    const isCached = ({ name }: ColumnSource): boolean =>
      columns.get(name)?.vector !== undefined || columns.get(name)?.extent?.file.isClosed === false;
    const missing = this.#sources.filter((source) => !isCached(source));
    const needed = new Set(['', ...this.#sources.filter(isCached).map(({ name }) => name)]);
    const isUnchanged = stale.length === 0;
    // Storing has to splice all columns, which pays off once many rows are stale or the writes have paused.
    const isStored =
      !isNewer &&
      (missing.length > 0 ||
        stale.length > (segment.isSettled ? 0 : count / 128) ||
        (isUnchanged && [...needed].some((name) => columns.get(name)!.vector === undefined)));
    const taken = [...columns].flatMap(([name, column]) =>
      needed.has(name) || (isStored && column.vector !== undefined) ? { ...column } : [],
    );
    segment.isSettled = true;
    for (const column of taken)
      if ((column.vector ??= await column.extent?.file.tryRead(column.extent)) === undefined)
        return undefined;
    const owners = (taken.shift()!.vector as Encoded).data;
    const sources = [...taken.map(({ source }) => source!), ...missing];
    const changes: ChangedRow[] = [];
    let { recordBytes } = segment;
    while (stale.length > 0) {
      const keys = stale.splice(0, fetchedTogether).map(keyBytes);
      for (const [i, bytes] of (
        await this.#shard.engine.multiGet(keys, { snapshot: this.#view.snapshot() })
      ).entries()) {
        changes.push({ key: keys[i]!, body: bytes && { bytes, bodyStart: envelopeBytes } });
        if ((recordBytes += bytes?.length ?? 0) > 2 * segmentBytes) return undefined;
      }
    }
    let rows = spliced(
      { gte, lt, owners, vectors: taken.map(({ vector }) => vector!) },
      sources,
      changes,
    );
    if (missing.length > 0) {
      const blocks: KvBlock[] = [];
      for await (const block of this.#blocks(segment)) blocks.push(block);
      rows = { ...rows, vectors: [...rows.vectors, ...vectorsOf(blocks, rows.owners, missing)] };
    }
    if (isStored) await this.#store(rows, sources, recordBytes, isUnchanged ? segment : undefined);
    return {
      ...rows,
      vectors: this.#sources.map(
        ({ name }) => rows.vectors[sources.findIndex((each) => each.name === name)]!,
      ),
    };
  }

  async *readGap(gap: Range): AsyncIterable<ColumnRows> {
    const { segmentRows } = this.#shard.columns;
    const blocks: KvBlock[] = [];
    const size = { rows: 0, bytes: 0 };
    let { gte } = gap;
    const finish = async (lt: Uint8Array): Promise<ColumnRows> => {
      const owners = ownersOf(blocks, size.rows);
      const rows = { gte, lt, owners, vectors: vectorsOf(blocks.splice(0), owners, this.#sources) };
      await this.#store(rows, this.#sources, size.bytes);
      [gte, size.rows, size.bytes] = [lt, 0, 0];
      return rows;
    };
    for await (const { bytes, places } of this.#blocks(gap))
      for (let start = 0, end; start < places.length; start = end) {
        end = fill(size, places, start, segmentRows);
        blocks.push({ bytes, places: places.subarray(start, end) });
        if (end < places.length)
          yield finish(concatBytes(bytes.subarray(places[end], places[end + 1])));
      }
    yield finish(gap.lt);
  }

  #blocks({ gte, lt }: Range): AsyncIterable<KvBlock> {
    return scanBlocks(this.#shard.engine, { gte, lt }, { snapshot: this.#view.snapshot() });
  }

  #writtenSince({ gte, lt }: Range): KeyText[] | undefined {
    return this.#shard.recent.keysSince({ gte: keyText(gte), lt: keyText(lt) }, this.#view.index);
  }

  /** @param same A segment with the same rows, whose vectors on disk remain valid. */
  async #store(
    { gte, lt, owners, vectors }: ColumnRows,
    sources: readonly ColumnSource[],
    recordBytes: number,
    same?: Segment,
  ): Promise<void> {
    const stale = this.#writtenSince({ gte, lt });
    if (stale === undefined) return;
    const columns = new Map<string, CachedColumn>();
    const put = (
      source: ColumnSource | undefined,
      vector: Vector | undefined,
      name = source?.name ?? '',
    ): unknown => columns.set(name, { source, vector, extent: same?.columns.get(name)?.extent });
    // The keys come first, as a single value.
    put(undefined, new Encoded(owners, Int32Array.of(0, owners.length), valueCodec));
    for (const { source, extent } of same?.columns.values() ?? [])
      if (source && extent?.file.isClosed === false) put(source, undefined);
    sources.forEach((source, i) => put(source, vectors[i]));
    const segment = {
      gte,
      lt,
      rows: owners.length / ownerBytes,
      index: this.#view.index,
      recordBytes,
      columns,
      stale: new Set(stale),
      isSettled: false,
    };
    await this.#shard.columns.store(this.#id, segment, this.#number);
  }
}

/** Counts entries until a segment is full, and returns the place of the first that remains. */
function fill(
  size: { rows: number; bytes: number },
  places: Uint32Array,
  start: number,
  rowsMax: number,
): number {
  let at = start;
  for (
    ;
    at < places.length && size.rows < rowsMax && size.bytes < segmentBytes;
    at += 4, size.rows++
  )
    size.bytes += places[at + 3]! - places[at + 2]!;
  return at;
}

function ownersOf(blocks: readonly KvBlock[], count: number): Uint8Array {
  const owners = new Uint8Array(count * ownerBytes);
  const target = viewOf(owners);
  let to = 0;
  for (const { bytes, places } of blocks)
    for (let at = 0, view = viewOf(bytes); at < places.length; at += 4)
      to = copyWords(view, places[at]! + ownedPrefixBytes, places[at + 1]!, target, to);
  return owners;
}

function vectorsOf(
  blocks: readonly KvBlock[],
  owners: Uint8Array,
  sources: readonly ColumnSource[],
): Vector[] {
  const count = owners.length / ownerBytes;
  const [buffers, starts] = [new Array<Uint8Array>(count), new Int32Array(count)];
  let row = 0;
  for (const { bytes, places } of blocks)
    for (let at = 0; at < places.length; at += 4, row++) {
      buffers[row] = bytes;
      starts[row] = places[at + 2]! + envelopeBytes;
    }
  assert(row === count, 'a segment has the rows of its snapshot');
  // Dictionaries are small, so the hash in a uuid is seed enough.
  return decodeColumns(
    { buffers, starts },
    sources,
    count === 0 ? 0 : viewOf(owners).getInt32(owners.length - 4),
  );
}
