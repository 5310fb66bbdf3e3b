import type { Columns } from '@themisdb/columnar';
import type { Awaitable, Value, Env, Steps, PartSize } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Transaction, TableWriter } from '@themisdb/storage';
import { type TokenRange } from '@themisdb/sharding';
import type { EvaluationContext, Row } from '@themisdb/expression';
import type { Fragment, MeasuredNode } from './fragment.ts';
import type { TemporaryFile } from './spill/spill-folder.ts';
import type { QueryAccount } from './memory.ts';
import type { GraphReads, ShardWork } from '../contract/query-engine.ts';

/**
 * A physical operator.
 *
 * A query is a pull-based chain of operators, each of which transforms a stream of row batches. All rows of a query and
 * its subqueries share one register layout. An operator writes only the registers of its own variables.
 *
 * - **Batches** have at least one row and about `run.batchRows`. They are larger only where splitting would be
 *   pointless. The row order is the result order.
 * - **Ownership** of a batch and its rows passes to the consumer when it is yielded. An operator may overwrite and
 *   forward a row that it received, must copy a row to emit it twice, and must not touch a row after yielding it.
 *   Values in registers are shared and immutable.
 * - **Waiting**: an operator awaits only its input, the transaction and the methods of `run`. It calls
 *   `run.checkpoint()` once per batch, or every few thousand loop iterations, and awaits `run.pause()` if that returns
 *   true. Expressions are evaluated as described at `run.advance`.
 * - **Early termination**: a consumer that needs no more rows calls `return()`, as `break` in `for await` does. The
 *   operator then closes its input and releases its resources in `finally`.
 * - **Memory** held across batches is charged to `run.memory`, and released when it is no longer needed. Rows
 *   that accumulate go into a `Spool` or a `Sorter`, which move them to disk when memory is short.
 * - **Reuse**: `open` may be called many times, even while earlier streams are open (a subquery is opened once per
 *   outer row). All state belongs to the stream, not to the operator.
 */
export interface Operator {
  /** The id of the plan node this operator runs, for statistics. */
  readonly nodeId: number;
  open(input: Batches, run: Execution, origin: Origin): Batches;

  /** Present for joins. Whether the inner side has spilled, so that few large streams are cheaper than many small ones. */
  readonly isOnDisk?: (run: Execution) => boolean;
}

/**
 * The row with which a query or subquery starts. For a subquery, it holds the variables of the enclosing
 * query. An aggregate that gets no input rows uses this row as the basis of its single output row.
 */
export interface Origin {
  row: Row;
  /** For the inner side of a hash join: returns a `BloomFilter` of the keys that it needs, as a value. */
  readonly wantedKeys?: () => Promise<Value>;
}

/** An operator that also takes batches of columns. A chain converts them to rows for all other operators. */
export interface ColumnOperator extends Omit<Operator, 'open'> {
  /** Whether it can emit columns in any case, only if it receives them, or never. */
  readonly columns: 'makes' | 'passes' | 'takes';
  open(input: AnyBatches, run: Execution, origin: Origin): AnyBatches;
}

export type AnyOperator = Operator | ColumnOperator;
export type AnyBatch = Batch | Columns;
export type AnyBatches = AsyncIterableIterator<AnyBatch>;
export type Batch = Row[];
export type Batches = AsyncIterableIterator<Batch>;

/** One execution of a query, as seen by its operators. */
export interface Execution {
  readonly transaction: Transaction;
  /** Opens a table for writing, or returns the writer that the last call has opened for it. */
  writer(table: CollectionInfo): TableWriter;
  readonly random: Env['random'];
  /**
   * The context in which expressions are evaluated. It provides warnings, random numbers and the query's
   * start time.
   */
  readonly context: EvaluationContext;
  /** The context for row loops that support suspension (see `advance`). */
  readonly pausable: EvaluationContext & { readonly mustPause: boolean };
  readonly memory: QueryAccount;
  readonly counters: Counters;
  /** The part of `memory` that is charged for the latest rows of the writes; see `releaseReturned`. */
  returnedBytes: number;
  /**
   * The ranges of the hash ring that the most recent scan was restricted to, if it filtered on a shard
   * key.
   */
  ringRanges: readonly TokenRange[] | undefined;
  /** Rows per batch between operators. */
  readonly batchRows: number;
  /** See `Effects.isRowByRow`. An operator must then pass on the results of one input batch before it reads the next. */
  readonly isRowByRow: boolean;
  /** Runs operators whose reads also see the writes of this query, as the search of an upsert does. */
  withNewestWrites<T>(work: () => Awaitable<T>): Awaitable<T>;
  /** Set when the query is profiled. */
  readonly profiler:
    | {
        measure(nodeId: number, stream: AnyBatches, counters: Counters): AnyBatches;
        merge(nodes: readonly MeasuredNode[]): void;
        /** Returns counters for the operator to increment. */
        graphReads(nodeId: number): GraphReads;
        noteShard(nodeId: number, work: ShardWork): void;
      }
    | undefined;

  /** Returns true if the caller should `pause`. Throws if the query was killed or has timed out. */
  checkpoint(): boolean;
  /** Yields to the event loop until this query's next time slice. */
  pause(): Promise<void>;
  /**
   * Advances a loop that evaluates expressions for many rows. Such loops must have this form:
   *
   *     const { pausable } = run;
   *     for (let i = 0; i < rows.length; i = pausable.mustPause ? await run.advance(i) : i + 1) {
   *       try {
   *         … evaluate the expressions for rows[i] with `pausable`, then use their values
   *       } catch (error) {
   *         run.interrupted(error);
   *       }
   *     }
   *
   * If an expression outlasts the time slice, `advance` finishes its computation and returns the same index again. The
   * loop body must therefore have no side effects until the row's last expression has a value.
   *
   * @param keepsValues False if the computed values are garbage after each row, as in a filter, so that they do not add up.
   */
  advance(index: number, keepsValues?: boolean): Promise<number>;
  /** Records a suspended evaluation. Rethrows any other error. */
  interrupted(error: unknown): void;
  /** Evaluates expressions once, yielding to the event loop if necessary. */
  evaluate<T>(compute: (context: EvaluationContext) => T): T | Promise<T>;
  /** Like `evaluate`, for compiled code and its row. */
  evaluateFor<T, Input>(
    compute: (input: Input, context: EvaluationContext) => T,
    input: Input,
  ): T | Promise<T>;
  /** Runs `steps` to completion in time slices. */
  finish<T>(steps: Steps<T>): Promise<T>;
  /** How many records of a table this execution fetches together. */
  fetchSize(table: CollectionInfo): PartSize;
  /** Reports the progress of a long operation, for the list of running queries. */
  report(progress: string): void;
  /** The time and memory budget that another node may use for a fragment of this query. */
  allowance(): Pick<Fragment, 'text' | 'runtimeMs' | 'memoryBytes'>;
  /** Results computed once per execution (hash tables, uncorrelated subqueries), by plan node. */
  shared<T>(nodeId: number, make: () => T): T;
  /** Stands for the settings of the SQL session. It is another object after each change. */
  sessionSettings(): object | undefined;
  /** Lists of values that may be too large for an array. A register refers to one by its number. */
  readonly spools: ValueSpools;
  /** Whether the query can still start again with another plan. */
  mayReplan(): boolean;
  /** Creates a temporary file, which is removed with the execution at the latest. See `QueryAccount.fits`. */
  temporaryFile(): TemporaryFile;
  /** Counts the rows of a batch of columns for which an operation had no faster way than its closure. */
  noteRowWise(rows: number): void;
  /** The warnings that were raised, up to the number that is reported. */
  readonly warningCount: number;
  /** Counts the bytes that a plan node has written to temporary files. */
  noteSpill(nodeId: number, bytes: number): void;
}

export interface ValueSpools {
  /** Returns the number of a new, empty list. */
  create(nodeId: number): number;
  add(spool: number, values: readonly Value[]): Promise<void>;
  /** Must be called after the last `add`. Returns the number of values. */
  finish(spool: number): Promise<number>;
  /** May be called repeatedly, also while earlier streams are open. */
  read(spool: number): AsyncIterable<Value[]>;
  remove(spool: number): void;
}

export interface Counters {
  scannedFull: number;
  scannedIndex: number;
  filtered: number;
  documentLookups: number;
  writesExecuted: number;
  writesIgnored: number;
  fullCount: number;
  spilledBytes: number;
}

export type { Row, Value };

export function noCounts(): Counters {
  return {
    scannedFull: 0,
    scannedIndex: 0,
    filtered: 0,
    documentLookups: 0,
    writesExecuted: 0,
    writesIgnored: 0,
    fullCount: 0,
    spilledBytes: 0,
  };
}

/** Adds the counts of some reads. */
export function addCounts(sum: Counters, reads: Counters): void {
  sum.scannedFull += reads.scannedFull;
  sum.scannedIndex += reads.scannedIndex;
  sum.filtered += reads.filtered;
  sum.documentLookups += reads.documentLookups;
}
