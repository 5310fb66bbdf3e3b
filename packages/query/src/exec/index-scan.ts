import { compareValues, equalValues, isArray, type Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  type CollectionInfo,
  type IndexBound,
  type IndexEntry,
  type IndexInfo,
  type IndexRange,
  type StoredRecord,
} from '@themisdb/storage';
import type { Evaluate } from '../runtime/contract.ts';
import { sortInSteps } from '../runtime/merge-sort.ts';
import type { Row, Run } from './operator.ts';
import type { Source } from './scan.ts';

/** A range of an index whose values are computed from the outer row. */
export interface RangeCode {
  readonly index: IndexInfo;
  readonly equal: readonly { readonly value: Evaluate; readonly many: boolean }[];
  readonly lower: BoundCode | undefined;
  readonly upper: BoundCode | undefined;
}
interface BoundCode {
  readonly value: Evaluate;
  readonly inclusive: boolean;
}

export interface IndexScanDeps {
  readonly collection: CollectionInfo;
  readonly ranges: readonly RangeCode[];
  readonly reverse: boolean;
  /** Whether an entity can be found twice and must be deduplicated. */
  readonly deduplicate: boolean;
}

/** Scans the entries of the index ranges, one range after another, each in index order. */
export function entryScan(deps: IndexScanDeps): Source<IndexEntry> {
  return {
    async *open(outer, run, limit, ringRanges) {
      const seen = deps.deduplicate ? new Set<Uuid>() : undefined;
      const { collection, reverse } = deps;
      const request = { ringRanges, reverse, limit: seen === undefined ? limit : undefined };
      for (const code of deps.ranges) {
        for await (const range of rangesOf(code, outer, run, reverse)) {
          for await (const all of run.transaction.scanIndex(
            collection,
            code.index,
            range,
            request,
          )) {
            run.counters.scannedIndex += all.length;
            const entries = seen
              ? all.filter(({ uuid }) => !seen.has(uuid) && seen.add(uuid))
              : all;
            if (entries.length > 0) yield entries;
          }
          // Check the time slice here, because the usual check happens once per batch. Empty ranges
          // produce no batches, so a long list of them would block the event loop.
          if (run.checkpoint()) await run.pause();
        }
      }
    },
  };
}

/** Fetches the records of the index entries in batches. */
export function recordScan(deps: IndexScanDeps): Source<StoredRecord> {
  const entries = entryScan(deps);
  return {
    async *open(outer, run, limit, ringRanges) {
      for await (const batch of entries.open(outer, run, limit, ringRanges)) {
        const uuids = batch.map((entry) => entry.uuid);
        const records =
          uuids.length === 1
            ? [await run.transaction.get(deps.collection, uuids[0]!)]
            : await run.transaction.getMany(deps.collection, uuids);
        run.counters.documentLookups += uuids.length;
        yield records.filter((record) => record !== undefined);
      }
    },
  };
}

/** Produces one range per combination of IN values, in index order and without duplicates. */
async function* rangesOf(
  code: RangeCode,
  row: Row,
  run: Run,
  reverse: boolean,
): AsyncGenerator<IndexRange, void> {
  const lists: (readonly Value[])[] = [];
  for (const { value, many } of code.equal) {
    const computed = await run.evaluate((context) => value(row, context));
    if (many && !isArray(computed)) return;
    const list = many
      ? await distinctInOrder(computed as readonly Value[], reverse, run)
      : [computed];
    lists.push(list);
  }
  const [lower, upper] = await run.evaluate((context) =>
    [code.lower, code.upper].map(
      (bound) => bound && { value: bound.value(row, context), inclusive: bound.inclusive },
    ),
  );
  if (lower !== undefined && upper !== undefined && isEmpty(lower, upper)) return;
  for (const equal of combinations(lists)) yield { equal, lower, upper };
}

/** The Cartesian product of the lists, with the last list varying fastest. */
function* combinations(lists: readonly (readonly Value[])[]): Generator<readonly Value[], void> {
  const [first, ...others] = lists;
  if (first === undefined) return yield [];
  for (const value of first) for (const rest of combinations(others)) yield [value, ...rest];
}

async function distinctInOrder(
  values: readonly Value[],
  reverse: boolean,
  run: Run,
): Promise<readonly Value[]> {
  const sorted = await run.finish(sortInSteps(values, compareValues, run.pausable));
  const distinct = sorted.filter((value, i) => i === 0 || !equalValues(value, sorted[i - 1]!));
  return reverse ? distinct.reverse() : distinct;
}

function isEmpty(lower: IndexBound, upper: IndexBound): boolean {
  const order = compareValues(lower.value, upper.value);
  return order > 0 || (order === 0 && !(lower.inclusive && upper.inclusive));
}
