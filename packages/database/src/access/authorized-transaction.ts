import { equalValues, noItems, type Awaitable, type Value, type ValueObject } from '@themisdb/base';
import {
  sqlKindOf,
  sqlNameOf,
  hasServerKeys,
  type Catalog,
  type CollectionInfo,
  type IndexInfo,
  entryWithOid,
  oidOfCollection,
  isDeepEqual,
} from '@themisdb/catalog';
import { themisError, type Uuid } from '@themisdb/protocol';
import { sqlError } from '@themisdb/sql';
import type {
  AccessGuard,
  ColumnPath,
  EdgeLists,
  EdgeRequest,
  LinkValueOf,
  EncodedRows,
  FragmentReads,
  IndexEntry,
  IndexRange,
  InsertOptions,
  LoadOptions,
  LockMode,
  NodeRows,
  PointRange,
  Points,
  PointsOrTotals,
  PointTotals,
  PutOptions,
  RefusedRow,
  RowLoader,
  RunContent,
  ScanRequest,
  SearchHit,
  SearchRequest,
  SeriesWrite,
  SeriesWritten,
  StoredRecord,
  Transaction,
  WaitPolicy,
  LockIntent,
  WriteOptions,
  WriteResult,
  StatementOptions,
  CommandSnapshot,
} from '@themisdb/storage';
import { withoutHiddenNames, withoutHiddenValues } from './hidden-names.ts';
import { denial, isOfOtherSession } from './permission.ts';
import { actingAs, loginOf, type Owner, type Principal, withResolved } from './principal.ts';
import { type Privileges } from './privileges.ts';
import { cannotFilter, RowFilter, type PolicyBatch, type PolicyRunner } from './row-filter.ts';
import { visibleCatalog } from './visible-catalog.ts';
import type { Caller } from './caller.ts';
import { TransactionWrapper } from './transaction-wrapper.ts';

/** The part of a `Session` that decides its requests. */
export interface Authority {
  readonly caller: Owner & Pick<Caller, 'temporarySchema'>;
  readonly privileges: Privileges;
  readonly runPolicy: PolicyRunner;
}

/** For the transaction of a policy's query: the caller, and the conditions that are being evaluated. */
export interface PolicyFrame {
  readonly caller: Owner;
  readonly principal: Principal;
  readonly conditions: readonly string[];
}

/** A write returns the old row. Only GRANT can make a collection visible to a writer who may not read it. */
const revealing = ({ access }: CollectionInfo, privileges: string): string =>
  access === undefined ? privileges : `${privileges}r`;

/** The attributes on which an operation needs a privilege, or undefined if it needs the privilege on the whole table. */
function attributesFor(
  privilege: string,
  { use }: CollectionInfo,
  documents: readonly ValueObject[] | undefined,
): Iterable<string> | undefined {
  // Only a plan of SQL confines itself to some attributes of the rows that it reads.
  if (privilege === 'r') return use?.attributes?.['r'];
  if (documents === undefined) return undefined;
  return (
    use?.attributes?.[privilege] ??
    documents
      .flatMap((each) => Object.keys(each))
      // A patch can have the attributes that identify its entity.
      .filter((name) => privilege !== 'w' || !['_key', '_id', '_rev'].includes(name))
  );
}

const isDefiner = (principal: Principal): boolean =>
  'definerIn' in principal && principal.definerIn !== undefined;

const entryOf = (collection: CollectionInfo): CollectionInfo =>
  collection.use?.collection ?? collection;

/**
 * Wraps a transaction and checks the principal's permission on every collection that it reads or writes,
 * and applies its policies (see row-filter.ts). Under a policy, it withholds the reads that it cannot filter.
 * AQL is authorized here rather than at planning time, because a query can name collections at run time,
 * as in `DOCUMENT(@id)`.
 * Collection rules, such as cascading foreign keys, run below this wrapper and are not checked.
 *
 * Methods that take a collection throw PERMISSION_DENIED (UNAUTHENTICATED for an anonymous principal)
 * before they reach the store.
 */
export class AuthorizedTransaction
  extends TransactionWrapper
  implements Transaction, Owner, AccessGuard
{
  readonly namespace: string;
  /** The principal of an SQL session can change, but not for a query that has begun. */
  readonly principal: Principal;
  readonly #authority: Authority;
  readonly #frame: PolicyFrame | undefined;
  readonly #privilegesAtStart: Privileges;
  /** The last step of a policy's query that is running or waiting. */
  #policyStep: Promise<IteratorResult<PolicyBatch>> | undefined;

  constructor(inner: Transaction, authority: Authority, frame?: PolicyFrame) {
    super(inner);
    this.namespace = authority.caller.namespace;
    this.principal = (frame ?? authority.caller).principal;
    this.#authority = authority;
    this.#frame = frame;
    this.#privilegesAtStart = authority.privileges.frozen;
  }

  get guard(): AccessGuard {
    return this;
  }

  mustUse(collection: CollectionInfo): void {
    this.#check(collection, 'r');
  }

  mustStillRead(objects: readonly CollectionInfo[]): void {
    const { principal, namespace } = this;
    const before = this.#privilegesAtStart;
    const now = this.#authority.privileges.frozen;
    if (now === before || principal.type === 'unrestricted') return;
    const mayRead = ({ isAllowed }: Privileges, { name }: CollectionInfo): boolean =>
      isAllowed(principal, { permission: 'entity:read', namespace, collection: name });
    for (const object of objects) {
      const current = now.successorOf(object);
      if (current === undefined) continue;
      const readsTable = mayRead(before, object);
      if (!readsTable && !before.hasOnColumns(principal, object, 'r')) continue;
      const policies = now.policiesOn(principal, current);
      if (
        (mayRead(now, current) ||
          (!readsTable && now.keepsAll(principal, before.successorOf(object)!, current))) &&
        (policies === undefined ||
          equalValues(
            policies as unknown as Value,
            (before.policiesOn(principal, object) ?? null) as Value,
          ))
      )
        continue;
      throw themisError('PERMISSION_DENIED', {
        message: `your access to ${sqlNameOf(object)} has changed since the query began; run it again`,
      });
    }
  }

  redact(error: unknown): unknown {
    return withoutHiddenValues(error, this.#visibleAtStart, this.namespace);
  }

  /**
   * Checks the privileges for a use of a collection, and returns its filter if policies apply.
   * @param usual The privileges, unless the plan names them. `?` is any kind of write.
   * @param given The documents or patches of a write for which privileges on their columns are enough.
   */
  #check(
    collection: CollectionInfo,
    usual: string,
    given: readonly ValueObject[] | undefined = usual === 'r' || usual === '?'
      ? noItems
      : undefined,
  ): RowFilter | undefined {
    const { use } = collection;
    const named = use?.parent ?? entryOf(collection);
    const { namespace, name } = named;
    const wanted = (use?.privileges ?? usual) + (use?.returnsRows === true ? 'r' : '');
    if (this.principal.type === 'unrestricted' && isOfOtherSession(this.#authority.caller, name))
      throw sqlError('42501', 'cannot access temporary tables of other sessions');
    // The server reads its system namespace as the unrestricted principal, even when it has users.
    if (this.principal.type === 'unrestricted' || wanted === '') return undefined;
    const { privileges } = this.#authority;
    const principal =
      use?.role === undefined ? this.principal : actingAs(this.principal, use.role, namespace);
    for (let i = 0; i < wanted.length; i++) {
      const privilege = wanted[i] === '?' ? 'awd' : wanted[i]!;
      const permission = privilege === 'r' ? 'entity:read' : 'entity:write';
      const request = { permission, namespace, collection: name, privilege } as const;
      if (privileges.isAllowed(principal, request)) continue;
      if (
        use?.isResolved === true &&
        privileges.isAllowed(withResolved(principal, [named.oid]), request)
      )
        continue;
      const columns = named.access && attributesFor(privilege, collection, given);
      if (columns === undefined || !privileges.hasOnColumns(principal, named, privilege, columns))
        throw denial(
          principal,
          request,
          privileges.isSqlRole(principal) ? `${sqlKindOf(named)} ${sqlNameOf(named)}` : undefined,
        );
    }
    if (wanted.includes('r')) mustHaveHeld(principal, named, privileges);
    if (usual !== 'r' && (wanted.includes('a') || wanted.includes('w')))
      mustExecuteRules(this.principal, entryOf(collection), privileges);
    // A policy, a view or a function would decide by the memberships of the past.
    const isHistory = !this.inner.indexesReadable;
    if (
      isHistory &&
      !privileges.readsAllOf(
        isDefiner(this.principal) ? loginOf(this.principal) : this.principal,
        named,
      )
    )
      throw themisError('PERMISSION_DENIED', {
        message:
          'a read of an earlier time needs the right to read all rows of its tables, without a policy or a view; leave out asOf',
      });
    const table = privileges.filtered(principal, named);
    return table && this.#filterOf(collection, table, principal);
  }

  #filterOf(collection: CollectionInfo, table: CollectionInfo, principal: Principal): RowFilter {
    const { inner } = this;
    const { privileges, runPolicy } = this.#authority;
    const { caller = this, conditions = [] } = this.#frame ?? {};
    return new RowFilter({
      inner,
      collection,
      policies: privileges.policiesOn(principal, table)!,
      matches: (condition, rows, options) => {
        const step = `${table.id} ${condition}`;
        if (conditions.includes(step))
          throw sqlError(
            '42P17',
            `infinite recursion detected in policy for relation "${sqlNameOf(table)}"`,
          );
        const transaction = new AuthorizedTransaction(inner, this.#authority, {
          caller,
          principal,
          conditions: [...conditions, step],
        });
        return this.#inTurn(
          runPolicy({
            caller,
            table: entryOf(collection),
            name: sqlNameOf(
              entryWithOid(inner.catalog, table.namespace, oidOfCollection(table)) ?? table,
            ),
            condition,
            rows,
            ...options,
            transaction,
          }),
        );
      },
    });
  }

  /** Reads can run in parallel, but the functions that policies call cannot. A failure also ends the steps that wait. */
  async *#inTurn(batches: ReturnType<PolicyRunner>): ReturnType<PolicyRunner> {
    const iterator = batches[Symbol.asyncIterator]();
    try {
      for (;;) {
        const step: Promise<IteratorResult<PolicyBatch>> = (this.#policyStep =
          this.#policyStep?.then(() => iterator.next()) ?? iterator.next());
        const next = await step.finally(
          () => void (this.#policyStep === step && (this.#policyStep = undefined)),
        );
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      await iterator.return?.();
    }
  }

  /** Checks the privileges for an operation that no policy can concern. */
  #checked(
    collection: CollectionInfo,
    usual: string,
    given?: readonly ValueObject[],
  ): CollectionInfo {
    this.#check(collection, usual, given);
    return entryOf(collection);
  }

  #redacted<Result>(collection: CollectionInfo, write: () => Result): Result {
    // Deferred errors reach the client, regardless of the writer.
    if (!isDefiner(this.principal)) this.constraints.redact = this.#redactWrite;
    try {
      const result = write();
      if (!(result instanceof Promise)) return result;
      return result.catch((error: unknown) => {
        throw this.#redactWrite(error, collection);
      }) as Result;
    } catch (error) {
      throw this.#redactWrite(error, collection);
    }
  }

  /** Unlike `catalog`, this outlasts the transaction. */
  get #visibleAtStart(): Catalog {
    return visibleCatalog(this.#privilegesAtStart.catalog, this, this.#privilegesAtStart);
  }

  readonly #redactWrite = (error: unknown, written: CollectionInfo): unknown => {
    const catalog = this.#visibleAtStart;
    return catalog.isPartial === true ? withoutHiddenNames(error, written, catalog) : error;
  };

  #eachRedacted<Row extends object | undefined>(
    collection: CollectionInfo,
    write: Promise<Row[]>,
  ): Promise<(Row | RefusedRow)[]> {
    const { catalog } = this;
    if (catalog.isPartial !== true) return write;
    return this.#redacted(collection, () => write).then((rows) =>
      rows.map((row) =>
        row !== undefined && 'error' in row
          ? { error: withoutHiddenNames(row.error, collection, catalog) }
          : row,
      ),
    );
  }

  get catalog(): Catalog {
    return visibleCatalog(this.inner.catalog, this, this.#authority.privileges);
  }

  get(collection: CollectionInfo, uuid: Uuid): Awaitable<StoredRecord | undefined> {
    return this.#check(collection, 'r')?.get(uuid) ?? this.inner.get(entryOf(collection), uuid);
  }

  getMany(
    collection: CollectionInfo,
    uuids: readonly Uuid[],
  ): Awaitable<(StoredRecord | undefined)[]> {
    return (
      this.#check(collection, 'r')?.getMany(uuids) ?? this.inner.getMany(entryOf(collection), uuids)
    );
  }

  prefetch(collection: CollectionInfo, uuids: readonly Uuid[]): Promise<number> {
    return this.inner.prefetch(this.#checked(collection, '?'), uuids);
  }

  scan(collection: CollectionInfo, request?: ScanRequest): AsyncIterableIterator<StoredRecord[]> {
    return (
      this.#check(collection, 'r')?.scan(request) ?? this.inner.scan(entryOf(collection), request)
    );
  }

  scanColumns(
    collection: CollectionInfo,
    paths: readonly ColumnPath[],
    readsRecords: boolean = true,
  ): ReturnType<Transaction['scanColumns']> {
    const filter = this.#check(collection, 'r');
    // Decrypted values are never cached.
    if (hasServerKeys(collection)) return Promise.resolve(undefined);
    return filter
      ? Promise.resolve(filter.scanColumns(paths, readsRecords))
      : this.inner.scanColumns(entryOf(collection), paths);
  }

  scanIndex(
    collection: CollectionInfo,
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]> {
    return (
      this.#check(collection, 'r')?.scanIndex(index, range, request) ??
      this.inner.scanIndex(entryOf(collection), index, range, request)
    );
  }

  edges(
    collection: CollectionInfo,
    request: EdgeRequest,
    valueOf?: LinkValueOf,
  ): Promise<EdgeLists> {
    return this.#check(collection, 'r')
      ? Promise.resolve([])
      : this.inner.edges(entryOf(collection), request, valueOf);
  }

  search(
    collection: CollectionInfo,
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    return (
      this.#check(collection, 'r')?.search(index, request) ??
      this.inner.search(entryOf(collection), index, request)
    );
  }

  measure(
    collection: CollectionInfo,
    index: IndexInfo,
    query: Value,
    among?: ReadonlySet<Uuid>,
  ): AsyncGenerator<void, readonly number[], void> {
    return (
      this.#check(collection, 'r')?.measure(index, query, among) ??
      this.inner.measure(entryOf(collection), index, query, among)
    );
  }

  runOnShards(
    collection: CollectionInfo,
    fragment: Value,
    reads?: FragmentReads,
  ): Promise<readonly NodeRows[] | undefined> {
    if ([collection, ...(reads?.joined ?? [])].some((each) => this.#check(each, 'r')))
      return Promise.resolve(undefined);
    return this.inner.runOnShards(
      entryOf(collection),
      fragment,
      reads && { ...reads, joined: reads.joined?.map(entryOf) },
    );
  }

  count(collection: CollectionInfo): Promise<number> {
    return this.#check(collection, 'r')?.count() ?? this.inner.count(entryOf(collection));
  }

  collectionVersion(collection: CollectionInfo): Promise<string | undefined> {
    return this.#check(collection, 'r')
      ? Promise.resolve(undefined)
      : this.inner.collectionVersion(entryOf(collection));
  }

  insert(
    collection: CollectionInfo,
    document: ValueObject,
    options?: InsertOptions,
  ): Awaitable<WriteResult> {
    return this.#redacted(
      collection,
      () =>
        this.#check(collection, 'a', [document])?.insert(document, options) ??
        this.inner.insert(entryOf(collection), document, options),
    );
  }

  insertMany(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    return this.#eachRedacted(
      collection,
      this.#check(collection, 'a', documents)?.insertMany(documents) ??
        this.inner.insertMany(entryOf(collection), documents),
    );
  }

  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result> {
    // A statement needs its privileges even if it finds no row.
    for (const { collection } of options.writes ?? noItems) this.#check(collection, '?');
    return this.inner.statement(options, work);
  }

  at(snapshot: CommandSnapshot | undefined): Transaction {
    if (snapshot === this.snapshot) return this;
    const frame = this.#frame ?? { caller: this, principal: this.principal, conditions: noItems };
    return this.wrap(this.inner.at(snapshot), this.#authority, frame);
  }

  protected wrap(inner: Transaction, authority: Authority, frame: PolicyFrame): Transaction {
    return new AuthorizedTransaction(inner, authority, frame);
  }

  canLoad(collection: CollectionInfo, hasDefaults?: boolean): boolean {
    return this.inner.canLoad(this.#checked(collection, 'a', noItems), hasDefaults);
  }

  insertRows(rows: EncodedRows): Promise<(RefusedRow | undefined)[]> {
    const filtered = this.#check(rows.collection, 'a')
      ?.insertMany(Array.from({ length: rows.count }, (_, i) => rows.document(i)))
      .then((results) => results.map((each) => ('error' in each ? each : undefined)));
    return this.#eachRedacted(rows.collection, filtered ?? this.inner.insertRows(rows));
  }

  beginLoad(collection: CollectionInfo, options?: LoadOptions): RowLoader {
    const loader =
      this.#check(collection, 'a', collection.use?.attributes && noItems)?.beginLoad(options) ??
      this.inner.beginLoad(entryOf(collection), options);
    const finish = loader.finish.bind(loader);
    loader.finish = () => this.#redacted(collection, () => finish());
    return loader;
  }

  makeRoom(collection: CollectionInfo): Promise<void> | undefined {
    return this.#redacted(collection, () => this.inner.makeRoom(this.#checked(collection, '?')));
  }

  scanRuns(
    collection: CollectionInfo,
    content: RunContent,
    ringRanges?: ScanRequest['ringRanges'],
  ): AsyncIterable<Uint8Array> {
    if (this.#check(collection, 'r')) throw cannotFilter(collection, 'a physical copy');
    return this.inner.scanRuns(collection, content, ringRanges);
  }

  put(
    collection: CollectionInfo,
    document: ValueObject,
    options?: PutOptions,
  ): Awaitable<WriteResult> {
    return this.#redacted(
      collection,
      () =>
        this.#check(collection, revealing(collection, 'aw'))?.put(document, options) ??
        this.inner.put(entryOf(collection), document, options),
    );
  }

  replace(
    collection: CollectionInfo,
    uuid: Uuid,
    document: ValueObject,
    options?: WriteOptions,
  ): Awaitable<WriteResult> {
    const { inner } = this;
    const filtered = this.#check(collection, revealing(collection, 'w'))
      ?.change('w', uuid, options)
      .then(inner.replace.bind(inner, entryOf(collection), uuid, document));
    return this.#redacted(
      collection,
      () => filtered ?? inner.replace(entryOf(collection), uuid, document, options),
    );
  }

  update(
    collection: CollectionInfo,
    uuid: Uuid,
    patch: ValueObject,
    options?: WriteOptions,
  ): Awaitable<WriteResult> {
    const { inner } = this;
    const filtered = this.#check(collection, revealing(collection, 'w'), [patch])
      ?.change('w', uuid, options)
      .then(inner.update.bind(inner, entryOf(collection), uuid, patch));
    return this.#redacted(
      collection,
      () => filtered ?? inner.update(entryOf(collection), uuid, patch, options),
    );
  }

  remove(collection: CollectionInfo, uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult> {
    const { inner } = this;
    const filtered = this.#check(collection, revealing(collection, 'd'))
      ?.change('d', uuid, options)
      .then(inner.remove.bind(inner, entryOf(collection), uuid));
    return this.#redacted(
      collection,
      () => filtered ?? inner.remove(entryOf(collection), uuid, options),
    );
  }

  putPoints(collection: CollectionInfo, series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    return this.inner.putPoints(this.#checked(collection, 'a'), series);
  }

  readPoints(
    collection: CollectionInfo,
    series: Uuid,
    range?: PointRange,
  ): AsyncIterableIterator<Points> {
    return this.inner.readPoints(this.#checked(collection, 'r'), series, range);
  }

  readTotals(
    collection: CollectionInfo,
    series: Uuid,
    range: Omit<PointRange, 'reverse'>,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncIterableIterator<PointsOrTotals> {
    return this.inner.readTotals(this.#checked(collection, 'r'), series, range, suffices);
  }

  removePoints(
    collection: CollectionInfo,
    points: readonly Value[],
  ): ReturnType<Transaction['removePoints']> {
    return this.inner.removePoints(this.#checked(collection, 'd'), points);
  }

  /** As in PostgreSQL, locking a row requires the permission to write it. */
  lockRow(collection: CollectionInfo, uuid: Uuid, mode: LockMode, policy: WaitPolicy): void {
    this.inner.lockRow(this.#checked(collection, 'w', noItems), uuid, mode, policy);
  }

  isSkipped(collection: CollectionInfo, uuid: Uuid, mode: LockMode): boolean {
    return this.inner.isSkipped(this.#checked(collection, 'w', noItems), uuid, mode);
  }

  chooseRow(collection: CollectionInfo, uuid: Uuid, assigned: readonly string[] | undefined): void {
    this.inner.chooseRow(this.#checked(collection, '?'), uuid, assigned);
  }

  noteConflictingRow(collection: CollectionInfo, uuid: Uuid, document?: ValueObject): void {
    this.inner.noteConflictingRow(this.#checked(collection, '?'), uuid, document);
  }

  lockByKey(collection: CollectionInfo, uuid: Uuid, intent: LockIntent): Awaitable<void> {
    // The row may be hidden. If it is not, the statement locks it afterwards.
    if (this.#check(collection, '?')) return undefined;
    if (intent.mode !== 'remove') this.#check(collection, 'w', noItems);
    return this.inner.lockByKey(entryOf(collection), uuid, intent);
  }
}

/** Returns the underlying storage transaction, without permission checks or decryption. */
export function withoutAuthorization(transaction: Transaction): Transaction {
  return transaction instanceof AuthorizedTransaction ? transaction.inner : transaction;
}

/** As in PostgreSQL, a writer needs EXECUTE on the functions of a table's checks, indexes and generated columns. */
function mustExecuteRules(
  principal: Principal,
  table: CollectionInfo,
  privileges: Privileges,
): void {
  const routine = privileges.deniedRoutineOf(principal, table)?.sql?.routine;
  if (routine !== undefined)
    throw themisError('PERMISSION_DENIED', {
      message: `permission denied for function ${routine.name}`,
    });
}

/** A snapshot can have columns or rows that were dropped before a grant. Reading those needs the privilege of that time. */
function mustHaveHeld(principal: Principal, seen: CollectionInfo, privileges: Privileges): void {
  const { namespace, name: collection } = seen;
  const current = privileges.catalog.find(namespace, collection);
  if (current?.access === undefined || current === seen) return;
  if (current.id === seen.id && isDeepEqual(current.layout, seen.layout)) return;
  if (
    privileges.has(principal, seen, 'r') ||
    privileges.hasRight(principal, { permission: 'entity:read', namespace, collection })
  )
    return;
  throw sqlError(
    '40001',
    `"${sqlNameOf(seen)}" was changed and granted after the transaction began`,
    { hint: 'Run the transaction again.' },
  );
}
