import {
  equalValues,
  isThemisError,
  noItems,
  type Awaitable,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import {
  shownNameOf,
  sqlKindOf,
  sqlNameOf,
  type Catalog,
  type CollectionInfo,
  entryWithOid,
  oidOfCollection,
  isDeepEqual,
  entryOf,
} from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import { sqlError } from '@themisdb/sql';
import type {
  AccessGuard,
  Transaction,
  StatementOptions,
  Store,
  CommandSnapshot,
  TableReader,
  TableWriter,
} from '@themisdb/storage';
import { AuditedReader, type ReadAudit, type ReadTrail } from './audited-reader.ts';
import { AuthorizedWriter } from './authorized-writer.ts';
import type { DiskLimits } from './disk-limits.ts';
import { withoutAuditedRow, withoutHiddenNames, withoutHiddenValues } from './hidden-names.ts';
import { denial, isOfOtherSession } from './permission.ts';
import { actingAs, loginOf, type Owner, type Principal, withResolved } from './principal.ts';
import { type Privileges, anyWrite, privilege, writePrivileges } from './privileges.ts';
import { RowFilter, type NewRows, type PolicyBatch, type PolicyRunner } from './row-filter.ts';
import { visibleCatalog } from './visible-catalog.ts';
import { Verdicts } from './verdicts.ts';
import { newReadResults, PolicyResults, type VisibleRows } from './visible-rows.ts';
import type { Caller } from './caller.ts';
import { TransactionWrapper } from './transaction-wrapper.ts';

/** The part of a `Session` that decides its requests. */
export interface Authority {
  readonly caller: Owner & Pick<Caller, 'temporarySchema' | 'settings'>;
  readonly privileges: Privileges;
  readonly runPolicy: PolicyRunner;
  readonly database: {
    readonly store: Pick<Store, 'statistics'>;
    readonly diskLimits: Pick<DiskLimits, 'mustHaveRoom' | 'growthOf'>;
    readonly readAudit?: ReadAudit | undefined;
  };
}

/** For the transaction of a policy's query: the caller, and the conditions that are being evaluated. */
export interface PolicyFrame {
  readonly caller: Owner;
  readonly principal: Principal;
  readonly conditions: readonly string[];
  /** Set within a query that only reads. */
  readonly results?: PolicyResults | undefined;
}

/** A snapshot lasts for one statement, during which subqueries keep their results. */
const writeResults = new WeakMap<CommandSnapshot, PolicyResults<Map<string, NewRows>>>();

const isDefiner = (principal: Principal): boolean =>
  'definerIn' in principal && principal.definerIn !== undefined;

/**
 * Wraps a transaction and checks the principal's permission on every collection that it reads or writes,
 * and applies its policies (see row-filter.ts). Under a policy, it withholds the reads that it cannot filter.
 * AQL is authorized here rather than at planning time, because a query can name collections at run time,
 * as in `DOCUMENT(@id)`.
 * Collection rules, such as cascading foreign keys, run below this wrapper and are not checked.
 *
 * `reader`, and the methods of a writer, throw PERMISSION_DENIED (UNAUTHENTICATED for an anonymous principal) before
 * they reach the store.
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
    this.#check(collection, privilege.select, noItems);
  }

  policyOn(collection: CollectionInfo): string | undefined {
    const filter = this.#check(collection, privilege.select, noItems);
    // A condition can name objects that the principal may not know of.
    return (
      filter &&
      (this.#authority.privileges.isSqlRole(this.principal) ? filter.shownCondition : 'hidden')
    );
  }

  forReadingQuery(): Transaction {
    return this.wrap(this.inner, this.#authority, {
      ...this.#ownFrame,
      results: newReadResults(),
    });
  }

  preparePolicies(collection: CollectionInfo): Promise<void> | undefined {
    try {
      return this.#check(collection, privilege.select, noItems)?.prepare();
    } catch (error) {
      // The query may never read the collection. If it does, the error recurs.
      if (!isThemisError(error)) throw error;
      return undefined;
    }
  }

  get #ownFrame(): PolicyFrame {
    return this.#frame ?? { caller: this, principal: this.principal, conditions: noItems };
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
      if (!readsTable && !before.hasOnColumns(principal, object, privilege.select)) continue;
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

  /** A policy is evaluated after its rows have been read, so no read would check the functions that it calls. */
  override useDefinitions(collections: readonly CollectionInfo[], mustCheck: boolean): void {
    this.inner.useDefinitions(collections, mustCheck || (this.#frame?.conditions.length ?? 0) > 0);
  }

  mayLock(table: CollectionInfo): boolean {
    return this.#authority.privileges.mayLock(this.principal, table);
  }

  redact(error: unknown): unknown {
    return withoutHiddenValues(
      this.#withoutAuditedRow(error),
      this.#visibleAtStart,
      this.namespace,
    );
  }

  #withoutAuditedRow(error: unknown): unknown {
    return withoutAuditedRow(error, this.#privilegesAtStart.catalog, this.namespace);
  }

  /**
   * Checks the privileges for a use of a collection, and returns its filter if policies apply.
   *
   * @param usual The privileges, unless the plan names them. See also `anyWrite`.
   * @param given The documents or patches of a write for which privileges on their columns are enough.
   */
  #check(
    collection: CollectionInfo,
    usual: string,
    given: readonly ValueObject[] | undefined,
  ): RowFilter | undefined {
    const { use } = collection;
    const named = use?.parent ?? entryOf(collection);
    const { namespace, name } = named;
    const wanted = (use?.privileges ?? usual) + (use?.returnsRows === true ? privilege.select : '');
    if (this.principal.type === 'unrestricted' && isOfOtherSession(this.#authority.caller, name))
      throw sqlError('42501', 'cannot access temporary tables of other sessions');
    // The server reads its system namespace as the unrestricted principal, even when it has users.
    if (this.principal.type === 'unrestricted' || wanted === '') return undefined;
    const { privileges } = this.#authority;
    const fence = privileges.directory.fence?.definition();
    if (fence !== undefined) this.inner.useDefinitions([fence], false);
    const principal =
      use?.role === undefined ? this.principal : actingAs(this.principal, use.role, namespace);
    for (const letter of wanted) {
      const needed = letter === anyWrite ? writePrivileges : letter;
      const permission = needed === privilege.select ? 'entity:read' : 'entity:write';
      const request = { permission, namespace, collection: name, privilege: needed } as const;
      if (privileges.isAllowed(principal, request)) continue;
      if (
        use?.isResolved === true &&
        privileges.isAllowed(withResolved(principal, [named.oid]), request)
      )
        continue;
      const columns = named.access && attributesFor(needed, collection, given);
      if (columns === undefined || !privileges.hasOnColumns(principal, named, needed, columns))
        throw denial(
          principal,
          { ...request, collection: shownNameOf(named) },
          privileges.isSqlRole(principal) ? `${sqlKindOf(named)} ${sqlNameOf(named)}` : undefined,
        );
    }
    if (wanted.includes(privilege.select)) mustHaveHeld(principal, named, privileges);
    const writesValues = wanted.includes(privilege.insert) || wanted.includes(privilege.update);
    if (usual !== privilege.select && writesValues)
      mustExecuteRules(this.principal, entryOf(collection), privileges);
    // A policy, a view or a function would decide by the memberships of the past.
    const isHistory = !this.inner.indexesReadable;
    if (
      isHistory &&
      !privileges.readsHistoryOf(
        isDefiner(this.principal) ? loginOf(this.principal) : this.principal,
        named,
      )
    )
      throw themisError('PERMISSION_DENIED', {
        message:
          'a read of an earlier time needs the privilege HISTORY or the permission changes:read on its tables, and the right to read all their rows, without a policy or a view; leave out asOf',
      });
    const table = privileges.filtered(principal, named);
    return table && this.#filterOf(collection, table, principal);
  }

  #filterOf(collection: CollectionInfo, table: CollectionInfo, principal: Principal): RowFilter {
    const { inner } = this;
    const { privileges, runPolicy } = this.#authority;
    const { caller, conditions, results } = this.#ownFrame;
    const session = this.#authority.caller;
    // A row that the query locks can be read in a later version than the others.
    const isLocked = collection.use?.privileges?.includes(privilege.update) === true;
    const environment = (): unknown[] => [session.principal, session.settings, privileges.frozen];
    const visibleRows = (): VisibleRows | undefined =>
      isLocked ? undefined : results?.of(collection, environment());
    const newRows = (key: string): NewRows | undefined => {
      const { snapshot } = inner;
      if (snapshot === undefined || collection.use === undefined) return undefined;
      if (!writeResults.has(snapshot))
        writeResults.set(snapshot, new PolicyResults(() => new Map()));
      const known = writeResults.get(snapshot)!.of(collection, environment());
      if (!known.has(key)) known.set(key, { verdicts: new Verdicts() });
      return known.get(key);
    };
    return new RowFilter({
      inner,
      collection,
      visibleRows,
      newRows,
      statistics: this.#authority.database.store.statistics,
      policies: privileges.policiesOn(principal, table)!,
      matches: (condition, rows, options) => {
        const step = `${table.id} ${condition}`;
        if (conditions.includes(step))
          throw sqlError(
            '42P17',
            `infinite recursion detected in policy for relation "${sqlNameOf(table)}"`,
          );
        const transaction = this.wrap(inner, this.#authority, {
          caller,
          principal,
          conditions: [...conditions, step],
          results: visibleRows()?.nested,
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

  /** Unlike `catalog`, this outlasts the transaction. */
  get #visibleAtStart(): Catalog {
    return visibleCatalog(this.#privilegesAtStart.catalog, this, this.#privilegesAtStart);
  }

  readonly #redactWrite = (thrown: unknown, written: CollectionInfo): unknown => {
    const error = this.#withoutAuditedRow(thrown);
    const catalog = this.#visibleAtStart;
    return catalog.isPartial === true ? withoutHiddenNames(error, written, catalog) : error;
  };

  get catalog(): Catalog {
    return visibleCatalog(this.inner.catalog, this, this.#authority.privileges);
  }

  reader(table: CollectionInfo): TableReader {
    const reader = this.checkedReader(table);
    const trail = this.#trailOf(table);
    return trail === undefined ? reader : new AuditedReader(reader, trail);
  }

  /**
   * A policy reads its own table without privileges, also the rows that it hides. Whatever else it reads can reach its
   * caller, through an error or a function.
   */
  #trailOf(table: CollectionInfo): ReadTrail | undefined {
    if ((this.#frame?.conditions.length ?? 0) > 0 && table.use?.privileges === '') return undefined;
    return this.#authority.database.readAudit?.open(this.principal, table);
  }

  protected checkedReader(table: CollectionInfo): TableReader {
    return this.#check(table, privilege.select, noItems) ?? this.inner.reader(entryOf(table));
  }

  writer(table: CollectionInfo): TableWriter {
    // Deferred errors reach the client, regardless of the writer.
    if (!isDefiner(this.principal)) this.constraints.redact = this.#redactWrite;
    return new AuthorizedWriter(table, this.inner.writer(entryOf(table)), {
      check: (privileges, given) => this.#check(table, privileges, given),
      mustHaveRoom: () => this.#authority.database.diskLimits.mustHaveRoom(this),
      growth: this.#authority.database.diskLimits.growthOf(this, this.inner),
      trail: () => this.#trailOf(table),
      mayLock: () => this.mayLock(entryOf(table)),
      redact: (error) => this.#redactWrite(error, table),
    });
  }

  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result> {
    // A statement needs its privileges even if it finds no row.
    for (const { collection, event } of options.writes ?? noItems)
      this.#check(collection, event === 'truncate' ? anyWrite : privilege[event], noItems);
    return this.inner.statement(options, work);
  }

  at(snapshot: CommandSnapshot | undefined): Transaction {
    if (snapshot === this.snapshot) return this;
    const own = this.#ownFrame;
    // A query opens its snapshot before anything is written.
    const frame = this.snapshot === undefined ? own : { ...own, results: undefined };
    return this.wrap(this.inner.at(snapshot), this.#authority, frame);
  }

  protected wrap(inner: Transaction, authority: Authority, frame: PolicyFrame): Transaction {
    return new AuthorizedTransaction(inner, authority, frame);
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
    privileges.has(principal, seen, privilege.select) ||
    privileges.hasRight(principal, { permission: 'entity:read', namespace, collection })
  )
    return;
  throw sqlError(
    '40001',
    `"${sqlNameOf(seen)}" was changed and granted after the transaction began`,
    { hint: 'Run the transaction again.' },
  );
}

/** The attributes on which an operation needs a privilege, or undefined if it needs the privilege on the whole table. */
function attributesFor(
  needed: string,
  { use }: CollectionInfo,
  documents: readonly ValueObject[] | undefined,
): Iterable<string> | undefined {
  // Only a plan of SQL confines itself to some attributes of the rows that it reads.
  if (needed === privilege.select) return use?.attributes?.[needed];
  if (documents === undefined) return undefined;
  return (
    use?.attributes?.[needed] ??
    documents
      .flatMap((each) => Object.keys(each))
      // A patch can have the attributes that identify its entity.
      .filter((name) => needed !== privilege.update || !['_key', '_id', '_rev'].includes(name))
  );
}
