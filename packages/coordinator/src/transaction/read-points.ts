import type { KvRange } from '@themisdb/kv';
import { themisError, type Uuid } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import {
  type PointBlock,
  type PointRange,
  type Points,
  type PointsOrTotals,
  type PointTotals,
  keyText,
  positionOf,
  oldestKept,
} from '@themisdb/storage';
import { rangeOf } from '@themisdb/storage/format';
import type { TransactionState } from './state.ts';
import {
  decodeBlock,
  decodeTimes,
  seriesCipher,
  storedPointsOf,
  summaryOf,
  between,
  merge,
  mergeAll,
  noPoints,
  positionAfter,
  present,
  slice,
  chunkKey,
  chunksEnd,
  dayOf,
  freshKey,
  isFresh,
  seriesPrefix,
} from '@themisdb/storage/series';
import type { VisibleWrites } from './command-snapshot.ts';

const chunksAtOnce = 32;

/** Implements `TableReader.readPoints`. The scanned days are added to the read set. */
export function readPoints(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  range: PointRange,
  visible?: VisibleWrites,
): AsyncIterableIterator<Points> {
  return readPieces(
    state,
    collection,
    uuid,
    range,
    undefined,
    visible,
  ) as AsyncIterableIterator<Points>;
}

/** Like `readPoints`, but leaves the read set alone, so that the read causes no conflict. */
export function peekPoints(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  range: PointRange,
): AsyncIterableIterator<Points> {
  return readPieces(state, collection, uuid, {
    ...range,
    isPeek: true,
  }) as AsyncIterableIterator<Points>;
}

/** See `TableReader.scanPoints`. */
export async function* scanPoints(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
): AsyncIterable<PointBlock> {
  state.mustBeOpen();
  const range = rangeOf(seriesPrefix(state.recordKey(collection, uuid)));
  for await (const batch of state.stored().scan(range, { batchEntries: chunksAtOnce })) {
    for (const { key, value } of batch)
      yield { points: storedPointsOf(value), isFresh: isFresh(key) };
    state.mustBeOpen();
  }
}

/** See `TableReader.readTotals`. */
export function readTotals(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  range: Omit<PointRange, 'reverse'>,
  suffices: (totals: PointTotals) => boolean,
  visible?: VisibleWrites,
): AsyncIterableIterator<PointsOrTotals> {
  return readPieces(state, collection, uuid, range, suffices, visible);
}

/**
 * Yields a series in batches of about a thousand points. Each compacted chunk is merged with the newer,
 * uncompacted points in its time range. If there are none, the chunk's precomputed aggregates may be yielded
 * instead of its points.
 */
async function* readPieces(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  {
    from: wanted = -Infinity,
    to = Infinity,
    reverse = false,
    omitsValues = false,
    isPeek = false,
  }: PointRange & { readonly isPeek?: boolean },
  suffices?: (totals: PointTotals) => boolean,
  visible?: VisibleWrites,
): AsyncIterableIterator<PointsOrTotals> {
  state.mustBeOpen();
  if (state.reads.asOf !== undefined)
    throw themisError('NOT_IMPLEMENTED', {
      message: `collection "${shownNameOf(collection)}" holds time series, whose points cannot be read at a past timestamp`,
    });
  if (collection.retention !== undefined) state.reads.onHiddenClock?.();
  const from = Math.max(wanted, oldestKept(collection, state.nowMs));
  if (from > to) return;
  const recordKey = state.recordKey(collection, uuid);
  const own = (visible ?? state.writes).points?.read(keyText(recordKey));
  const cipher = seriesCipher(state.deps.cipher, collection, uuid);
  const decode = omitsValues ? decodeTimes : (block: Uint8Array) => decodeBlock(block, cipher);
  const fresh =
    own?.isCleared === true
      ? noPoints
      : await readFresh(state, recordKey, { from, to, isPeek }, decode);
  let rest = between(merge(fresh, own?.points ?? noPoints), from, to);
  if (own?.isCleared !== true) {
    for await (const block of chunksOf(state, recordKey, { from, to, reverse })) {
      const totals = suffices && totalsOf(summaryOf(block, cipher), rest, { from, to }, suffices);
      if (totals !== undefined) {
        const at = positionOf(rest, totals[0]!.firstTime);
        const before = present(slice(rest, 0, at));
        rest = slice(rest, at, rest.times.length);
        if (before.times.length > 0) yield before;
        yield totals;
        state.mustBeOpen();
        continue;
      }
      const chunk = decode(block);
      const { times } = chunk;
      const [first, last] = [times[0]!, times[times.length - 1]!];
      if (reverse ? last < from : first > to) break;
      const at = reverse ? positionOf(rest, first) : positionAfter(rest, last);
      const [before, after] = [slice(rest, 0, at), slice(rest, at, rest.times.length)];
      const newer = reverse ? after : before;
      // A chunk has no removed points.
      const piece = between(
        newer.times.length === 0 ? chunk : present(merge(chunk, newer)),
        from,
        to,
      );
      rest = reverse ? before : after;
      if (piece.times.length > 0) yield piece;
      state.mustBeOpen();
    }
  }
  const last = present(rest);
  if (last.times.length > 0) yield last;
}

/**
 * Returns a chunk's precomputed aggregates if they can be used instead of its points. That requires that the
 * whole chunk is in the requested range, and that no newer point falls within it.
 */
function totalsOf(
  totals: readonly PointTotals[] | undefined,
  fresh: Points,
  { from, to }: { readonly from: number; readonly to: number },
  suffices: (totals: PointTotals) => boolean,
): readonly PointTotals[] | undefined {
  if (totals === undefined) return undefined;
  const first = totals[0]!.firstTime;
  const last = totals[totals.length - 1]!.lastTime;
  const isWhole = first >= from && last <= to;
  if (!isWhole || positionOf(fresh, first) < positionAfter(fresh, last)) return undefined;
  return totals.every(suffices) ? totals : undefined;
}

async function readFresh(
  state: TransactionState,
  recordKey: Uint8Array,
  { from, to, isPeek }: { readonly from: number; readonly to: number; readonly isPeek: boolean },
  decode: (block: Uint8Array) => Points,
): Promise<Points> {
  const gte = freshKey(recordKey, dayOf(from));
  const lt =
    to === Infinity ? rangeOf(seriesPrefix(recordKey)).lt : freshKey(recordKey, dayOf(to) + 1);
  if (!isPeek) state.reads.validated?.addRange({ gte: keyText(gte), lt: keyText(lt) });
  const { catalogShard, keys } = state.deps;
  const found: Points[] = [];
  let points = 0;
  for await (const batch of state.reads.view.scan({ gte, lt }, {})) {
    for (const { value } of batch) {
      const block = decode(value);
      points += block.times.length;
      found.push(block);
    }
  }
  const shard = state.reads.view.shardOfKey(recordKey);
  if (shard === keys.shard)
    catalogShard.sealer.noteRead(recordKey, { points, blocks: found.length });
  return mergeAll(found);
}

/** The chunks that may have points in the range, as they are stored. */
async function* chunksOf(
  state: TransactionState,
  recordKey: Uint8Array,
  { from, to, reverse }: Required<Pick<PointRange, 'from' | 'to' | 'reverse'>>,
): AsyncIterableIterator<Uint8Array> {
  const stored = state.stored();
  let range: KvRange = { gte: chunkKey(recordKey, from!), lt: chunksEnd(recordKey) };
  if (reverse === true && to !== Infinity) {
    // Chunks are keyed by their last time, so the chunk that contains `to` has a key at or after `to`.
    const above = { gte: chunkKey(recordKey, to!), lt: range.lt };
    for await (const [entry] of stored.scan(above, { limit: 1 })) {
      yield entry!.value;
    }
    range = { gte: range.gte, lt: above.gte };
  }
  const options = { reverse: reverse === true, batchEntries: chunksAtOnce };
  for await (const batch of stored.scan(range, options)) for (const { value } of batch) yield value;
}
