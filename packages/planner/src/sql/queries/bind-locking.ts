// FOR UPDATE and its relatives. A filter after LIMIT names each result row to the transaction, which locks the rows
// at the end of the statement. For SKIP LOCKED, a filter before LIMIT leaves out the rows that are known to be
// locked. A statement by key locks its row in advance; see plan/by-key.ts.
//
// A view or subquery in FROM inherits the clause. It hands the keys of its tables to the outer query, which locks only the
// rows that it returns. As in PostgreSQL, one with a LIMIT, an OFFSET or a clause of its own locks its rows itself.
import { uuidOfKey } from '@themisdb/sharding';
import { arrayOf, constant, isNull, variable, type Typed } from '../expressions/typed.ts';
import { sqlError, types, unsupported, type pg } from '@themisdb/sql';
import type { LockMode, WaitPolicy, Transaction } from '@themisdb/storage';
import { type Value, type Awaitable, andThen } from '@themisdb/base';
import type { PlanNode } from '../../plan/node.ts';
import { callFunction } from '../expressions/bind-call.ts';
import { columnWith } from '../collection-table.ts';
import type { BindContext, LockedRow, Site } from '../context.ts';
import { partitionIdColumn } from '../partitions.ts';
import type { Table } from '../scope.ts';
import { nodesAs } from '../tree.ts';
import { pinned } from '../routines/bind-routine.ts';

/** Both tables are in ascending order of precedence. */
const modes: Readonly<Partial<Record<pg.LockClauseStrength, LockMode>>> = {
  LCS_FORKEYSHARE: 'key share',
  LCS_FORSHARE: 'share',
  LCS_FORNOKEYUPDATE: 'no key update',
  LCS_FORUPDATE: 'update',
};
const policies: Readonly<Record<pg.LockWaitPolicy, WaitPolicy>> = {
  LockWaitBlock: 'wait',
  LockWaitSkip: 'skip locked',
  LockWaitError: 'nowait',
};

interface Clause extends pg.LockingClause {
  /** Set if an outer query takes the locks. */
  readonly isDeferred?: boolean;
  /** Set on the nullable side of an outer join, where no table can be locked. */
  readonly isNullable?: boolean;
}

/** @param conflict Names the part of the query with which its rows no longer correspond to rows of tables. */
export function refuseLocking({ lockingClause }: pg.SelectStmt, conflict: string): void {
  const [clause] = nodesAs(lockingClause, 'LockingClause');
  if (clause !== undefined)
    throw sqlError('0A000', `${wordsOf(clause)} is not allowed with ${conflict}`);
}

/** Returns the query of a view or subquery, with the clause that applies to it as an item of FROM. */
export function inheriting(
  query: pg.SelectStmt,
  clause: pg.LockingClause | undefined,
): pg.SelectStmt {
  if (clause === undefined || query.valuesLists !== undefined) return query;
  const { lockingClause, limitCount, limitOffset } = query;
  const isDeferred = (lockingClause ?? limitCount ?? limitOffset) === undefined;
  const inherited: Clause = { ...clause, isDeferred };
  return { ...query, lockingClause: [...(lockingClause ?? []), { LockingClause: inherited }] };
}

/** The locking clauses of one query. It collects the rows to lock while the items of FROM are bound. */
export class Locking {
  readonly #select: pg.SelectStmt;
  readonly #clauses: readonly Clause[];
  readonly #rows: LockedRow[] = [];
  /** The names of the tables, views and subqueries. */
  readonly #lockable = new Set<string>();

  constructor(select: pg.SelectStmt) {
    this.#select = select;
    this.#clauses = nodesAs(select.lockingClause, 'LockingClause');
  }

  /** Combines the clauses that apply to a table, view or subquery. Functions and WITH queries are never locked. */
  clauseFor(name: string, isNullable: boolean): pg.LockingClause | undefined {
    const clauses = this.#clauses.filter(
      ({ lockedRels }) =>
        lockedRels === undefined ||
        nodesAs(lockedRels, 'RangeVar').some(({ relname }) => relname === name),
    );
    if (clauses.length === 0) return undefined;
    this.#lockable.add(name);
    const strength = (Object.keys(modes) as pg.LockClauseStrength[]).findLast((each) =>
      clauses.some((clause) => clause.strength === each),
    )!;
    const waitPolicy = (Object.keys(policies) as pg.LockWaitPolicy[]).findLast((each) =>
      clauses.some((clause) => (clause.waitPolicy ?? 'LockWaitBlock') === each),
    )!;
    const combined: Clause = {
      strength,
      waitPolicy,
      isNullable: isNullable || clauses.some((clause) => clause.isNullable === true),
    };
    return combined;
  }

  addTable(table: Table, clause: pg.LockingClause, context: BindContext): void {
    if ((clause as Clause).isNullable === true)
      throw sqlError(
        '0A000',
        `${wordsOf(clause)} cannot be applied to the nullable side of an outer join`,
      );
    const collection = table.collection!;
    if (collection.model === 'timeseries')
      throw unsupported(
        `${wordsOf(clause)} on a time series`,
        'Points are only ever added or replaced.',
      );
    const partition =
      collection.sql?.partitioning &&
      table.columns.findLast(({ name }) => name === partitionIdColumn);
    this.#rows.push({
      table: partition?.get() ?? constant(collection.id, types.int8),
      key: columnWith(table, '_key')!.get(),
      mode: modes[clause.strength!]!,
      policy: policies[clause.waitPolicy!],
      isOfViewOwner: context.schema.catalog.reader?.role !== undefined,
    });
  }

  /** Adds the rows that a view or subquery has left to this query. */
  addRows(rows: readonly LockedRow[]): void {
    this.#rows.push(...rows);
  }

  /** The rows that an outer query has to lock. */
  get deferred(): readonly LockedRow[] | undefined {
    return this.#clauses[0]?.isDeferred === true ? this.#rows : undefined;
  }

  /** Adds the filters for SKIP LOCKED to `site.nodes`, and returns the nodes that follow LIMIT. */
  bind(site: Site): PlanNode[] {
    if (this.#clauses.length === 0) return [];
    if (this.#select.distinctClause !== undefined) refuseLocking(this.#select, 'DISTINCT clause');
    for (const clause of this.#clauses) this.#checkNames(clause, site);
    site.context.locksRows = true;
    return this.deferred === undefined ? this.#rows.flatMap((row) => bindLock(row, site)) : [];
  }

  #checkNames(clause: Clause, { scope, context }: Site): void {
    const words = wordsOf(clause);
    for (const { relname, location } of nodesAs(clause.lockedRels, 'RangeVar')) {
      const table = scope.names.tables.find(({ name }) => name === relname);
      context.schema.resolutions?.note(location, { table });
      if (table === undefined) {
        const message = `relation "${relname}" in ${words} clause not found in FROM clause`;
        throw sqlError('42P01', message, { location });
      }
      if (!this.#lockable.has(relname!)) {
        const message = `${words} cannot be applied to a join, a function or a WITH query`;
        throw sqlError('0A000', message, { location });
      }
    }
  }
}

function bindLock({ table, key, mode, policy, isOfViewOwner }: LockedRow, site: Site): PlanNode[] {
  const { context } = site;
  if (
    context.writeQueries.length > 0 ||
    [...context.routines].some(({ sql }) => sql!.routine!.volatility === 'volatile')
  )
    site.nodes!.push(...unlessWritten([table, key], context));
  const row = [table, key, constant(mode, types.text)];
  const owner = isOfViewOwner ? [constant(true, types.bool)] : [];
  if (policy === 'skip locked')
    site.nodes!.push(
      context.filter(
        callFunction('is_row_available', [...row, ...owner], { ...site, nodes: undefined })
          .expression,
      ),
    );
  const nodes: PlanNode[] = [];
  const operands = [...row, constant(policy, types.text), ...owner];
  const isLocked = callFunction('lock_row', operands, { ...site, nodes });
  return [...nodes, context.filter(isLocked.expression)];
}

/** As in PostgreSQL, a row that the statement itself has changed cannot be locked, and is left out. */
function unlessWritten(row: readonly Typed[], context: BindContext): PlanNode[] {
  const writer = context.variable();
  const through = (values: Value, { catalog, snapshot }: Transaction): Awaitable<Value> => {
    const [id, key] = values as [number, string];
    const table = (catalog.reader?.whole ?? catalog).byId(id)!;
    return andThen(snapshot?.writerOf(table, uuidOfKey(table, key)), (found) => found ?? null);
  };
  const value = pinned(arrayOf(row.map(({ expression }) => expression)), context);
  return [
    { type: 'let', id: context.id(), variable: writer, value, through },
    context.filter(isNull(variable(writer))),
  ];
}

function wordsOf({ strength }: pg.LockingClause): string {
  return `FOR ${modes[strength!]!.toUpperCase()}`;
}
