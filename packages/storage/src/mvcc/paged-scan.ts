import { compareBytes, concatBytes } from '@themisdb/base';
import type { KvEntry, KvSnapshot } from '@themisdb/kv';
import type { CollectionInfo } from '../contract/catalog.ts';
import { keyText, rangeOf, space } from '../format/keys.ts';
import { CommittedRecord } from '../format/record.ts';
import { rowsAtFirst } from './page-cache.ts';
import type { TransactionView } from './read-views.ts';
import { packRows, pageBytesOf, RecordPage } from './record-page.ts';
import type { ShardState } from './shard-state.ts';

const zero = new Uint8Array(1);

interface Reading {
  readonly view: TransactionView;
  snapshot(): KvSnapshot;
}

/** A batch of rows, and the exclusive end of the key range scanned so far. */
export interface PagedBatch {
  readonly rows: CommittedRecord[];
  readonly reached: Uint8Array;
}

/**
 * Scans a collection in a snapshot, using cached pages where possible. Gaps are read from the engine and
 * added to the cache.
 */
export async function* pagedScan(
  state: Reading,
  shard: ShardState,
  collection: CollectionInfo,
): AsyncIterableIterator<PagedBatch> {
  const { pages, keys } = shard;
  const { gte, lt } = rangeOf(keys.owned(space.record, collection.id));
  const { index } = state.view;
  for (let at = gte; compareBytes(at, lt) < 0;) {
    const page = pages.find(collection.id, at, index);
    if (page !== undefined) {
      const rows = page.records(collection, at);
      at = page.lt;
      if (rows.length > 0) yield { rows, reached: at };
      continue;
    }
    const gap = { gte: at, lt: pages.nextStart(collection.id, at, index) ?? lt };
    at = yield* readGap(state, shard, collection, gap);
  }
}

async function* readGap(
  state: Reading,
  shard: ShardState,
  collection: CollectionInfo,
  gap: { readonly gte: Uint8Array; readonly lt: Uint8Array },
): AsyncGenerator<PagedBatch, Uint8Array> {
  const rowsAtOnce = shard.pages.rowsAtOnce(collection.id);
  // The size of the first rows determines the batch size.
  const options = {
    snapshot: state.snapshot(),
    batchEntries: rowsAtOnce ?? rowsAtFirst,
    limit: rowsAtOnce === undefined ? rowsAtFirst : undefined,
  };
  let gte = gap.gte;
  let last: readonly KvEntry[] = [];
  let count = 0;
  for await (const batch of shard.engine.scan(gap, options)) {
    if (last.length > 0) {
      const lt = concatBytes(last[last.length - 1]!.key, zero);
      yield keep(state, shard, collection, { gte, lt }, last);
      gte = lt;
    }
    last = batch;
    count += batch.length;
  }
  // The last page covers the rest of the gap, even if that is empty.
  const isCut = count === options.limit;
  const lt = isCut ? concatBytes(last[last.length - 1]!.key, zero) : gap.lt;
  const end = keep(state, shard, collection, { gte, lt }, last);
  if (end.rows.length > 0) yield end;
  return lt;
}

/** Caches the entries as a page, unless a commit after the snapshot wrote to their range. */
function keep(
  state: Reading,
  shard: ShardState,
  collection: CollectionInfo,
  range: { readonly gte: Uint8Array; readonly lt: Uint8Array },
  entries: readonly KvEntry[],
): PagedBatch {
  const reached = range.lt;
  const { pages, recent, counters } = shard;
  const { index } = state.view;
  const plain = (): CommittedRecord[] =>
    entries.map(({ key, value }) => new CommittedRecord(collection, key, value));
  const texts = { gte: keyText(range.gte), lt: keyText(range.lt) };
  if (recent.isForgotten(index) || recent.rangeChangedSince(texts, index))
    return { rows: plain(), reached };
  const rowBytes = pageBytesOf(entries) / Math.max(1, entries.length);
  if (entries.length > 0) pages.learn(collection.id, rowBytes);
  const isKept = pages.mayKeep(rowBytes * counters.get(collection.id));
  if (!isKept) return { rows: plain(), reached };
  const page = new RecordPage(range, index, packRows(entries));
  pages.add(collection.id, page);
  return { rows: page.records(collection, range.gte), reached };
}
