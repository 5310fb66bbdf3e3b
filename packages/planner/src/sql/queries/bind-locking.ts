// FOR UPDATE and its relatives. A filter after LIMIT names each result row to the transaction, which locks the rows
// at the end of the statement. For SKIP LOCKED, a filter before LIMIT leaves out the rows that are known to be
// locked. A statement by key locks its row in advance; see plan/by-key.ts.
import { uuidOfKey } from '@themisdb/sharding';
import { arrayOf, constant, isNull, variable, type Typed } from '../expressions/typed.ts';
import { sqlError, types, unsupported, type pg } from '@themisdb/sql';
import type { LockMode, WaitPolicy, Transaction } from '@themisdb/storage';
import { type Value, type Awaitable, andThen } from '@themisdb/base';
import type { PlanNode } from '../../plan/node.ts';
import { callFunction } from '../expressions/bind-call.ts';
import { columnWith } from '../collection-table.ts';
import type { BindContext, Site } from '../context.ts';
import { partitionIdColumn } from '../partitions.ts';
import type { Table } from '../scope.ts';
import { nodesAs, walk } from '../tree.ts';
import { pinned } from '../routines/bind-routine.ts';

const modes: Readonly<Partial<Record<pg.LockClauseStrength, LockMode>>> = {
  LCS_FORKEYSHARE: 'key share',
  LCS_FORSHARE: 'share',
  LCS_FORNOKEYUPDATE: 'no key update',
  LCS_FORUPDATE: 'update',
};
const policies: Readonly<Partial<Record<pg.LockWaitPolicy, WaitPolicy>>> = {
  LockWaitSkip: 'skip locked',
  LockWaitError: 'nowait',
};

/** @param conflict Names the part of the query with which its rows no longer correspond to rows of tables. */
export function refuseLocking({ lockingClause }: pg.SelectStmt, conflict: string): void {
  const [clause] = nodesAs(lockingClause, 'LockingClause');
  if (clause !== undefined)
    throw sqlError('0A000', `${wordsOf(clause)} is not allowed with ${conflict}`);
}

/** Rows can be locked only if the policies for UPDATE allow them. */
export function noteLockedRanges(
  { lockingClause, fromClause }: pg.SelectStmt,
  context: BindContext,
): void {
  for (const { lockedRels } of nodesAs(lockingClause, 'LockingClause'))
    walk(fromClause, (node) => {
      if (!('RangeVar' in node)) return 'JoinExpr' in node;
      const name = node.RangeVar.alias?.aliasname ?? node.RangeVar.relname;
      if (
        lockedRels === undefined ||
        nodesAs(lockedRels, 'RangeVar').some(({ relname }) => relname === name)
      )
        context.lockedRanges.add(node.RangeVar);
      return false;
    });
}

/** Adds the filters for SKIP LOCKED to `site.nodes`, and returns the nodes that follow LIMIT. */
export function bindLocking(select: pg.SelectStmt, site: Site): PlanNode[] {
  const { context, scope } = site;
  if (select.distinctClause !== undefined) refuseLocking(select, 'DISTINCT clause');
  return nodesAs(select.lockingClause, 'LockingClause').flatMap((clause) => {
    const named = nodesAs(clause.lockedRels, 'RangeVar').map(({ relname, location }) => {
      const table = scope.names.tables.find(({ name }) => name === relname);
      context.schema.resolutions?.note(location, { table });
      if (table !== undefined) return table;
      const message = `relation "${relname}" in ${wordsOf(clause)} clause not found in FROM clause`;
      throw sqlError('42P01', message, { location });
    });
    const policy = policies[clause.waitPolicy!] ?? 'wait';
    context.locksRows = true;
    return (named.length > 0 ? named : scope.names.tables).flatMap((table) => {
      const { collection } = table;
      mustBeLockable(table, clause, named.length > 0 || scope.findCte(table.name) === undefined);
      if (collection === undefined) return [];
      const key = columnWith(table, '_key')!;
      const partition =
        collection.sql?.partitioning &&
        table.columns.findLast(({ name }) => name === partitionIdColumn);
      const row = [partition?.get() ?? constant(collection.id, types.int8), key.get()];
      if (
        context.writeQueries.length > 0 ||
        [...context.routines].some(({ sql }) => sql!.routine!.volatility === 'volatile')
      )
        site.nodes!.push(...unlessWritten(row, context));
      const mode = constant(modes[clause.strength!]!, types.text);
      if (policy === 'skip locked')
        site.nodes!.push(
          context.filter(
            callFunction('is_row_available', [...row, mode], { ...site, nodes: undefined })
              .expression,
          ),
        );
      const how = [mode, constant(policy, types.text)];
      const nodes: PlanNode[] = [];
      const isLocked = callFunction('lock_row', [...row, ...how], { ...site, nodes });
      return [...nodes, context.filter(isLocked.expression)];
    });
  });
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

/** As in PostgreSQL, functions and WITH queries are ignored. */
function mustBeLockable(table: Table, clause: pg.LockingClause, isMeant: boolean): void {
  const words = wordsOf(clause);
  if (table.collection?.model === 'timeseries')
    throw unsupported(`${words} on a time series`, 'Points are only ever added or replaced.');
  if (table.isDerived === true && isMeant)
    throw unsupported(
      `${words} on a view or subquery`,
      'Write the clause inside it, or name the tables with OF.',
    );
  if (table.collection !== undefined && table.match !== undefined)
    throw sqlError('0A000', `${words} cannot be applied to the nullable side of an outer join`);
}

function wordsOf({ strength }: pg.LockingClause): string {
  return `FOR ${modes[strength!]!.toUpperCase()}`;
}
