import type { Awaitable, Value, ValueObject } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { StatementClock, StoredRecord } from './transaction.ts';

/** The records of a collection, the entries of an index, or its claims or global entries (`isPlaced`). */
export type RunContent = 'records' | { readonly index: IndexInfo; readonly isPlaced: boolean };

/** A column whose values a load receives as text. */
export interface TextColumn {
  readonly name: string;
  /**
   * The usual spelling, which is converted without `parse`. `limit` is the largest `integer`, or the greatest length of a `text`, or that to which a `padded` one is filled.
   * An `instant` has a UTC offset of zero, and a `timestamp` has that or none. A `vector` has exactly `limit` components.
   */
  readonly form:
    | 'integer'
    | 'decimal'
    | 'boolean'
    | 'date'
    | 'timestamp'
    | 'instant'
    | 'uuid'
    | 'text'
    | 'padded'
    | 'vector'
    | undefined;
  readonly limit: number;
  /** Returns the stored value of any spelling, or throws. */
  parse(bytes: Uint8Array, start: number, end: number): Value;
}

/** The table from whose rows a rewrite makes those of a new one. */
export interface RewriteSource {
  readonly table: CollectionInfo;
  /** Maps the new name of each column that keeps its values to the old name. */
  readonly unchanged: ReadonlyMap<string, string>;
}

export interface LoadOptions {
  /** The source of `addRewritten`. */
  readonly rewrites?: RewriteSource | undefined;
  /** Set if SQL has computed the values, which then need no further check of their types. */
  readonly session?: StatementClock | undefined;
  /** Whether rows that fit into the write buffer go there, so that a shared table stays open to other writers. See also `prefersStaging`. */
  readonly avoidsLock?: boolean | undefined;
  /** False for a caller whom LOCK TABLE would refuse. The table is then locked only for rows that outgrow the write buffer. */
  readonly mayLock?: boolean | undefined;
  /** Is called from time to time with the size of the rows so far, and throws to end the load. */
  readonly checkSize?: ((bytes: number) => void) | undefined;
  /** The columns of `addFields`. */
  readonly columns?: readonly TextColumn[] | undefined;
  /** The longest wait for the table's other writers, after which `finish` fails with 55P03. If set, a shard that is down soon gives NO_LEADER. */
  readonly lockMsMax?: number | undefined;
  /** Returns the error that `finish` throws for a row. `document` is in its stored form. */
  readonly refusal?:
    ((error: unknown, line: number, document: ValueObject) => Awaitable<unknown>) | undefined;
}

/**
 * Inserts any number of entities into a collection, within a transaction. A method that adds a row throws if the rules
 * refuse it. `line` identifies the row in later errors. Await each call before the next.
 */
export interface Loader {
  add(document: ValueObject, line: number): Awaitable<void>;
  /** Adds a JSON object without parsing it. Returns false if the caller has to parse it, and call `add`. */
  addJson(bytes: Uint8Array, start: number, end: number, line: number): Awaitable<boolean>;
  /**
   * Adds a row of a table. From `at` on, `bounds` has the start and the end in `bytes` of each of `LoadOptions.columns`,
   * with a start of -1 for null. `others` has the stored values of the columns that have defaults.
   */
  addFields(
    row: {
      readonly bytes: Uint8Array;
      readonly bounds: Int32Array;
      readonly at: number;
      readonly others: ValueObject | undefined;
    },
    line: number,
  ): Awaitable<void>;
  /**
   * Adds a row of `LoadOptions.rewrites` without decoding it. `computed` has the stored values of the columns that do not
   * keep theirs. No rule applies but NOT NULL. Returns false if the caller has to decode the row, and call `add`.
   */
  addRewritten(row: StoredRecord, computed: ValueObject): Awaitable<boolean>;
  /**
   * Adds a file of `TableReader.scanRuns`, unchecked. The collection must be empty, and have the name, the placement
   * and the layout of the source. All its records and index entries must be added this way.
   */
  addRun(content: RunContent, file: Uint8Array): Promise<void>;
  /**
   * Adds the records in such a file to a collection that may have another name or placement, and derives their index
   * entries. Its layout must be able to read them. No rule applies, unless they are decoded for `convert`, which can also leave one out.
   */
  addRecords(
    file: Uint8Array,
    convert?: (document: ValueObject) => ValueObject | undefined,
  ): Promise<void>;
  /**
   * Checks keys, unique values and foreign keys, and makes the rows part of the transaction. In one with locks, call it
   * within a statement. After a large load, other writers of the table wait until the transaction ends.
   * @throws KEY_EXISTS, UNIQUE_VIOLATION, FOREIGN_KEY_VIOLATION, WRITE_CONFLICT, DISK_FULL
   */
  finish(): Promise<void>;
  /** Must be called in any case. After an error, return to a savepoint from before the load, or roll back. */
  close(): Promise<void>;
}

export interface ChangerOptions {
  /** The columns that an update sets. Undefined for a removal. */
  readonly assigned: readonly string[] | undefined;
  /** Receives the number of rows that `finish` has changed so far. */
  readonly onProgress?: ((rows: number) => void) | undefined;
  /** See `WriteOptions.keepsGenerated`. */
  readonly keepsGenerated?: boolean | undefined;
  /** Whether the caller is going to read `Changer.rows`. */
  readonly keepsRows?: boolean | undefined;
  /** Returns the error that `finish` throws if the row with a `_key` would duplicate a unique value. */
  readonly refusal?:
    ((error: unknown, key: string, patch: ValueObject) => Awaitable<unknown>) | undefined;
}

export interface ChangedRow {
  /** The position of its call among those of `Changer.add`, from 0. */
  readonly line: number;
  /** Undefined for a removal. */
  readonly after?: StoredRecord | undefined;
}

/** Updates or removes any number of a table's rows, within a statement of SQL. Await each call before the next. */
export interface Changer {
  /**
   * Names a row that exists. If it is named again, the later call has no effect.
   * @param patch For an update: the stored values of the assigned columns.
   */
  add(uuid: Uuid, patch?: ValueObject): Awaitable<void>;
  /** Like `add`, with a `_key`. */
  addByKey(key: string, patch?: ValueObject): Awaitable<void>;
  /**
   * Makes the changes part of the transaction, and returns their number. Foreign keys follow at the end of the statement.
   * @throws The error of the first row that a rule refuses; UNIQUE_VIOLATION, WRITE_CONFLICT, DISK_FULL
   */
  finish(): Promise<number>;
  /** After `finish`, yields the changed rows in the order of their lines. */
  rows(): AsyncIterable<readonly ChangedRow[]>;
  /** Must be called in any case. After an error, the statement must fail. */
  close(): Promise<void>;
}

export interface UpserterOptions extends Pick<LoadOptions, 'refusal'> {
  /** The names of the unique constraints and indexes on which rows conflict. */
  readonly arbiters: readonly string[];
  /** The columns that an update sets. Undefined if there are no updates. */
  readonly assigned: readonly string[] | undefined;
}

/** The row with which another conflicts: one that existed before the `Upserter`, or one that it has `inserted`. */
export type Conflict = Uuid | 'inserted';

/** Inserts or updates many rows of a table, within a statement of SQL. Its memory grows with the inserted rows. */
export interface Upserter extends Pick<Changer, 'close'> {
  /** Inserts those rows that conflict with none. They must have passed the step `propose`. Returns the conflict of each. */
  insertAbsent(rows: readonly ValueObject[]): Promise<(Conflict | undefined)[]>;
  /** See `Changer.add`. */
  update(uuid: Uuid, patch: ValueObject): Awaitable<void>;
  /** See `Loader.finish` and `Changer.finish`. */
  finish(): Promise<void>;
}
