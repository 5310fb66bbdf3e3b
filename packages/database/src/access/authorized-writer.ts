import {
  type Awaitable,
  type Value,
  type ValueObject,
  andThen,
  hasCode,
  noItems,
} from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type {
  BatchOptions,
  Changer,
  ChangerOptions,
  InsertOptions,
  LoadOptions,
  LockIntent,
  LockMode,
  PutOptions,
  RefusedRow,
  RowLoader,
  SeriesWrite,
  SeriesWritten,
  TableWriter,
  Upserter,
  UpserterOptions,
  WaitPolicy,
  WriteResult,
  WriteOptions,
} from '@themisdb/storage';
import type { ReadTrail } from './audited-reader.ts';
import { anyWrite, privilege } from './privileges.ts';
import type { RowFilter } from './row-filter.ts';

/** The checks that a transaction makes for one of its tables. */
export interface TableGuard {
  /**
   * Checks privileges, and returns the filter of the table if policies apply.
   *
   * @param given The documents or patches of a write for which privileges on their columns are enough.
   */
  check(privileges: string, given: readonly ValueObject[] | undefined): RowFilter | undefined;
  /** Precedes each write other than a removal. See `DiskLimits`. */
  mustHaveRoom(): void;
  mustFitLoad(bytes: number): void;
  /** Undefined unless the table is audited. */
  trail(): ReadTrail | undefined;
  /** See `AccessGuard.mayLock`. */
  mayLock(): boolean;
  /** Removes the names that the principal may not see from an error. */
  redact(error: unknown): unknown;
}

/** Checks the privileges and the policies for the writes to one table. */
export class AuthorizedWriter implements TableWriter {
  readonly #table: CollectionInfo;
  readonly #inner: TableWriter;
  readonly #guard: TableGuard;
  /** The last check that has succeeded. The writes of a statement are mostly of one kind. */
  #checked:
    | {
        readonly privileges: string;
        readonly isWhole: boolean;
        readonly filter: RowFilter | undefined;
      }
    | undefined;

  constructor(table: CollectionInfo, inner: TableWriter, guard: TableGuard) {
    this.#table = table;
    this.#inner = inner;
    this.#guard = guard;
  }

  uuidOf(key: string): Uuid {
    return this.#inner.uuidOf(key);
  }

  prefetch(uuids: readonly Uuid[]): Promise<number> {
    this.#check(anyWrite, noItems);
    return this.#inner.prefetch(uuids);
  }

  insert(document: ValueObject, options?: InsertOptions): Awaitable<WriteResult> {
    return this.#redacted(() =>
      (this.#checkGrowth(privilege.insert, [document]) ?? this.#inner).insert(document, options),
    );
  }

  insertMany(
    documents: readonly ValueObject[],
    options?: BatchOptions,
  ): Promise<(WriteResult | RefusedRow)[]> {
    const writer = this.#checkGrowth(privilege.insert, documents) ?? this.#inner;
    const replaces =
      this.#table.model === 'timeseries' && (options?.existingPoints ?? 'replace') === 'replace';
    const allowed: BatchOptions | undefined =
      replaces && this.#replacingDenial() !== undefined
        ? { ...options, existingPoints: 'refuse' }
        : options;
    return this.#eachRedacted(writer.insertMany(documents, allowed));
  }

  canLoad(hasDefaults?: boolean): boolean {
    this.#check(privilege.insert, noItems);
    return this.#inner.canLoad(hasDefaults);
  }

  beginLoad(options?: LoadOptions): RowLoader {
    const writer = this.#checkLoad() ?? this.#inner;
    return this.#redactingFinish(
      writer.beginLoad({
        ...options,
        mayLock: this.#guard.mayLock(),
        checkSize: (bytes) => this.#guard.mustFitLoad(bytes),
      }),
    );
  }

  async tryBeginChange(options: ChangerOptions): Promise<Changer | undefined> {
    const { assigned } = options;
    const filter =
      assigned === undefined
        ? this.#check(this.#revealing(privilege.delete), undefined)
        : this.#checkUpdate(assigned);
    // A policy has to see each row.
    if (filter !== undefined) return undefined;
    const changer = await this.#redacted(() => this.#inner.tryBeginChange(options));
    return changer && this.#redactingFinish(changer);
  }

  async tryBeginUpsert(options: UpserterOptions): Promise<Upserter | undefined> {
    const { assigned } = options;
    const filter = this.#checkLoad() ?? (assigned && this.#checkUpdate(assigned));
    if (filter !== undefined) return undefined;
    const upserter = await this.#redacted(() => this.#inner.tryBeginUpsert(options));
    return upserter && this.#redactingFinish(upserter);
  }

  makeRoom(): Promise<void> | undefined {
    // It follows a write, whose check is enough.
    if (this.#checked === undefined) this.#check(anyWrite, noItems);
    return this.#redacted(() => this.#inner.makeRoom());
  }

  put(document: ValueObject, options?: PutOptions): Awaitable<WriteResult> {
    const privileges = this.#revealing(privilege.insert + privilege.update);
    return this.#ofOldRow(() =>
      (this.#checkGrowth(privileges, undefined) ?? this.#inner).put(document, options),
    );
  }

  replace(uuid: Uuid, document: ValueObject, options?: WriteOptions): Awaitable<WriteResult> {
    const writer = this.#checkGrowth(this.#revealing(privilege.update), undefined) ?? this.#inner;
    return this.#ofOldRow(() => writer.replace(uuid, document, options));
  }

  update(uuid: Uuid, patch: ValueObject, options?: WriteOptions): Awaitable<WriteResult> {
    const writer = this.#checkGrowth(this.#revealing(privilege.update), [patch]) ?? this.#inner;
    return this.#ofOldRow(() => writer.update(uuid, patch, options));
  }

  remove(uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult> {
    const writer = this.#check(this.#revealing(privilege.delete), undefined) ?? this.#inner;
    return this.#ofOldRow(() => writer.remove(uuid, options));
  }

  putPoints(series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    this.#checkGrowth(privilege.insert, undefined);
    const mergeError = this.#replacingDenial();
    if (mergeError === undefined) return this.#inner.putPoints(series);
    // A caller that asks for the replacements refuses them itself.
    return this.#inner.putPoints(
      series.map((each) =>
        each.reportsReplacements === true
          ? each
          : { ...each, reportsReplacements: true, mergeError },
      ),
    );
  }

  /** Replacing a point is an update. Returns the error if the principal may only add points. */
  #replacingDenial(): Error | undefined {
    try {
      this.#guard.check(this.#revealing(privilege.update), undefined);
      return undefined;
    } catch (error) {
      if (hasCode(error, 'PERMISSION_DENIED')) return error;
      throw error;
    }
  }

  removePoints(points: readonly Value[]): Promise<(WriteResult | RefusedRow)[]> {
    this.#check(privilege.delete, undefined);
    const trail = this.#guard.trail();
    return this.#inner.removePoints(points).then((results) => {
      for (const each of results) if (!('error' in each)) trail?.add(each.uuid);
      return results;
    });
  }

  /** As in PostgreSQL, locking a row requires the permission to write it. */
  lockRow(uuid: Uuid, mode: LockMode, policy: WaitPolicy): void {
    this.#check(privilege.update, noItems);
    this.#inner.lockRow(uuid, mode, policy);
  }

  isSkipped(uuid: Uuid, mode: LockMode): boolean {
    this.#check(privilege.update, noItems);
    return this.#inner.isSkipped(uuid, mode);
  }

  lockAndFetch(uuid: Uuid, intent: LockIntent): Awaitable<void> {
    // The row may be hidden. If it is not, the statement locks it afterwards.
    if (this.#check(anyWrite, noItems) !== undefined) return undefined;
    if (intent.mode !== 'remove') this.#check(privilege.update, noItems);
    return this.#inner.lockAndFetch(uuid, intent);
  }

  chooseRow(uuid: Uuid, assigned: readonly string[] | undefined): void {
    this.#check(anyWrite, noItems);
    this.#inner.chooseRow(uuid, assigned);
  }

  noteConflictingRow(uuid: Uuid, document?: ValueObject): void {
    this.#check(anyWrite, noItems);
    this.#inner.noteConflictingRow(uuid, document);
  }

  /** Like `TableGuard.check`, but does not repeat a check whose result cannot depend on the documents. */
  #check(privileges: string, given: readonly ValueObject[] | undefined): RowFilter | undefined {
    const isWhole = given === undefined;
    const last = this.#checked;
    const { access, use } = this.#table;
    const dependsOnColumns =
      !isWhole && given.length > 0 && (use?.parent?.access ?? access) !== undefined;
    if (last?.privileges === privileges && last.isWhole === isWhole && !dependsOnColumns)
      return last.filter;
    const filter = this.#guard.check(privileges, given);
    this.#checked = { privileges, isWhole, filter };
    return filter;
  }

  /** `#check` for a write that can enlarge the table. */
  #checkGrowth(
    privileges: string,
    given: readonly ValueObject[] | undefined,
  ): RowFilter | undefined {
    const filter = this.#check(privileges, given);
    this.#guard.mustHaveRoom();
    return filter;
  }

  #checkLoad(): RowFilter | undefined {
    return this.#checkGrowth(privilege.insert, this.#table.use?.attributes && noItems);
  }

  #checkUpdate(columns: readonly string[]): RowFilter | undefined {
    const patch = Object.fromEntries(columns.map((name) => [name, null]));
    return this.#checkGrowth(this.#revealing(privilege.update), [patch]);
  }

  #redactingFinish<Writer extends { finish(): Promise<unknown> }>(writer: Writer): Writer {
    const finish = writer.finish.bind(writer);
    writer.finish = () => this.#redacted(finish);
    return writer;
  }

  /** A write returns the old row. Only GRANT can make a collection visible to a writer who may not read it. */
  #revealing(privileges: string): string {
    return this.#table.access === undefined ? privileges : privileges + privilege.select;
  }

  /** Runs a write that can return an existing row, which the audit log counts as a read. */
  #ofOldRow(write: () => Awaitable<WriteResult>): Awaitable<WriteResult> {
    const trail = this.#guard.trail();
    const writing = this.#redacted(write);
    if (trail === undefined) return writing;
    return andThen(writing, (result) => {
      if (result.before !== undefined) trail.add(result.before.uuid);
      return result;
    });
  }

  #redacted<Result>(write: () => Result): Result {
    try {
      const result = write();
      if (!(result instanceof Promise)) return result;
      return result.catch((error: unknown) => {
        throw this.#guard.redact(error);
      }) as Result;
    } catch (error) {
      throw this.#guard.redact(error);
    }
  }

  async #eachRedacted<Row extends object | undefined>(
    write: Promise<Row[]>,
  ): Promise<(Row | RefusedRow)[]> {
    return (await this.#redacted(() => write)).map((row) =>
      row !== undefined && 'error' in row ? { error: this.#guard.redact(row.error) } : row,
    );
  }
}
