import { equalValues, isArray, type Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { IndexEntry, IndexRange, StoredRecord, TableReader } from '@themisdb/storage';
import { type Evaluate, sortInSteps } from '@themisdb/expression';
import type { FieldOrder } from '@themisdb/planner';
import { after, compareInOrder, isEmpty, readInOrder, type ReadRange } from './index-order.ts';
import type { Row, Execution } from '../operator.ts';
import type { Test } from '../filter.ts';
import { asLimit } from '../limit.ts';
import { firstBatchRows, inGrowingBatches, type Reader, type Source } from './scan.ts';
import { mayWalk, tryWalk, type OrderedWalk } from './top-rows.ts';
import { fetchPart } from './fetch-records.ts';
import type { OpenReader } from './watch-filter.ts';

/** A range of an index whose values are computed from the outer row. */
export interface RangeCode {
  readonly index: IndexInfo;
  readonly equal: readonly { readonly value: Evaluate; readonly many: boolean }[];
  readonly skipped: number | undefined;
  /** See `IndexRangePlan`. */
  readonly isOverlap: boolean;
  readonly lower: BoundCode | undefined;
  readonly upper: BoundCode | undefined;
}
interface BoundCode {
  readonly value: Evaluate;
  readonly inclusive: boolean;
}

export interface IndexScanDeps {
  readonly collection: CollectionInfo;
  readonly openReader: OpenReader;
  readonly ranges: readonly RangeCode[];
  readonly order: readonly FieldOrder[];
  /** See `ScanNode.firstRows`. */
  readonly firstRows: number | undefined;
  /** Whether an entity can be found twice and must be deduplicated. */
  readonly deduplicate: boolean;
}

/** Scans the entries of the index ranges, one range after another, each in the wanted order. */
export function entryScan(deps: IndexScanDeps): Source<IndexEntry> {
  return { open: (...given) => scanEntries(deps, undefined, ...given) };
}

async function* scanEntries(
  deps: IndexScanDeps,
  opened: TableReader | undefined,
  ...[outer, run, limit, ringRanges]: Parameters<Source<IndexEntry>['open']>
): Entries {
  const opening = opened ?? deps.openReader(outer, run);
  const reader = opening instanceof Promise ? await opening : opening;
  const seen = deps.deduplicate ? new Set<Uuid>() : undefined;
  const { order, firstRows } = deps;
  const onReadAhead = (change: number): void => void (run.counters.scannedIndex += change);
  for (const code of deps.ranges) {
    const scan = (range: IndexRange, reverse: boolean, most: number | undefined): Entries => {
      const batchRows = most === undefined ? firstBatchRows(firstRows ?? limit) : undefined;
      const request = { ringRanges, reverse, limit: most, batchRows, onReadAhead };
      return reader.scanIndex(code.index, range, request);
    };
    const enough = seen === undefined ? limit : undefined;
    const read: ReadRange = (range, reverse, readsAhead) =>
      counted(scan(range, reverse, readsAhead ? undefined : enough), run);
    for await (const given of rangesOf(code, order, outer, run, scan)) {
      const range = code.isOverlap ? await withPrevious(given, code.index, deps, run) : given;
      const isPlain = order.length === 0;
      for await (const all of isPlain
        ? scan(range, false, enough)
        : readInOrder(range, order, read)) {
        if (isPlain) run.counters.scannedIndex += all.length;
        const entries = seen ? all.filter(({ uuid }) => !seen.has(uuid) && seen.add(uuid)) : all;
        if (entries.length > 0) yield entries;
      }
      // Check the time slice here, because the usual check happens once per batch. Empty ranges
      // produce no batches, so a long list of them would block the event loop.
      if (run.checkpoint()) await run.pause();
    }
  }
}

/** Extends a range of the index of an exclusion constraint to the entries before it that may overlap its start. */
async function withPrevious(
  range: IndexRange,
  index: IndexInfo,
  { collection }: IndexScanDeps,
  run: Execution,
): Promise<IndexRange> {
  const { equal, lower } = range;
  const afterEmpty = { value: [], inclusive: false };
  // The constraint exempts rows with a null, and may not have checked the writes of this transaction yet.
  if (equal.includes(null) || run.transaction.writes > 0) return { ...range, lower: afterEmpty };
  const earlier = { equal, lower: afterEmpty, upper: { value: lower!.value, inclusive: false } };
  if (isEmpty(earlier)) return range;
  // The scan depends on this entry even if its row fails the filters, so it is not read through them.
  const reader = run.transaction.reader(collection);
  for await (const [entry] of reader.scanIndex(index, earlier, { reverse: true, limit: 1 }))
    if (entry !== undefined)
      return { ...range, lower: { value: entry.values[equal.length]!, inclusive: true } };
  return range;
}

/** Fetching so few records together takes hardly longer than fetching one. */
const fetchedRowsMin = 4;

/** Fetches the records of the index entries in batches. */
export function recordScan(deps: IndexScanDeps): Source<StoredRecord> {
  return {
    async *open(outer, run, limit, ringRanges) {
      const first = limit ?? (deps.firstRows && Math.max(deps.firstRows, fetchedRowsMin));
      const opening = deps.openReader(outer, run);
      const reader = opening instanceof Promise ? await opening : opening;
      const batches = scanEntries(deps, reader, outer, run, limit, ringRanges);
      for await (const batch of inGrowingBatches(batches, first)) {
        if (batch.some(({ record }) => record === undefined))
          yield* fetched(batch, deps, reader, run);
        else {
          run.counters.documentLookups += batch.length;
          yield batch.map(({ record }) => record!);
        }
      }
    },
  };
}

async function* fetched(
  entries: readonly IndexEntry[],
  { collection }: IndexScanDeps,
  reader: TableReader,
  run: Execution,
): AsyncIterable<StoredRecord[]> {
  for (let start = 0; start < entries.length;) {
    const records = await fetchPart(collection, entries, start, run, reader);
    start += records.length;
    run.counters.documentLookups += records.length;
    yield records.every(isFound) ? records : records.filter(isFound);
  }
}

const isFound = (record: StoredRecord | undefined): record is StoredRecord => record !== undefined;

/** See `TopRows`. */
export interface TopRowsCode {
  readonly count: Evaluate;
  readonly along: IndexScanDeps;
  readonly tableRows: number;
  /** The filters of the scan, and the reader of their attributes. */
  readonly test: Test | undefined;
  readonly reader: Reader<StoredRecord>;
}

/** A scan that has found more does not keep its entries, and fetches all rows. */
const foundBytesMax = 2 ** 20;
const entryBytesMin = 128;

/** Like `recordScan`, but may leave out rows that the following sort would drop. */
export function topRecordScan(deps: IndexScanDeps, top: TopRowsCode): Source<StoredRecord> {
  const plain = recordScan(deps);
  async function* open(outer: Row, run: Execution): AsyncIterable<StoredRecord[]> {
    const reader = await deps.openReader(outer, run);
    const found: IndexEntry[] = [];
    let bytes = 0;
    for await (const batch of scanEntries(deps, reader, outer, run, undefined)) {
      for (const entry of batch) {
        found.push(entry);
        bytes += Math.max(entry.byteLength, entryBytesMin);
      }
      if (bytes > foundBytesMax) yield* fetched(found.splice(0), deps, reader, run);
      else if (run.checkpoint()) await run.pause();
    }
    const count = asLimit(await run.evaluate((context) => top.count(outer, context)));
    const walk = tryWalk(found, count, top.tableRows);
    if (walk !== undefined) yield* walked(walk, count, reader, outer, run);
    yield* fetched(walk?.rest ?? found, deps, reader, run);
  }

  async function* walked(
    walk: OrderedWalk,
    count: number,
    reader: TableReader,
    outer: Row,
    run: Execution,
  ): AsyncIterable<StoredRecord[]> {
    const { test } = top;
    const row = outer.slice();
    // One more entry shows whether the last row is tied.
    const along = { ...top.along, firstRows: count + 1 };
    for await (const batch of scanEntries(along, walk.readerFrom(reader), outer, run, undefined)) {
      for (const ordered of batch) {
        const record = walk.takes(ordered) ? await reader.fetch(ordered) : undefined;
        if (record !== undefined) {
          run.counters.documentLookups++;
          top.reader.early(record, row);
          if (test === undefined || (await run.evaluate((context) => test(row, context))))
            walk.countRow();
          yield [record];
        }
        if (walk.isOver) return;
      }
      if (run.checkpoint()) await run.pause();
    }
  }

  return {
    open: (outer, run, ...more) =>
      mayWalk(run.transaction) ? open(outer, run) : plain.open(outer, run, ...more),
  };
}

type Entries = AsyncIterable<readonly IndexEntry[]>;

async function* counted(batches: Entries, run: Execution): Entries {
  for await (const batch of batches) {
    run.counters.scannedIndex += batch.length;
    yield batch;
  }
}

export const storedOrder: FieldOrder = { descending: false, isNullLargest: false };

/** Produces one range per combination of IN values, in the wanted order and without duplicates. */
async function* rangesOf(
  code: RangeCode,
  order: readonly FieldOrder[],
  row: Row,
  run: Execution,
  scan: (range: IndexRange, reverse: boolean, limit: number) => Entries,
): AsyncGenerator<IndexRange, void> {
  const lists: (readonly Value[])[] = [];
  for (const { value, many } of code.equal) {
    const computed = await run.evaluate((context) => value(row, context));
    if (many && !isArray(computed)) return;
    const list = many
      ? await distinctInOrder(computed as readonly Value[], order[lists.length] ?? storedOrder, run)
      : [computed];
    lists.push(list);
  }
  const [lower, upper] = await run.evaluate((context) =>
    [code.lower, code.upper].map(
      (bound) => bound && { value: bound.value(row, context), inclusive: bound.inclusive },
    ),
  );
  if (isEmpty({ lower, upper })) return;
  const { skipped } = code;
  if (skipped === undefined) {
    for (const equal of combinations(lists)) yield { equal, lower, upper };
    return;
  }
  for (const equal of combinations(lists.slice(0, skipped)))
    for (let rest: IndexRange = { equal }; ;) {
      let value: Value | undefined;
      for await (const [entry] of counted(scan(rest, false, 1), run))
        if (entry !== undefined) value = entry.values[skipped];
      if (run.checkpoint()) await run.pause();
      if (value === undefined) break;
      for (const more of combinations(lists.slice(skipped + 1)))
        yield { equal: [...equal, value, ...more], lower, upper };
      rest = after(rest, value, false);
    }
}

/** The Cartesian product of the lists, with the last list varying fastest. */
export function* combinations(
  lists: readonly (readonly Value[])[],
): Generator<readonly Value[], void> {
  const [first, ...others] = lists;
  if (first === undefined) return yield [];
  for (const value of first) for (const rest of combinations(others)) yield [value, ...rest];
}

async function distinctInOrder(
  values: readonly Value[],
  order: FieldOrder,
  run: Execution,
): Promise<readonly Value[]> {
  const compare = (a: Value, b: Value): number => compareInOrder(a, b, order);
  const sorted = await run.finish(sortInSteps(values, compare, run.pausable));
  return sorted.filter((value, i) => i === 0 || !equalValues(value, sorted[i - 1]!));
}
