import { retentionNowMs, type Awaitable } from '@themisdb/base';
import { checkEncryptedNames, columnRules, referenceValidator, schemaRule } from '@themisdb/models';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { checkRowExpression, renameAttributes } from '@themisdb/planner';
import { rowExpressionCompiler } from '@themisdb/query';
import {
  type CollectionInfo,
  type CollectionSpec,
  type ForeignKeySpec,
  hasServerKeys,
  holdsData,
  isEncryptedSearchIndex,
  isTemporary,
  type Migration,
  parseAttributePath,
  shownNameOf,
  type SqlDefinition,
  tokensAt,
  type TrailingCopy,
} from '@themisdb/catalog';
import {
  compileRules,
  isKnownToHold,
  oldestKept,
  runTransaction,
  type CollectionRules,
  type Store,
  type StoredRecord,
  type Transaction,
  type WriteOrigin,
} from '@themisdb/storage';
import { mustBeAllowed } from '../access/permission.ts';
import { checkIndexFields } from '../lookup/check-expressions.ts';
import { inSmallBatches } from '../lookup/small-batches.ts';
import type { Session } from '../session/session.ts';
import { planChange, type ChangePlan, type CollectionChange } from './collection-change.ts';
import { tokenKeysOf } from '../encryption/keyrings.ts';
import { mustKeepDependents } from './dependents.ts';
import { mustAllowEncryption } from './encryption-change.ts';
import { plaintextOf, refusalOf, RowConversion } from './row-conversion.ts';
import { loadCopy, OnlineCopy, pauseChange } from './table-copy.ts';

/**
 * Converts and validates the existing rows when a collection is altered. The session's schema transaction
 * makes the change atomic.
 */
export class Alteration {
  readonly #session: Session;
  readonly #old: CollectionInfo;
  readonly #plan: ChangePlan;
  readonly #origin: WriteOrigin;
  readonly #isValidation: boolean;

  /** @throws UNKNOWN_COLUMN, INVALID_FIELD, COLLECTION_IN_USE */
  constructor(session: Session, old: CollectionInfo, change: CollectionChange) {
    this.#session = session;
    this.#old = old;
    this.#plan = planChange(old, change);
    this.#isValidation = change.sql?.isValidation === true;
    this.#origin = change.sql?.origin ?? { writer: session.caller };
    const catalogs = { whole: session.schema.catalog(), visible: session.catalog };
    // SQL makes this check itself, because it can cascade.
    if (change.sql === undefined)
      mustKeepDependents(
        old,
        { columns: this.#plan.spec.columns ?? [], nameAfter: (name) => this.#plan.kept.get(name) },
        catalogs,
      );
    if (this.#plan.encrypts) this.#mustBeEncryptable(change, catalogs);
  }

  #mustBeEncryptable(
    change: CollectionChange,
    catalogs: Parameters<typeof mustAllowEncryption>[3],
  ): void {
    const old = this.#old;
    const { spec, kept, keptIndexes } = this.#plan;
    checkEncryptedNames(spec);
    mustAllowEncryption(old, spec, kept, catalogs);
    const { columns, encryption } = spec;
    for (const index of [...keptIndexes.values(), ...(change.sql?.addIndexes ?? [])])
      if (spec.sql?.indexes?.every(({ fields }) => fields.join() !== index.fields.join()) !== false)
        checkIndexFields({ ...old, columns, encryption }, index);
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
    const spec = rewrites && hasServerKeys(declared) ? this.#withNewKeys(declared) : declared;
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
    const addsSearch = indexes.some(
      (index) =>
        isEncryptedSearchIndex(spec, index) &&
        ![...keptIndexes.values()].some(({ name }) => name === index.name),
    );
    // Whether a constraint, an index or a conversion accepts a value reveals something about that value.
    if ((rewrites || needsCheck || comparesTokens || addsSearch) && hasServerKeys(this.#old))
      mustBeAllowed(caller, 'encrypted:read', database.isAllowed, this.#old);
    const addsIndex = indexes.length > keptIndexes.size;
    const dropsColumn = (spec.columns?.length ?? 0) < (this.#old.columns?.length ?? 0);
    if ((rewrites && !dropsColumn) || addsIndex) database.diskLimits.mustHaveRoom(caller);
    // The errors and functions of the change can show any row.
    if (rewrites || needsCheck || addsIndex)
      database.readAudit?.open(caller.principal, this.#old)?.addAll();
    // Equal values have different search tokens under different keys.
    if (comparesTokens && !rewrites && tokenKeysOf(this.#old).length > 1)
      throw themisError('INVALID_INDEX', {
        message: `the keys of ${shownNameOf(this.#old)} are being rotated; add the unique constraint afterwards, or use CREATE UNIQUE INDEX CONCURRENTLY`,
      });
    const prepare: Migration['prepare'] = async (target, follow) => {
      const rules = this.#columnRules(target);
      if (rewrites)
        await (target.model === 'timeseries'
          ? this.#copyPoints(target)
          : this.#copy(target, rules, follow));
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
      canFollow: rewrites && (await this.#canFollow()),
      isValidation: this.#isValidation,
      prepare: rewrites || needsCheck ? prepare : undefined,
    });
  }

  /** Data keys are bound to the name of their collection, so a rewritten copy needs a new keyring. */
  #withNewKeys(spec: CollectionSpec): CollectionSpec {
    const { database, namespace } = this.#session;
    const { encryption } = this.#old;
    const original = encryption && { namespace, encryption };
    const made = database.cipher.keyrings.make({ namespace, name: spec.name }, original);
    const needsPurge = this.#plan.encrypts || encryption?.keyring?.needsPurge === true;
    const keyring = { ...made, ...(needsPurge && { needsPurge }) };
    return { ...spec, encryption: { ...spec.encryption!, keyring } };
  }

  /**
   * An empty table is changed at once, unless others share its switch. A row whose new key cannot be computed twice could not
   * be found in the copy.
   */
  async #canFollow(): Promise<boolean> {
    const old = this.#old;
    const { database, schemaTransaction } = this.#session;
    const schema = schemaTransaction!.schema!;
    if (!schema.mayFollow(old.id) || isTemporary(old.name)) return false;
    if (old.model === 'timeseries' || !holdsData(old)) return false;
    if (this.#plan.changesKeys && this.#hasVolatileKey()) return false;
    if (schema.isJoint || (old.sql?.partitioning ?? old.sql?.partitionOf) !== undefined)
      return true;
    return (await inSnapshot(database.store, (each) => each.reader(old).count())) > 0;
  }

  #hasVolatileKey(): boolean {
    const { spec, conversions } = this.#plan;
    const ofKey = ['_key', spec.shardKey, ...(spec.sql?.primaryKey?.columns ?? [])];
    // A generated column can read any other.
    const readsAll = spec.columns?.some(
      ({ name, generated }) => generated !== undefined && ofKey.includes(name),
    );
    return [...(conversions ?? [])].some(
      ([name, { isStable }]) => isStable !== true && (readsAll === true || ofKey.includes(name)),
    );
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

  /** Whether a foreign key is new or has a changed column. New keys can also change the targets of one within its table. */
  #isUnproven(key: ForeignKeySpec): boolean {
    if (key.isNotValid === true) return false;
    const { spec, changesKeys, kept, changed } = this.#plan;
    const { collection, column = '_key' } = key.references;
    return (
      (changesKeys && collection === spec.name && column === '_key') ||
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
      this.#plan.keptGenerated.has(column.name) ? { ...column, generated: undefined } : column,
    );
    return columns && compileRules(columnRules({ ...target, sql }, columns, compile));
  }

  /** Visits all entities in batches. */
  async #scan(
    collection: CollectionInfo,
    visit: (transaction: Transaction, rows: readonly StoredRecord[]) => Awaitable<void>,
  ): Promise<void> {
    const { database, schemaTransaction } = this.#session;
    const own = schemaTransaction!;
    const scan = async (transaction: Transaction): Promise<void> => {
      for await (const rows of inSmallBatches(transaction.reader(collection).scan())) {
        await visit(transaction, rows);
        await pauseChange(this.#session);
      }
    };
    await own.schema!.refresh();
    if (!this.#isValidation) return await scan(own);
    // The writers continue, so the reads must be of one snapshot.
    if (own.writes === 0 && !own.schema!.hasChanges) return await inSnapshot(database.store, scan);
    await own.pin();
    await scan(own);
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

  async #copy(
    target: CollectionInfo,
    rules: CollectionRules | undefined,
    follow: ((copy: TrailingCopy) => void) | undefined,
  ): Promise<void> {
    const session = this.#session;
    const schema = session.schemaTransaction!.schema!;
    // The rewrite of a related table has given this one a version that no snapshot has.
    const old = follow === undefined ? this.#old : schema.originalOf(this.#old.id)!;
    const [plan, origin] = [this.#plan, this.#origin];
    if (old.sql?.partitioning !== undefined) return;
    const { cipher } = session.database;
    const conversion = new RowConversion({ old, target, plan, rules, origin, cipher });
    if (follow === undefined) {
      await schema.refresh();
      return await loadCopy(session, conversion, session.schemaTransaction!);
    }
    const copy = new OnlineCopy(session, conversion);
    follow(copy);
    await copy.load();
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
        const before = plaintextOf(this.#session.database.cipher, target, row);
        const context = { operation: 'update', before, origin } as const;
        try {
          rules.reduce((document, each) => each?.prepare(document, context) ?? document, before);
        } catch (error) {
          throw refusalOf(this.#old, error, row.document());
        }
      }
    });
  }

  #checkReferences(target: CollectionInfo): Promise<void> {
    const findViolation = referenceValidator(target, (key) => this.#isUnproven(key));
    return this.#scan(target, async (transaction, rows) => {
      const violation = await findViolation(transaction, rows);
      if (violation !== undefined)
        throw refusalOf(this.#old, violation.error, violation.row.document());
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
    const { _key, ...tags } = plaintextOf(this.#session.database.cipher, collection, series);
    const { store } = this.#session.database;
    await runTransaction(store, {}, (transaction) =>
      transaction.writer(collection).putPoints([{ tags, ...points, isVerbatim: true }]),
    );
  }
}

async function inSnapshot<Result>(
  store: Store,
  read: (snapshot: Transaction) => Promise<Result>,
): Promise<Result> {
  const snapshot = await store.beginSnapshot({ readOnly: true });
  return await read(snapshot).finally(() => snapshot.rollback());
}
