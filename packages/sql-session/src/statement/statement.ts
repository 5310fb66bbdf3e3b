// Prepares and executes the statements that read or change data or the schema. The session handles those that concern
// only its own state, such as SET and BEGIN.

import { LRUCache } from 'lru-cache';
import { isThemisError, type Abortable, type Value } from '@themisdb/base';
import { holderOf, mustBeAllowed, type OpenDatabase } from '@themisdb/database';
import {
  bindStatement,
  catalogKey,
  sqlTree,
  statementParams,
  type BoundStatement,
  type QueryRequest,
  type QueryRun,
  type ResultColumn,
  type BindOptions,
} from '@themisdb/query';
import {
  enumOf,
  loadSqlParser,
  sqlError,
  types,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlParser,
  type SqlType,
} from '@themisdb/sql';
import {
  hasServerKeys,
  type Catalog,
  type CollectionInfo,
  type Timestamp,
  type Transaction,
} from '@themisdb/storage';
import { checkedOptions } from '../ddl/options.ts';
import {
  bindingSchema,
  contextOf,
  type StatementContext,
} from '../system-catalog/binding-schema.ts';
import { builtInExtensions } from '../system-catalog/extensions.ts';
import type { SqlScope } from '../system-catalog/scope.ts';
import {
  SessionCatalog,
  type NameScope,
  type RunningStatement,
} from '../system-catalog/session-catalog.ts';
import { Ddl, isOn, type RunStatement } from '../ddl/ddl-context.ts';
import { withDependenciesLocked } from '../ddl/dependencies.ts';
import { objectWord, schemaChangeOf } from '../ddl/run-ddl.ts';
import { lockTables, takesTableLock } from './lock-table.ts';

export type { SqlScope };

export interface ExecuteOptions {
  /** Without one, the statement runs in autocommit mode, and is retried after a conflict. */
  readonly transaction: Transaction | undefined;
  readonly signal: Abortable;
}

export type SqlRow = readonly Value[];

export interface StatementResult {
  /** Returns the next batch of rows, or undefined at the end. */
  next(): Promise<readonly SqlRow[] | undefined>;
  close(): void;
  /** Valid at the end. */
  readonly commandTag: string;
  /** Set if the statement has committed a transaction of its own. */
  readonly commitTimestamp?: Timestamp | undefined;
}

export interface PreparedStatement {
  readonly parameterTypes: readonly SqlType[];
  /** Undefined if the statement returns no rows. */
  readonly columns: readonly ResultColumn[] | undefined;
  /** A statement of the kind `lock` takes locks, but writes nothing. For `ddl`, see `TransactionBlock.run`. */
  readonly kind: 'read' | 'lock' | 'write' | 'ddl' | 'utility';
  /** Whether the statement has a clause such as FOR UPDATE. */
  readonly locksRows?: boolean;
  execute(params: readonly Value[], options: ExecuteOptions): Promise<StatementResult>;
}

/** Resolves the names in the text forms of `regclass` and similar types. */
export function sqlCatalogOf(scope: NameScope): SessionCatalog {
  return new SessionCatalog(scope);
}

let parser: SqlParser | undefined;

const queryTags: Readonly<Partial<Record<sqlTree.NodeType, string>>> = {
  SelectStmt: 'SELECT',
  InsertStmt: 'INSERT 0',
  UpdateStmt: 'UPDATE',
  DeleteStmt: 'DELETE',
};

/**
 * Determines the parameter types and result columns of a statement. The result stays valid across schema changes, as
 * long as they leave the result columns alone.
 *
 * @throws A ThemisError that `toSqlError` turns into the error that PostgreSQL would raise.
 */
export async function prepareStatement(
  scope: SqlScope,
  statement: ParsedStatement,
  parameterTypes: readonly (SqlType | undefined)[],
  transaction: Transaction | undefined,
): Promise<PreparedStatement> {
  parser ??= await loadSqlParser();
  const { tree } = statement;
  const change = schemaChangeOf(tree);
  if (change !== undefined)
    return withoutRows('ddl', async (options) => {
      const ddl = ddlOf(scope, statement, options);
      return (await withDependenciesLocked(ddl, () => change.run(ddl))) ?? change.tag;
    });
  if ('ExplainStmt' in tree)
    return prepareExplain(scope, statement, tree.ExplainStmt, parameterTypes, transaction);
  if (queryTags[sqlTree.typeOfNode(tree)] === undefined) return prepareUtility(scope, tree);
  return new Query(
    scope,
    statement,
    await describe({ scope, parser, transaction }, statement, parameterTypes),
  );
}

function withoutRows(
  kind: 'ddl' | 'lock' | 'utility',
  run: (options: ExecuteOptions) => Promise<string>,
): PreparedStatement {
  return {
    kind,
    parameterTypes: [],
    columns: undefined,
    execute: async (_, options) => resultOf([], await run(options)),
  };
}

function resultOf(rows: readonly SqlRow[], commandTag: string): StatementResult {
  const batches = rows.length === 0 ? [] : [rows];
  return { commandTag, next: () => Promise.resolve(batches.pop()), close() {} };
}

function ddlOf(
  scope: SqlScope,
  statement: ParsedStatement,
  { signal, transaction }: ExecuteOptions,
): Ddl {
  const run: RunStatement = async (inner) => {
    const query = await prepareStatement(scope, inner, [], transaction);
    const result = await query.execute([], { transaction, signal });
    const rows: SqlRow[] = [];
    for (let batch = await result.next(); batch !== undefined; batch = await result.next())
      rows.push(...batch);
    return { rows, count: Number(result.commandTag.split(' ').at(-1)) };
  };
  return new Ddl(statement, { scope, parser: parser!, signal, transaction }, run);
}

interface Description extends Pick<BoundStatement, 'parameterTypes' | 'columns' | 'locksRows'> {
  readonly modifies: boolean;
  /** The tables with encrypted columns that the statement reads. */
  readonly encrypted: readonly CollectionInfo[];
  /** The plan of a statement without parameters, until its first execution has used it. */
  unused:
    | { readonly bound: BoundStatement; readonly catalog: Catalog; readonly settings: string }
    | undefined;
}

const descriptions = new WeakMap<OpenDatabase, LRUCache<string, Description>>();
const describedLengthMax = 256 * 1024;

function typesKey(parameterTypes: readonly (SqlType | undefined)[]): string {
  return parameterTypes.map((type) => type?.oid).join();
}

function pathKey(catalog: SessionCatalog): string {
  return catalog.hasPlainPath ? '' : JSON.stringify(catalog.path.searchPath);
}

/** The settings on which a plan depends. */
function settingsKey({ timeZone, catalog }: StatementContext): string {
  return timeZone + pathKey(catalog);
}

/** Replaces the enum types among those of parameters by their current definitions. */
function currentTypes<Type extends SqlType | undefined>(
  given: readonly Type[],
  catalog: SessionCatalog,
): readonly (Type | SqlType)[] {
  return given.map((type) => (type && enumOf(type) && catalog.typeByOid(type.oid)) ?? type);
}

async function describe(
  running: RunningStatement,
  { tree, text }: ParsedStatement,
  declared: readonly (SqlType | undefined)[],
): Promise<Description> {
  const { scope, transaction } = running;
  const { database, namespace } = scope.session;
  const catalogNow = (): Catalog => transaction?.catalog ?? scope.session.catalog;
  let cache = descriptions.get(database);
  if (cache === undefined)
    descriptions.set(
      database,
      (cache = new LRUCache({
        maxSize: describedLengthMax,
        sizeCalculation: (_, key) => key.length,
      })),
    );
  const keyFor = (catalog: Catalog): string =>
    `${namespace} ${catalogKey(catalog)} ${pathKey(contextOf(running).catalog)} ${typesKey(declared)} ${text}`;
  let catalog = catalogNow();
  const known = cache.get(keyFor(catalog));
  if (known !== undefined) return { ...known };
  let bound: BoundStatement;
  try {
    bound = bindStatement(tree, bindingSchema(running, catalog), declared);
  } catch (error) {
    // This node may not have heard of a schema change yet.
    if (!isThemisError(error)) throw error;
    await syncCatalog(running);
    if (catalogNow().version === catalog.version) throw error;
    bound = bindStatement(tree, bindingSchema(running, (catalog = catalogNow())), declared);
  }
  const { parameterTypes, columns, plan } = bound;
  const encrypted = plan.reads.filter(
    (table) => table.encryption !== undefined && table.columns !== undefined,
  );
  const description = {
    parameterTypes,
    columns,
    encrypted,
    modifies: plan.modifies,
    locksRows: bound.locksRows,
    unused: undefined,
  };
  cache.set(keyFor(catalog), description);
  return {
    ...description,
    unused:
      parameterTypes.length === 0
        ? { bound, catalog, settings: settingsKey(contextOf(running)) }
        : undefined,
  };
}

async function syncCatalog({ scope, transaction }: RunningStatement): Promise<void> {
  await scope.session.database.store.syncCatalog();
  transaction?.refreshCatalog();
}

/** A prepared SELECT, INSERT, UPDATE or DELETE. */
class Query implements PreparedStatement {
  readonly kind: 'read' | 'lock' | 'write';
  readonly locksRows: boolean;
  readonly columns: readonly ResultColumn[] | undefined;
  readonly #scope: SqlScope;
  readonly #statement: ParsedStatement;
  readonly #description: Description;
  readonly #variant: string;
  readonly #readsCatalog: boolean;

  constructor(scope: SqlScope, statement: ParsedStatement, description: Description) {
    this.kind = description.modifies ? 'write' : description.locksRows ? 'lock' : 'read';
    this.locksRows = description.locksRows;
    this.columns = description.columns;
    this.#scope = scope;
    this.#statement = statement;
    this.#description = description;
    // A plan is shared only by statements that expect the same columns.
    this.#variant = `${typesKey(description.parameterTypes)} ${typesKey(this.columns?.map(({ type }) => type) ?? [])}`;
    this.#readsCatalog = /pg_|information_schema|regclass/i.test(statement.text);
  }

  get parameterTypes(): readonly SqlType[] {
    const { parameterTypes } = this.#description;
    return parameterTypes.some(enumOf)
      ? currentTypes(parameterTypes, sqlCatalogOf(this.#scope))
      : parameterTypes;
  }

  request(params: readonly Value[], { transaction, signal }: ExecuteOptions): QueryRequest {
    const scope = this.#scope;
    const { database, caller, namespace, authorize, visibleCatalog } = scope.session;
    const { principal, consistency } = caller;
    if (principal.type !== 'unrestricted') mustBeAllowed(caller, 'query:run', database.isAllowed);
    // A ciphertext is not a value of its column's type.
    for (const table of this.#description.encrypted) {
      if (!hasServerKeys(table))
        throw unsupported(`reading "${table.name}", which its clients encrypt,`, 'Use an SDK.');
      mustBeAllowed(caller, 'encrypted:read', database.isAllowed, table.name);
    }
    const running = { scope, parser: parser!, transaction, signal };
    const context = contextOf(running);
    const bind = (catalog: Catalog, joinsSubqueries: boolean): BoundStatement =>
      this.#bind(running, catalog, context, { values: params, joinsSubqueries });
    return {
      text: this.#statement.text,
      params: statementParams(params, context),
      sql: { variant: `${settingsKey(context)} ${this.#variant}`, bind, context },
      namespace,
      user: 'name' in principal ? principal.name : null,
      holder: holderOf(principal),
      transaction,
      consistency,
      signal,
      authorize,
      visibleCatalog,
    };
  }

  #bind(
    running: RunningStatement,
    catalog: Catalog,
    context: StatementContext,
    options: BindOptions,
  ): BoundStatement {
    const { unused } = this.#description;
    this.#description.unused = undefined;
    if (
      unused?.catalog === catalog &&
      unused.settings === settingsKey(context) &&
      options.joinsSubqueries !== true
    )
      return unused.bound;
    const bound = bindStatement(
      this.#statement.tree,
      bindingSchema(running, catalog, context),
      currentTypes(this.#description.parameterTypes, context.catalog),
      options,
    );
    const isSame =
      bound.columns?.length === this.columns?.length &&
      (bound.columns ?? []).every(({ type }, i) => type.oid === this.columns![i]!.type.oid);
    if (!isSame) throw sqlError('0A000', 'cached plan must not change result type');
    return bound;
  }

  async execute(params: readonly Value[], options: ExecuteOptions): Promise<StatementResult> {
    const scope = this.#scope;
    if (this.#readsCatalog)
      await syncCatalog({ scope, parser: parser!, transaction: options.transaction });
    const run = await scope.session.database.queries.execute(this.request(params, options));
    return new QueryResult(run, queryTags[sqlTree.typeOfNode(this.#statement.tree)]!);
  }
}

class QueryResult implements StatementResult {
  readonly #run: QueryRun;
  readonly #batches: AsyncIterableIterator<Value[]>;
  readonly #verb: string;

  constructor(run: QueryRun, verb: string) {
    this.#run = run;
    this.#batches = run.batches();
    this.#verb = verb;
  }

  async next(): Promise<readonly SqlRow[] | undefined> {
    return (await this.#batches.next()).value as SqlRow[] | undefined;
  }

  close(): void {
    if (this.#run.state !== 'running') return;
    // The client has abandoned the query, so its errors are ignored.
    this.#batches.return!()
      .then(() => this.#run.close())
      .catch(() => undefined);
  }

  get commandTag(): string {
    const { stats } = this.#run;
    return `${this.#verb} ${this.#verb === 'SELECT' ? stats.rowsReturned : stats.writesExecuted}`;
  }

  get commitTimestamp(): Timestamp | undefined {
    return this.#run.commitTimestamp;
  }
}

async function prepareExplain(
  scope: SqlScope,
  statement: ParsedStatement,
  { query: tree, options }: pg.ExplainStmt,
  parameterTypes: readonly (SqlType | undefined)[],
  transaction: Transaction | undefined,
): Promise<PreparedStatement> {
  const given = checkedOptions(options, 'EXPLAIN');
  const isRun = isOn(given.get('analyze'));
  const query = await prepareStatement(
    scope,
    { ...statement, tree: tree! },
    parameterTypes,
    transaction,
  );
  if (!(query instanceof Query))
    throw unsupported('EXPLAIN of this statement', 'Explain a SELECT, INSERT, UPDATE or DELETE.');
  if ((given.get('format') ?? 'text') !== 'text')
    throw unsupported(`the format ${given.get('format')} of EXPLAIN`, 'Use FORMAT TEXT.');
  const { queries } = scope.session.database;
  const planText = async (request: QueryRequest): Promise<string> => {
    if (!isRun) return queries.explain(request).planText;
    const run = await queries.execute({ ...request, options: { profile: true } });
    for await (const _ of run.batches());
    return run.profile!.planText;
  };
  return {
    kind: isRun ? query.kind : 'read',
    parameterTypes: query.parameterTypes,
    columns: [{ name: 'QUERY PLAN', type: types.text, typmod: -1, tableOid: 0, columnNumber: 0 }],
    execute: async (params, each) =>
      resultOf(
        (await planText(query.request(params, each))).split('\n').map((line) => [line]),
        'EXPLAIN',
      ),
  };
}

/** The statements that are refused, by a pattern for the type of their node, each with its way out. */
const refusals: readonly (readonly [RegExp, string, string])[] = [
  [
    /Function|^DoStmt|^CallStmt|Trig|^RuleStmt|^DefineStmt|Cast|PLang/,
    'a user-defined function, procedure, trigger or rule',
    'Put the logic into the application, or follow the change feed.',
  ],
  [
    /Domain|CompositeType|Range/,
    'a domain, composite or range type',
    'Use a CHECK constraint, or jsonb.',
  ],
  [
    /Grant|Role|Policy|Privileges|Owned/,
    'managing roles and privileges in SQL',
    'Use themisdb user and themisdb role.',
  ],
  [/Listen|Unlisten|Notify/, 'LISTEN or NOTIFY', 'Follow the change feed.'],
  [/^MergeStmt/, 'MERGE', 'Use INSERT … ON CONFLICT.'],
  [/^CopyStmt/, 'COPY outside a PostgreSQL connection', 'Use themisdb import or themisdb export.'],
  [/Extension/, 'this extension', `Only these are built in: ${builtInExtensions.join(', ')}.`],
];

function prepareUtility(scope: SqlScope, tree: pg.Node): PreparedStatement {
  const done = (tag: string): PreparedStatement =>
    withoutRows('utility', () => Promise.resolve(tag));
  if ('VacuumStmt' in tree)
    return withoutRows('utility', () => {
      const { database, caller } = scope.session;
      mustBeAllowed(caller, 'collection:manage', database.isAllowed);
      database.queries.forgetStatistics();
      return Promise.resolve(tree.VacuumStmt.is_vacuumcmd === true ? 'VACUUM' : 'ANALYZE');
    });
  if ('LockStmt' in tree)
    return withoutRows(
      takesTableLock(tree.LockStmt) ? 'lock' : 'utility',
      async ({ transaction }) => {
        await lockTables(sqlCatalogOf(scope), tree.LockStmt, transaction);
        return 'LOCK TABLE';
      },
    );
  if (builtInExtensions.includes(sqlTree.nodeAs(tree, 'CreateExtensionStmt')?.extname ?? ''))
    return done('CREATE EXTENSION');
  if (sqlTree.nodeAs(tree, 'DropStmt')?.removeType === 'OBJECT_EXTENSION')
    return done('DROP EXTENSION');
  // A comment on any other object than an extension is a schema change.
  if ('CommentStmt' in tree) return done('COMMENT');
  if ('AlterOwnerStmt' in tree) return done(`ALTER ${objectWord(tree.AlterOwnerStmt.objectType)}`);
  const type = sqlTree.typeOfNode(tree);
  const [, feature, wayOut] = refusals.find(([pattern]) => pattern.test(type)) ?? [];
  const words =
    'DropStmt' in tree
      ? `DROP ${tree.DropStmt.removeType!.slice(7)}`
      : type
          .replace(/Stmt$/, '')
          .replace(/\B[A-Z]/g, ' $&')
          .toUpperCase();
  throw unsupported(
    feature ?? words,
    wayOut ?? 'See the differences from PostgreSQL in the documentation.',
  );
}
