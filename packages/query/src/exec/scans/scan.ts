import type { StoredRecord } from '@themisdb/storage';
import { type TokenRange } from '@themisdb/sharding';
import type { Evaluate } from '@themisdb/expression';
import type { Test } from '../filter.ts';
import { limitValue } from '../limit.ts';
import type { Batch, Batches, Operator, Origin, Row, Execution } from '../operator.ts';
import type { OpenReader } from './watch-filter.ts';

/** Produces the items of a scan (records or index entries) for one outer row. */
export interface Source<Item> {
  /**
   * `limit` is the number of items that the caller needs, or `undefined` if it may need all of them.
   * `ringRanges` is a hint: the source may skip items outside these ranges, but does not have to.
   */
  open(
    outer: Row,
    run: Execution,
    limit: number | undefined,
    ringRanges?: readonly TokenRange[],
  ): AsyncIterable<readonly Item[]>;
  /** Emits rows without waiting for a full batch, because later items are expensive and probably not needed. */
  readonly isEager?: boolean;
}

/** Copies the required fields of an item into the registers of a row. */
export interface Reader<Item> {
  /** Reads the fields that the filters need. */
  early(item: Item, row: Row): void;
  /** Reads the remaining fields, for rows that pass the filters. */
  late(item: Item, row: Row): void;
  /** The encoded size of an item, if items can be large. */
  bytesOf?(item: Item): number;
}

export interface ScanDeps<Item> {
  readonly source: Source<Item>;
  readonly reader: Reader<Item>;
  readonly test: Test | undefined;
  /** The number of rows needed from the whole stream. */
  readonly limit: Evaluate | undefined;
  /** See `ScanNode`. */
  readonly firstRows?: number | undefined;
  readonly isFirstMatch?: boolean | undefined;
}

/**
 * A batch ends early once its records total this many encoded bytes. Memory is charged only after a
 * batch is decoded, so this limits how much can be allocated unchecked.
 */
const batchBytesMax = 1024 * 1024;

/**
 * The operator for a FOR over a collection. For each outer row, it emits the items that pass the
 * filters.
 */
export function makeScan<Item>(nodeId: number, deps: ScanDeps<Item>): Operator {
  return { nodeId, open: (input, run, origin) => scanRows(input, deps, run, origin) };
}

async function* scanRows<Item>(
  input: Batches,
  { source, reader, test, limit, firstRows, isFirstMatch = false }: ScanDeps<Item>,
  run: Execution,
  origin: Origin,
): Batches {
  const { pausable } = run;
  let missing = limit === undefined ? Infinity : await limitValue(limit, origin, run);
  const isEager = source.isEager === true || (firstRows !== undefined && !isFirstMatch);
  /** An eager scan emits its first rows at once, and ever larger batches after that. */
  let emitted = 0;
  let out: Batch = [];
  let bytes = 0;
  outer: for await (const batch of input) {
    for (const outer of batch) {
      if (missing <= 0) break outer;
      const needed = isFirstMatch ? 1 : missing;
      const enough = test === undefined && needed < Infinity ? needed : undefined;
      for await (const items of source.open(outer, run, enough)) {
        let found = 0;
        let row = outer.slice();
        for (
          let i = 0;
          i < items.length;
          i = pausable.mustPause ? await run.advance(i, false) : i + 1
        ) {
          if (bytes > batchBytesMax) {
            if (found >= missing) break;
            if (out.length > 0) yield out;
            out = [];
            bytes = 0;
          }
          try {
            reader.early(items[i]!, row);
            if (test !== undefined && !test(row, pausable)) continue;
            reader.late(items[i]!, row);
            out.push(row);
            found++;
            bytes += reader.bytesOf?.(items[i]!) ?? 0;
            row = outer.slice();
          } catch (error) {
            run.interrupted(error);
          }
        }
        run.counters.filtered += items.length - found;
        missing -= found;
        if (missing < 0) out.length += missing;
        if (run.checkpoint()) await run.pause();
        if (missing <= 0 || (isFirstMatch && found > 0)) break;
        if (out.length < (isEager ? Math.min(1 + emitted / 4, run.batchRows) : run.batchRows))
          continue;
        if (source.isEager !== true) emitted += out.length;
        yield out;
        out = [];
        bytes = 0;
      }
      // Small outputs are accumulated until they fill half a batch.
      if (out.length >= (run.isRowByRow ? 1 : run.batchRows / 2)) {
        yield out;
        out = [];
        bytes = 0;
      }
    }
  }
  if (out.length > 0) yield out;
}

export function fullScan(openReader: OpenReader, firstRows?: number): Source<StoredRecord> {
  const source: Source<StoredRecord> = {
    async *open(outer, run, limit, ringRanges) {
      const opening = openReader(outer, run);
      const reader = opening instanceof Promise ? await opening : opening;
      const batchRows = limit === undefined ? firstBatchRows(firstRows) : Math.min(limit, 1000);
      // A scan with any limit starts on one shard.
      const request = {
        limit: limit ?? (batchRows && Number.MAX_SAFE_INTEGER),
        batchRows,
        ringRanges,
        onReadAhead: (change: number): void => void (run.counters.scannedFull += change),
      };
      for await (const records of reader.scan(request)) {
        run.counters.scannedFull += records.length;
        yield records;
      }
    },
  };
  if (firstRows === undefined) return source;
  return { open: (...given) => inGrowingBatches(source.open(...given), firstRows) };
}

/** The size of storage's first batch if about `rows` rows are needed. For many, storage chooses it. */
export function firstBatchRows(rows: number | undefined): number | undefined {
  return rows === undefined || rows > 256 ? undefined : Math.min(Math.max(rows, 8), 128);
}

/** Splits the first batches, so that a consumer that ends early has not worked on many more items than it needed. */
export function inGrowingBatches<Item>(
  batches: AsyncIterable<readonly Item[]>,
  firstRows: number | undefined,
): AsyncIterable<readonly Item[]> {
  return firstRows === undefined ? batches : split(batches, firstRows);
}

async function* split<Item>(
  batches: AsyncIterable<readonly Item[]>,
  firstRows: number,
): AsyncIterable<readonly Item[]> {
  let passed = 0;
  for await (const batch of batches)
    for (let start = 0; start < batch.length;) {
      const part = batch.slice(start, start + Math.max(1, firstRows, passed));
      start += part.length;
      passed += part.length;
      yield part;
    }
}
