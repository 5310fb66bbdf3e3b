import { mustBeAllowed, withoutAuthorization } from '@themisdb/database';
import { partitionTree, sqlNameOf } from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { LockMode, Transaction } from '@themisdb/storage';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { currentRelation } from '../system-catalog/names/sync-definitions.ts';

/**
 * PostgreSQL's table lock modes, by their number. Readers take no locks, so the two weakest modes have no effect,
 * and the three strongest are alike.
 */
const modes: Readonly<Partial<Record<number, LockMode>>> = {
  3: 'intent',
  4: 'key share',
  5: 'share',
  6: 'update',
  7: 'update',
  8: 'update',
};

export function takesTableLock({ mode }: pg.LockStmt): boolean {
  return modes[mode!] !== undefined;
}

/** Runs LOCK TABLE. */
export async function lockTables(
  catalog: SessionCatalog,
  { relations, mode: number, nowait }: pg.LockStmt,
  transaction: Transaction | undefined,
): Promise<void> {
  const { session } = catalog;
  const { isAllowed, caller, privileges } = session;
  const [mode, locks] = [modes[number!], transaction && withoutAuthorization(transaction).locks];

  const slice = session.timeSlice();
  for (const name of sqlTree.nodesAs(relations, 'RangeVar')) {
    if (slice.isOver) await slice.next();
    const table = await currentRelation(catalog, name);
    if (mode === undefined) {
      // Readers take no lock, but pg_dump relies on this check.
      const { principal, namespace } = caller;
      if (!isAllowed(principal, { permission: 'entity:write', namespace, collection: table.name }))
        mustBeAllowed(caller, 'entity:read', isAllowed, table);
      continue;
    }
    if (table.sql?.view !== undefined) throw unsupported('LOCK on a view', 'Lock its tables.');
    mustBeAllowed(caller, 'entity:write', isAllowed, table);
    if (mode !== 'intent' && !privileges.mayLock(caller.principal, table))
      throw sqlError('42501', `permission denied for table ${sqlNameOf(table)}`, {
        hint: 'This lock mode needs UPDATE, DELETE or TRUNCATE.',
      });
    if (locks === undefined)
      throw unsupported(
        'LOCK in this transaction',
        'Use a read-write transaction of a PostgreSQL connection.',
      );
    for (const each of partitionTree(table, session.catalog))
      await locks.lockTable(each, mode, nowait === true ? 'nowait' : 'wait');
  }
}
