import {
  type Awaitable,
  type Value,
  type ValueObject,
  andThen,
  hasCode,
  noItems,
  orElse,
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
import { bytesOfRow, scalarBytes, type Growth } from './disk-limits.ts';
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
  /** Undefined unless the namespace has a `disk_limit`. */
  readonly growth: Growth | undefined;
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
    return this.#counted(
      this.#redacted(() =>
        (this.#checkGrowth(privilege.insert, [document]) ?? this.#inner).insert(document, options),
      ),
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
        checkSize: this.#guard.growth?.loadCheck(),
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
    if (changer === undefined) return undefined;
    if (assigned !== undefined && this.#guard.growth !== undefined) {
      changer.add = this.#countingPatches(changer.add.bind(changer));
      changer.addByKey = this.#countingPatches(changer.addByKey.bind(changer));
    }
    return this.#redactingFinish(changer);
  }

  async tryBeginUpsert(options: UpserterOptions): Promise<Upserter | undefined> {
    const { assigned } = options;
    const filter = this.#checkLoad() ?? (assigned && this.#checkUpdate(assigned));
    if (filter !== undefined) return undefined;
    const upserter = await this.#redacted(() => this.#inner.tryBeginUpsert(options));
    if (upserter === undefined) return undefined;
    const { growth } = this.#guard;
    if (growth !== undefined) {
      const insertAbsent = upserter.insertAbsent.bind(upserter);
      upserter.update = this.#countingPatches(upserter.update.bind(upserter));
      upserter.insertAbsent = async (rows) => {
        this.#guard.mustHaveRoom();
        const conflicts = await insertAbsent(rows);
        for (const [i, row] of rows.entries())
          if (conflicts[i] === undefined) growth.add(bytesOfRow(row));
        return conflicts;
      };
    }
    return this.#redactingFinish(upserter);
  }

  makeRoom(): Promise<void> | undefined {
    // It follows a write, whose check is enough.
    if (this.#checked === undefined) this.#check(anyWrite, noItems);
    return this.#redacted(() => this.#inner.makeRoom());
  }

  put(document: ValueObject, options?: PutOptions): Awaitable<WriteResult> {
    const privileges = this.#revealing(privilege.insert + privilege.update);
    const writer = this.#checkGrowth(privileges, undefined) ?? this.#inner;
    return this.#ofOldRow(() => writer.put(document, options), document);
  }

  replace(uuid: Uuid, document: ValueObject, options?: WriteOptions): Awaitable<WriteResult> {
    const writer = this.#checkGrowth(this.#revealing(privilege.update), undefined) ?? this.#inner;
    return this.#ofOldRow(() => writer.replace(uuid, document, options), uuid);
  }

  update(uuid: Uuid, patch: ValueObject, options?: WriteOptions): Awaitable<WriteResult> {
    const writer = this.#checkGrowth(this.#revealing(privilege.update), [patch]) ?? this.#inner;
    return this.#ofOldRow(() => writer.update(uuid, patch, options), uuid);
  }

  remove(uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult> {
    const writer = this.#check(this.#revealing(privilege.delete), undefined) ?? this.#inner;
    return this.#ofOldRow(() => writer.remove(uuid, options), uuid);
  }

  putPoints(series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    this.#checkGrowth(privilege.insert, undefined);
    this.#guard.growth?.add(scalarBytes * series.reduce((sum, { times }) => sum + times.length, 0));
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

  /**
   * Runs a write that can return an existing row, or quote it in an error, which the audit log counts as a read.
   * @param target The row, or the document that names it.
   */
  #ofOldRow(
    write: () => Awaitable<WriteResult>,
    target: Uuid | ValueObject,
  ): Awaitable<WriteResult> {
    const trail = this.#guard.trail();
    if (trail === undefined) return this.#counted(this.#redacted(write));
    const writing = orElse(
      () => this.#counted(this.#redacted(write)),
      (error) => {
        if (hasCode(error, 'ENTITY_NOT_FOUND', 'INVALID_KEY', 'WRITE_CONFLICT')) throw error;
        if (typeof target === 'string') trail.add(target);
        else if (typeof target['_key'] === 'string') trail.add(this.uuidOf(target['_key']));
        // The columns of the primary key name the row.
        else if (this.#table.sql?.primaryKey !== undefined) trail.addAll();
        throw error;
      },
    );
    return andThen(writing, (result) => {
      if (result.before !== undefined) trail.add(result.before.uuid);
      return result;
    });
  }

  #counted(writing: Awaitable<WriteResult>): Awaitable<WriteResult> {
    return this.#guard.growth === undefined
      ? writing
      : andThen(writing, (result) => this.#count(result));
  }

  #count(result: WriteResult): WriteResult {
    const { before, after } = result;
    // A removal makes no room, because a savepoint can undo it.
    this.#guard.growth?.add(Math.max(0, (after?.byteLength ?? 0) - (before?.byteLength ?? 0)));
    return result;
  }

  /** A write of a set of rows does not tell their former sizes, so each patch counts as a whole. */
  #countingPatches<Row, Patch extends ValueObject | undefined>(
    write: (row: Row, patch: Patch) => Awaitable<void>,
  ): (row: Row, patch?: Patch) => Awaitable<void> {
    return (row, patch) => {
      this.#guard.mustHaveRoom();
      this.#guard.growth!.add(bytesOfRow(patch!));
      return write(row, patch!);
    };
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

  async #eachRedacted(
    write: Promise<(WriteResult | RefusedRow)[]>,
  ): Promise<(WriteResult | RefusedRow)[]> {
    return (await this.#redacted(() => write)).map((row) =>
      'error' in row ? { error: this.#guard.redact(row.error) } : this.#count(row),
    );
  }
}
