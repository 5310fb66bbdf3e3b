import {
  type Awaitable,
  type Env,
  type Value,
  allOrFirstError,
  isThemisError,
  noItems,
  thresholds,
} from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  type Evaluate,
  type EvaluationContext,
  EvaluationSuspended,
  QueryLocalCache,
  type Row,
  type ValueKey,
  keyOf,
  mustBeComparableAtOnce,
} from '@themisdb/expression';
import { type Uuid, themisError } from '@themisdb/protocol';
import {
  type IndexEntry,
  type StoredRecord,
  type TableReader,
  type Transaction,
  wholeRing,
} from '@themisdb/storage';
import { type Counters, noCounts } from '../exec/operator.ts';
import { type ExecutionServices, RunContext } from '../exec/run-context.ts';
import { asQueryError } from '../exec/run.ts';
import { fetchPart, newFetchSize } from '../exec/scans/fetch-records.ts';
import type { SearchReads } from './search-reads.ts';

/** A part of a pipeline that takes one row at a time, and may overwrite it. It returns true once no further row is wanted. */
export type Stage = (row: Row, attempt: Attempt) => boolean;

/** Ends an attempt that has outgrown its budget. It is no `Error`, because a stack trace would cost more than the attempt. */
const tooLarge: unknown = Symbol('too large');

/** The result of a read that has to wait. */
export const missing: unique symbol = Symbol('missing');

/** The records and the computed values of an attempt. They are not charged to the query. */
const bytesMax = 2 ** 20;
/** The time slices of expressions that an attempt may take. Each lasts about a millisecond. */
const slicesMax = 5;
/** Each level of dependent reads can take an attempt, and so can each further page of a scan. */
const attemptsMax = 24;
/** A longer list of keys is fetched in parts, because its records may be large. */
const keysAtOnceMax = 100;

/** Why the reads of a program were abandoned. */
export type Abandonment = 'too many rows' | 'error';

/** The caller of a statement, as its expressions see it, and its limits. */
export interface AttemptSettings extends Pick<
  EvaluationContext,
  'namespace' | 'user' | 'hasTokenLimits' | 'session' | 'nowMs'
> {
  readonly random: Env['random'];
  readonly memoryLimit: number;
  /** Infinity for reads that cannot be abandoned, and that their plan keeps short. Their errors are thrown. */
  readonly rowsMax: number;
}

/**
 * Runs the reading part of a program, in one or more synchronous attempts.
 *
 * 1. An attempt reads what is at hand. A read that has to wait is a miss: it gives no row, and the attempt goes on, to find
 *    the other misses.
 * 2. The misses are fetched together, and the attempt is repeated. All attempts read the same snapshot.
 * 3. An attempt without a miss has the result.
 *
 * An attempt has no effect, so it can be abandoned: if it exceeds its budget, and at any error or warning. The operators
 * then run the statement, and report these in their own way.
 */
export class Attempt implements ExecutionServices {
  readonly context: RunContext;
  readonly transaction: Transaction;
  /** Those of the present attempt. */
  counters: Counters = noCounts();
  /** The results of the present attempt. */
  out: unknown[] = [];
  /** From 1. */
  number = 0;
  /** The misses of the present attempt. */
  misses = 0;
  /** What the attempt has to do once it has succeeded: the requests for the locks of its rows. */
  deferred: (() => void)[] | undefined;
  /** The values that are computed once for each attempt, by plan node. */
  shared: Map<number | string, unknown> | undefined;
  /** The reads of search indexes, which serve all attempts. */
  searches: SearchReads | undefined;
  readonly #settings: AttemptSettings;
  #rowsLeft = 0;
  #bytesLeft = 0;
  #slicesLeft = 0;
  #reads = 0;
  #catalog: Transaction['catalog'] | undefined;
  #table: CollectionInfo | undefined;
  #reader: TableReader | undefined;
  #readers: Map<CollectionInfo, TableReader> | undefined;
  /** Set at the first miss. */
  #waits: Waits | undefined;
  /** See `awaitsSnapshot`. */
  #snapshot: 'unknown' | 'awaited' | 'taken' = 'unknown';
  #listIndexes: ExecutionServices['listIndexes'] | undefined;
  #invariants: ExecutionServices['invariants'] | undefined;

  constructor(transaction: Transaction, settings: AttemptSettings) {
    this.transaction = transaction;
    this.#settings = settings;
    this.context = new RunContext(this, settings, settings.nowMs, settings.rowsMax < Infinity);
  }

  /** Returns what `stage` has put into `out`, or the reason for which the reads were abandoned. */
  run<Item>(stage: Stage, first: Readonly<Row>): Awaitable<Item[] | Abandonment> {
    const isBounded = this.#settings.rowsMax < Infinity;
    if (this.number++ > 0) {
      this.counters = noCounts();
      this.out = [];
      this.misses = 0;
      this.deferred = this.shared = this.#catalog = undefined;
      this.context.beginTimeSlice();
    }
    this.#refill();
    let abandonment: Abandonment | undefined;
    try {
      stage(first.slice(), this);
    } catch (error) {
      if (error === tooLarge || error instanceof EvaluationSuspended) abandonment = 'too many rows';
      // An error can be due to the rows that are missing.
      else if (this.misses === 0) {
        if (!isBounded || !isThemisError(asQueryError(error))) throw error;
        abandonment = 'error';
      }
    }
    if (this.misses === 0) return abandonment ?? (this.out as Item[]);
    if (isBounded && this.number === attemptsMax) abandonment = 'too many rows';
    return this.#fetchAndRepeat(stage, first, abandonment);
  }

  async #fetchAndRepeat<Item>(
    stage: Stage,
    first: Readonly<Row>,
    abandonment: Abandonment | undefined,
  ): Promise<Item[] | Abandonment> {
    const waits = this.#waits!;
    if (abandonment === undefined) waits.reads.push(...this.#loadWanted());
    await allOrFirstError(waits.reads.splice(0));
    if (abandonment !== undefined) return abandonment;
    // These are the records of the index entries that have just arrived.
    if (waits.wanted.size > 0) await allOrFirstError(this.#loadWanted());
    if (waits.isTooLarge) return 'too many rows';
    if (this.#snapshot === 'awaited') {
      this.#snapshot = 'taken';
      // If nothing else was missing, the next attempt can expect its reads to be at hand.
      if (waits.records.size === 0 && waits.results.size === 0) this.#waits = undefined;
    }
    return await this.run(stage, first);
  }

  #loadWanted(): Promise<void>[] {
    const { wanted } = this.#waits!;
    const loads = Array.from(wanted, ([table, uuids]) => this.#load(table, [...uuids]));
    wanted.clear();
    return loads;
  }

  /** Evaluates an expression before the first attempt. Returns undefined if it fails, as the attempt then will. */
  tryEvaluate(value: Evaluate, row: Row): Value | undefined {
    this.#refill();
    try {
      return value(row, this.context);
    } catch (error) {
      if (error !== tooLarge && !(error instanceof EvaluationSuspended) && !isThemisError(error))
        throw error;
      return undefined;
    }
  }

  #refill(): void {
    const { rowsMax } = this.#settings;
    this.#rowsLeft = rowsMax;
    this.#bytesLeft = this.#bytesMax;
    this.#slicesLeft = rowsMax < Infinity ? slicesMax : Infinity;
  }

  get #bytesMax(): number {
    const { rowsMax, memoryLimit } = this.#settings;
    return rowsMax < Infinity ? Math.min(bytesMax, memoryLimit / 16) : Infinity;
  }

  /** Counts a row against the budget, or the work of several. */
  spend(bytes: number, rows: number = 1): void {
    this.#bytesLeft -= bytes;
    this.#rowsLeft -= rows;
    if (this.#rowsLeft < 0 || this.#bytesLeft < 0) throw tooLarge;
    if (this.context.mustPause) this.#endTimeSlice();
  }

  /** Like `mustBeComparableAtOnce`. A very large value is left to the operators, which pause between such values. */
  comparable(value: Value): Value {
    mustBeComparableAtOnce(value, this.context);
    if (this.context.mustPause) this.#endTimeSlice();
    return value;
  }

  #endTimeSlice(): void {
    if (this.context.isOverdue && this.#settings.rowsMax < Infinity) throw tooLarge;
    this.context.nextTimeSlice();
  }

  /** The rows that a scan may still read. */
  get rowsLeft(): number {
    return this.#rowsLeft;
  }

  /** The estimated size of what the attempt has read and computed. */
  get bytesUsed(): number {
    return this.#bytesMax - this.#bytesLeft;
  }

  abandon(): never {
    throw tooLarge;
  }

  /** A transaction with privileges would check them, and make a new object, each time. */
  get catalog(): Transaction['catalog'] {
    return (this.#catalog ??= this.transaction.catalog);
  }

  /** Each table is opened once. */
  reader(table: CollectionInfo): TableReader {
    if (table === this.#table) return this.#reader!;
    if (this.#table !== undefined) (this.#readers ??= new Map()).set(this.#table, this.#reader!);
    this.#reader = this.#readers?.get(table) ?? this.transaction.reader(table);
    this.#table = table;
    return this.#reader;
  }

  /** Returns a record by its uuid or its index entry. After a miss, it returns undefined. */
  record(table: CollectionInfo, name: Uuid | IndexEntry): StoredRecord | undefined {
    if (this.#waits !== undefined)
      return this.#recordAfterMiss(table, typeof name === 'string' ? name : name.uuid);
    const reader = this.reader(table);
    const reading = typeof name === 'string' ? reader.get(name) : reader.fetch(name);
    if (!(reading instanceof Promise) && !this.#isMissForced()) return reading;
    this.#awaitRecord(table, typeof name === 'string' ? name : name.uuid, reading);
    return undefined;
  }

  #awaitRecord(
    table: CollectionInfo,
    uuid: Uuid,
    reading: Awaitable<StoredRecord | undefined>,
  ): void {
    const records = this.#recordsOf(table);
    records.set(uuid, missing);
    this.waitFor(Promise.resolve(reading).then((record) => void records.set(uuid, record)));
  }

  /** Like `record`. A short list takes one request to each shard. */
  records(table: CollectionInfo, uuids: readonly Uuid[]): readonly (StoredRecord | undefined)[] {
    if (uuids.length > this.#rowsLeft) throw tooLarge;
    if (this.#waits !== undefined || uuids.length > keysAtOnceMax)
      return uuids.map((uuid) => this.record(table, uuid));
    const reading = this.reader(table).getMany(uuids, true);
    if (!(reading instanceof Promise) && reading.length < uuids.length) throw tooLarge;
    if (!(reading instanceof Promise) && !this.#isMissForced()) return reading;
    const records = this.#recordsOf(table);
    for (const uuid of uuids) records.set(uuid, missing);
    this.waitFor(
      Promise.resolve(reading).then((found) => {
        // The records that were too large to come with these are fetched by the next attempt.
        for (const uuid of uuids.slice(found.length)) records.delete(uuid);
        found.forEach((record, i) => records.set(uuids[i]!, record));
      }),
    );
    return noItems;
  }

  /** Where one read has had to wait, others will too. They are therefore not tried one by one, but fetched together. */
  #recordAfterMiss(table: CollectionInfo, uuid: Uuid): StoredRecord | undefined {
    const records = this.#recordsOf(table);
    if (!records.has(uuid)) {
      this.want(table, uuid);
      this.misses++;
      return undefined;
    }
    const record = records.get(uuid);
    if (record !== missing) return record;
    this.misses++;
    return undefined;
  }

  /** Has a record fetched for the next attempt, together with the others of its table. */
  want(table: CollectionInfo, uuid: Uuid): void {
    const { wanted } = this.#waits!;
    wanted.set(table, (wanted.get(table) ?? new Set<Uuid>()).add(uuid));
  }

  async #load(table: CollectionInfo, wanted: readonly Uuid[]): Promise<void> {
    const records = this.#recordsOf(table);
    const uuids = wanted.filter((uuid) => !records.has(uuid));
    const size = newFetchSize();
    const run = { transaction: this.transaction, fetchSize: () => size };
    for (let start = 0; start < uuids.length && !this.#waits!.isTooLarge;)
      for (const record of await fetchPart(table, uuids, start, run)) {
        records.set(uuids[start++]!, record);
        this.noteFetched(record?.byteLength ?? 0);
      }
  }

  /** Notes a record that the attempt can take from an index entry that it has fetched. */
  keep(table: CollectionInfo, record: StoredRecord): void {
    this.#recordsOf(table).set(record.uuid, record);
    this.noteFetched(record.byteLength);
  }

  /** Returns false once the fetched records exceed the budget, so that no more must be fetched. */
  noteFetched(bytes: number): boolean {
    const waits = this.#begunWaits();
    waits.bytes += bytes;
    waits.isTooLarge ||= waits.bytes > bytesMax && this.#settings.rowsMax < Infinity;
    return !waits.isTooLarge;
  }

  /** Call it before a read of all shards. It notes a miss if the transaction has yet to take their snapshot. */
  awaitsSnapshot(): boolean {
    if (this.#snapshot === 'taken') return false;
    if (this.#snapshot === 'awaited') {
      this.misses++;
      return true;
    }
    const pinning = this.transaction.pin(wholeRing);
    this.#snapshot = pinning === undefined ? 'taken' : 'awaited';
    if (pinning !== undefined) this.waitFor(pinning);
    return pinning !== undefined;
  }

  /** Whether a read has had to wait, so that `fetched` may know a result. */
  get hasWaited(): boolean {
    return this.#waits !== undefined;
  }

  /** Returns what `fetch` has stored under a key, or `missing` while that read is running. Undefined if there was none. */
  fetched<Result extends object>(key: Value): Result | typeof missing | undefined {
    const result = this.#waits?.results.get(keyOf(key, this.context));
    if (result === missing) this.misses++;
    return result as Result | typeof missing | undefined;
  }

  /** Notes a miss whose result the next attempt finds under a key. */
  fetch(key: Value, read: () => Promise<object>): void {
    const { results } = this.#begunWaits();
    const text = keyOf(key, this.context);
    results.set(text, missing);
    this.waitFor(read().then((result) => void results.set(text, result)));
  }

  /** Whether a read that could be served at once must count as a miss. See `Thresholds.readsPerForcedMiss`. */
  #isMissForced(): boolean {
    return ++this.#reads >= thresholds.readsPerForcedMiss;
  }

  /** Whether a scan should try the entries that are at hand. */
  mayVisit(): boolean {
    return !this.#isMissForced();
  }

  /** Notes a miss. The next attempt begins when the read has ended. */
  waitFor(read: Promise<void>): void {
    this.misses++;
    this.#begunWaits().reads.push(read);
  }

  #recordsOf(table: CollectionInfo): FetchedRecords {
    const { records } = this.#begunWaits();
    if (!records.has(table)) records.set(table, new Map());
    return records.get(table)!;
  }

  #begunWaits(): Waits {
    return (this.#waits ??= {
      reads: [],
      wanted: new Map(),
      records: new Map(),
      results: new Map(),
      bytes: 0,
      isTooLarge: false,
    });
  }

  // The remaining members are the services of expressions.

  get random(): Env['random'] {
    return this.#settings.random;
  }

  get memory(): this {
    return this;
  }

  chargeTransient(bytes: number): void {
    if ((this.#bytesLeft -= bytes) < 0) throw tooLarge;
  }

  get listIndexes(): ExecutionServices['listIndexes'] {
    return (this.#listIndexes ??= new QueryLocalCache(this.#cacheMemory()));
  }

  get invariants(): ExecutionServices['invariants'] {
    return (this.#invariants ??= new QueryLocalCache(this.#cacheMemory()));
  }

  #cacheMemory(): ConstructorParameters<typeof QueryLocalCache>[0] {
    return { charge: (bytes) => this.chargeTransient(bytes), release() {} };
  }

  nextTimeSlice(): void {
    if (--this.#slicesLeft < 0) throw tooLarge;
  }

  warn(): void {
    // Only reads of SQL are unbounded, and its expressions raise no warnings.
    throw themisError('AQL_WARNING', { message: 'A program has met a warning.' });
  }
}

type FetchedRecords = Map<Uuid, StoredRecord | undefined | typeof missing>;

/** The reads of a statement that have had to wait. Their results serve all later attempts. */
interface Waits {
  /** Those that the present attempt has begun. */
  readonly reads: Promise<void>[];
  /** The records that it has left to be fetched together. */
  readonly wanted: Map<CollectionInfo, Set<Uuid>>;
  /** By the table with its use, because policies can show different rows to two parts of a statement. */
  readonly records: Map<CollectionInfo, FetchedRecords>;
  readonly results: Map<ValueKey, object | typeof missing>;
  bytes: number;
  isTooLarge: boolean;
}
