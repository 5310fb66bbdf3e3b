import type { pg } from '@themisdb/sql';
import { walk } from '../tree.ts';

/** The privileges that an INSERT, UPDATE or DELETE needs on its table. One that names a column in an expression also needs SELECT. */
export function privilegesOfWrite(
  statement: pg.InsertStmt & pg.UpdateStmt & pg.DeleteStmt,
  verb: string,
): string {
  const { onConflictClause, returningClause, whereClause, targetList, fromClause, usingClause } =
    statement;
  if (onConflictClause?.action === 'ONCONFLICT_UPDATE') return 'awr';
  // A conflict target names columns too.
  let reads = onConflictClause?.infer === undefined ? '' : 'r';
  walk([returningClause, whereClause, targetList, fromClause, usingClause], (node) => {
    if ('ColumnRef' in node) reads = 'r';
  });
  return (verb === 'INSERT' ? 'a' : verb === 'UPDATE' ? 'w' : 'd') + reads;
}
