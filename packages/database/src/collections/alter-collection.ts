import {
  attribute,
  isThemisError,
  makeObject,
  retentionNowMs,
  thresholds,
  type Awaitable,
  type ValueObject,
} from '@themisdb/base';
import { columnRules, convertValue, referenceValidator, schemaRule } from '@themisdb/models';
import { stringifyJson, themisError, type ErrorCode } from '@themisdb/protocol';
import { checkRowExpression, renameAttributes } from '@themisdb/planner';
import { rowExpressionCompiler } from '@themisdb/query';
import {
  shownNameOf,
  hasServerKeys,
  parseAttributePath,
  tokensAt,
  type CollectionInfo,
  type ForeignKeySpec,
  type SqlDefinition,
} from '@themisdb/catalog';
import {
  isKnownToHold,
  OffendingRow,
  oldestKept,
  runTransaction,
  type CollectionRules,
  type Loader,
  type StoredRecord,
  type Transaction,
  type WriteOrigin,
  compileRules,
} from '@themisdb/storage';
import { mustBeAllowed } from '../access/permission.ts';
import { inSmallBatches } from '../lookup/small-batches.ts';
import type { Session } from '../session/session.ts';
import { planChange, type ChangePlan, type CollectionChange } from './collection-change.ts';
import { tokenKeysOf } from '../encryption/keyrings.ts';
import { mustKeepDependents } from './dependents.ts';
import { PartialRewrite } from './partial-rewrite.ts';

/**
 * Converts and validates the existing rows when a collection is altered. The session's schema transaction
 * makes the change atomic.
 */
export class Alteration {
  readonly #session: Session;
  readonly #old: CollectionInfo;
  readonly #plan: ChangePlan;
  readonly #origin: WriteOrigin;
  /** The generated columns of SQL keep their values, which can stem from other settings or an earlier function. */
  readonly #keptGenerated: ReadonlySet<string>;

  /** @throws UNKNOWN_COLUMN, INVALID_FIELD, COLLECTION_IN_USE */
  constructor(session: Session, old: CollectionInfo, change: CollectionChange) {
    this.#session = session;
    this.#old = old;
    this.#plan = planChange(old, change);
    this.#keptGenerated = new Set(
      old.columns
        ?.filter(({ generated, sql }) => generated !== undefined && sql?.expression !== undefined)
        .flatMap(({ name }) => this.#plan.kept.get(name) ?? []),
    );
    this.#origin = change.sql?.origin ?? { writer: session.caller };
    // SQL makes this check itself, because it can cascade.
    if (change.sql === undefined)
      mustKeepDependents(
        old,
        { columns: this.#plan.spec.columns ?? [], nameAfter: (name) => this.#plan.kept.get(name) },
        { whole: session.schema.catalog(), visible: session.catalog },
      );
  }

  /** Returns the new definition. After an error, nothing has changed. */
  async run(): Promise<CollectionInfo> {
    const { database, caller, namespace, schemaTransaction } = this.#session;
    const {
      spec: declared,
      indexes,
      keptIndexes,
      missingValues,
      kept,
      changed,
      rewrites,
    } = this.#plan;
    database.checkSpec(namespace, declared);
    // Data keys are bound to the name of their collection, so the rewritten copy needs a new keyring.
    const keyring =
      rewrites &&
      hasServerKeys(declared) &&
      database.cipher.keyrings.make(
        { namespace, name: declared.name },
        { namespace, encryption: declared.encryption },
      );
    const spec = keyring
      ? { ...declared, encryption: { ...declared.encryption!, keyring } }
      : declared;
    if (!rewrites) await this.#removeExpiredPoints();
    const checksRows = this.#hasUnprovenRowRules();
    const checksKeys = declared.foreignKeys?.some((key) => this.#isUnproven(key)) === true;
    const needsCheck = checksRows || checksKeys;
    const comparesTokens = indexes.some(
      ({ unique, fields }) =>
        unique &&
        fields.some((field) => tokensAt(spec, parseAttributePath(field))) &&
        !this.#old.indexes.some((old) => old.unique && old.fields.join() === fields.join()),
    );
    // Whether a constraint or a conversion accepts a value reveals something about that value.
    if ((rewrites || needsCheck || comparesTokens) && hasServerKeys(this.#old))
      mustBeAllowed(caller, 'encrypted:read', database.isAllowed, this.#old);
    // Equal values have different search tokens under different keys.
    if (comparesTokens && !rewrites && tokenKeysOf(this.#old).length > 1)
      throw themisError('INVALID_INDEX', {
        message: `the keys of ${shownNameOf(this.#old)} are being rotated; add the unique constraint afterwards, or use CREATE UNIQUE INDEX CONCURRENTLY`,
      });
    const prepare = async (target: CollectionInfo): Promise<void> => {
      const rules = this.#columnRules(target);
      if (rewrites)
        await (target.model === 'timeseries'
          ? this.#copyPoints(target)
          : this.#copy(target, rules));
      if (checksRows) await this.#checkRows(target, rules);
      if (checksKeys) await this.#checkReferences(target);
    };
    return schemaTransaction!.schema!.migrateCollection(this.#old, {
      spec,
      indexes,
      keptIndexes,
      missingValues: new Map([...missingValues].filter(([, value]) => value !== null)),
      keptColumns: kept,
      changedColumns: changed,
      rewrites,
      prepare: rewrites || needsCheck ? prepare : undefined,
    });
  }

  /**
   * Whether the existing rows need a separate validation pass. They do if the new definition adds a
   * constraint on single rows that is not already checked while they are copied.
   */
  #hasUnprovenRowRules(): boolean {
    const old = this.#old;
    const { spec, rewrites, kept } = this.#plan;
    const { schema, columns = [] } = spec;
    const isSameSchema =
      stringifyJson((schema ?? null) as never) === stringifyJson((old.schema ?? null) as never);
    const wasNotNull = (name: string): boolean =>
      (this.#plan.missingValues.get(name) ?? null) !== null ||
      old.columns?.find((column) => kept.get(column.name) === name)?.notNull === true;
    return (
      (!rewrites && this.#unprovenChecks().length > 0) ||
      (schema?.level === 'strict' && (!isSameSchema || columns.length > 0)) ||
      (!rewrites && columns.some(({ name, notNull }) => notNull === true && !wasNotNull(name)))
    );
  }

  /** Whether a foreign key is new or has a changed column. A rewrite can also change the targets of one within its table. */
  #isUnproven(key: ForeignKeySpec): boolean {
    if (key.isNotValid === true) return false;
    const { spec, rewrites, kept, changed } = this.#plan;
    return (
      (rewrites && key.references.collection === spec.name) ||
      !isKnownToHold(key, this.#old, { spec, keptColumns: kept, changedColumns: changed })
    );
  }

  /**
   * The CHECK constraints that are new or read a changed column. The others are not evaluated again, because one that
   * depends on the time may no longer accept an old row.
   */
  #unprovenChecks(): NonNullable<SqlDefinition['checks']> {
    const { spec, kept, changed, conversions } = this.#plan;
    const isChanged = (name: string): boolean =>
      changed.has(name) || conversions?.has(name) === true;
    const proven = (this.#old.sql?.checks ?? [])
      .filter(
        ({ expression, isNotValid }) =>
          !isNotValid && !checkRowExpression(expression, 'default').some(isChanged),
      )
      .map(({ expression }) => renameAttributes(expression, (name) => kept.get(name) ?? name));
    return (spec.sql?.checks ?? []).filter(
      ({ expression, isNotValid }) => !isNotValid && !proven.includes(expression),
    );
  }

  #columnRules(target: CollectionInfo): CollectionRules | undefined {
    const sql = target.sql && { ...target.sql, checks: this.#unprovenChecks() };
    const compile = rowExpressionCompiler(this.#session.database.env);
    const columns = target.columns?.map((column) =>
      this.#keptGenerated.has(column.name) ? { ...column, generated: undefined } : column,
    );
    return columns && compileRules(columnRules({ ...target, sql }, columns, compile));
  }

  /** Visits all entities in batches. The caller's deadline cancels the change. */
  async #scan(
    collection: CollectionInfo,
    visit: (transaction: Transaction, rows: readonly StoredRecord[]) => Awaitable<void>,
  ): Promise<void> {
    const { database, caller, schemaTransaction } = this.#session;
    const transaction = schemaTransaction!;
    await transaction.schema!.refresh();
    const defaults = this.#plan.spec.columns?.map((column) => column.default ?? null) ?? [];
    const addedBytes = stringifyJson(defaults).length;
    for await (const rows of inSmallBatches(transaction.reader(collection).scan(), {
      addedBytes,
    })) {
      await visit(transaction, rows);
      await database.env.timers.yield();
      database.mustBeOpen();
      caller.checkDeadline();
    }
  }

  #copyPoints(target: CollectionInfo): Promise<void> {
    return this.#scan(this.#old, async (snapshot, rows) => {
      for (const series of rows)
        for await (const { times, values } of snapshot.reader(this.#old).readPoints(series.uuid))
          await this.#putPoints(target, series, {
            times: Array.from(times),
            values: Array.from(values),
          });
    });
  }

  async #copy(target: CollectionInfo, rules: CollectionRules | undefined): Promise<void> {
    const { database, schemaTransaction } = this.#session;
    if ((await schemaTransaction!.reader(this.#old).count()) === 0) return;
    const context = { operation: 'insert', origin: this.#origin } as const;
    const partial = PartialRewrite.tryCreate(this.#old, this.#plan, rules);
    const add = async (loader: Loader, rows: readonly StoredRecord[]): Promise<void> => {
      for (const row of rows) {
        const isPartial = partial !== undefined && row.byteLength <= thresholds.partialRowBytesMax;
        const inputs = isPartial ? partial.inputsOf(row) : this.#plaintext(this.#old, row);
        const converted = makeObject();
        for (const [name, conversion] of this.#plan.conversions ?? []) {
          const value = conversion.compute(inputs);
          converted[name] = value instanceof Promise ? await value : value;
        }
        try {
          const computed = isPartial
            ? partial.tryPrepare(inputs, converted, this.#origin)
            : undefined;
          const copying = computed !== undefined && loader.addRewritten(row, computed);
          if (copying instanceof Promise ? await copying : copying) continue;
          const old = isPartial ? this.#plaintext(this.#old, row) : inputs;
          const document = Object.assign(makeObject(), this.#converted(old), converted);
          await loader.add(rules?.prepare(document, context) ?? document, 0);
        } catch (error) {
          throw this.#refusal(error, this.#plaintext(this.#old, row));
        }
      }
    };
    await runTransaction(database.store, { isolation: 'snapshot' }, async (transaction) => {
      const loader = transaction.writer(target).beginLoad({
        rewrites: partial?.source,
        refusal: (error, _, document) => this.#refusal(error, document),
      });
      try {
        await this.#scan(this.#old, (_, rows) => add(loader, rows));
        await loader.finish();
      } finally {
        await loader.close();
      }
    });
  }

  /** Returns the stored attributes of an entity, decrypted. */
  #plaintext(collection: CollectionInfo, row: StoredRecord): ValueObject {
    const document = makeObject();
    for (const [name, value] of Object.entries(row.document()))
      if (name !== '_id' && name !== '_rev' && name !== '_urn') document[name] = value;
    return hasServerKeys(collection)
      ? this.#session.database.cipher.decrypt(collection, row.uuid, document)
      : document;
  }

  #converted(document: ValueObject): ValueObject {
    const {
      kept,
      spec: { columns, sql },
    } = this.#plan;
    // When a collection gets columns for the first time, no attribute is dropped. The rules reject
    // any attribute that the columns do not declare.
    if (columns === undefined || this.#old.columns === undefined) return document;
    const row = makeObject();
    const ends = sql === undefined || this.#old.type === 'edge' ? ['_from', '_to'] : [];
    // The `_key` is recomputed from the primary key.
    for (const name of [...(sql?.primaryKey ? [] : ['_key']), ...ends])
      if (Object.hasOwn(document, name)) row[name] = document[name]!;
    for (const [name, value] of this.#plan.missingValues) row[name] = value;
    for (const [from, to] of kept) row[to] = attribute(document, from);
    for (const column of columns) {
      const { name, generated } = column;
      if (Object.hasOwn(row, name))
        row[name] =
          generated !== undefined && !this.#keptGenerated.has(name)
            ? null
            : column.sql
              ? row[name]!
              : convertValue(row[name]!, column);
    }
    return row;
  }

  #checkRows(target: CollectionInfo, ofColumns: CollectionRules | undefined): Promise<void> {
    const { schema } = target;
    const origin = this.#origin;
    const rules = [
      ofColumns,
      schema?.level === 'strict' ? compileRules([schemaRule(target, schema)]) : undefined,
    ];
    return this.#scan(target, (_, rows) => {
      for (const row of rows) {
        const before = this.#plaintext(target, row);
        const context = { operation: 'update', before, origin } as const;
        try {
          rules.reduce((document, each) => each?.prepare(document, context) ?? document, before);
        } catch (error) {
          throw this.#refusal(error, row.document());
        }
      }
    });
  }

  #checkReferences(target: CollectionInfo): Promise<void> {
    const findViolation = referenceValidator(target, (key) => this.#isUnproven(key));
    return this.#scan(target, async (transaction, rows) => {
      const violation = await findViolation(transaction, rows);
      if (violation !== undefined) throw this.#refusal(violation.error, violation.row.document());
    });
  }

  /**
   * Deletes the points that have already expired. Expiry is lazy, so extending the retention period
   * would otherwise make some of them visible again.
   */
  async #removeExpiredPoints(): Promise<void> {
    const old = this.#old;
    const nowMs = retentionNowMs(this.#session.database.env.clock);
    const oldest = oldestKept(old, nowMs);
    const wider = { ...old, retention: this.#plan.spec.retention };
    if (oldestKept(wider, nowMs) >= oldest) return;
    await this.#scan(old, async (transaction, rows) => {
      for (const series of rows)
        for await (const { times } of transaction.reader(wider).readPoints(series.uuid, {
          to: oldest - 1,
        }))
          await this.#putPoints(old, series, {
            times: Array.from(times),
            values: Array.from(times, () => NaN),
          });
    });
  }

  async #putPoints(
    collection: CollectionInfo,
    series: StoredRecord,
    points: Record<'times' | 'values', readonly number[]>,
  ): Promise<void> {
    const { _key, ...tags } = this.#plaintext(collection, series);
    const { store } = this.#session.database;
    await runTransaction(store, {}, (transaction) =>
      transaction.writer(collection).putPoints([{ tags, ...points, isVerbatim: true }]),
    );
  }

  /** Adds the key of the offending entity to an error. */
  #refusal(error: unknown, document: ValueObject): unknown {
    if (!isThemisError(error) || error.retryable) return error;
    const key = document['_key'];
    return themisError(error.code as ErrorCode, {
      message: `${shownNameOf(this.#old)} was not changed, because of the entity with the key ${JSON.stringify(key)}: ${error.message}`,
      details: { ...error.details, key },
      cause: new OffendingRow(document),
    });
  }
}
