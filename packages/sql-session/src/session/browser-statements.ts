import { allowedForBrowsers, refusedForBrowsers, type Session } from '@themisdb/database';
import { sqlTree } from '@themisdb/planner';
import type { ParsedStatement, pg } from '@themisdb/sql';
import { isRefusedForBrowsers } from '../system-catalog/functions/define-function.ts';

/** @throws 42501 if the caller is a browser, and `allowedForBrowsers` lacks the statement. */
export function mustBeAllowedForBrowsers(
  { database, caller, privileges }: Session,
  { tree, text }: ParsedStatement,
): void {
  if (!database.isBrowser(caller)) return;
  const kind = kindOf(tree);
  if (allowedForBrowsers.statements.has(kind)) return;
  if (!allowedForBrowsers.withTemporary.has(kind))
    throw refusedForBrowsers(`the statement ${JSON.stringify(text.trim().slice(0, 40))}`);
  if (!privileges.wasGrantedTemporary(caller))
    throw refusedForBrowsers(
      'a temporary table',
      'It needs the privilege TEMPORARY on the database, granted to its role by name.',
    );
  mustCallOnlyAllowed(tree);
}

/** The defaults and checks of a table also run within the stored code that writes it, where any function may be called. */
function mustCallOnlyAllowed(definition: pg.Node): void {
  sqlTree.walk(definition, (node) => {
    // Any name counts, because a function can also be called like a field: `(x).f`.
    const name = sqlTree.nodeAs(node, 'String')?.sval;
    if (name !== undefined && isRefusedForBrowsers(name))
      throw refusedForBrowsers(`the function ${name}`);
  });
}

function kindOf(tree: pg.Node): string {
  if ('CopyStmt' in tree) return tree.CopyStmt.is_from === true ? 'COPY FROM' : 'COPY TO';
  if ('DropStmt' in tree && dropsTemporary(tree.DropStmt)) return 'DROP TEMPORARY';
  const table = tableCreatedBy(tree);
  if (table === undefined) return sqlTree.typeOfNode(tree);
  return table.relpersistence === 't' ? 'CREATE TEMPORARY TABLE' : 'CREATE TABLE';
}

function tableCreatedBy(tree: pg.Node): pg.RangeVar | undefined {
  if ('CreateStmt' in tree) return tree.CreateStmt.relation;
  if ('CreateTableAsStmt' in tree) return tree.CreateTableAsStmt.into?.rel;
  return 'SelectStmt' in tree ? tree.SelectStmt.intoClause?.rel : undefined;
}

/** Whether a statement names only the schema `pg_temp`, or tables in it. The session cleans up with such statements. */
function dropsTemporary({ removeType, objects = [] }: pg.DropStmt): boolean {
  const isTemporarySchema = (name: pg.Node | undefined): boolean =>
    name !== undefined && 'String' in name && name.String.sval === 'pg_temp';
  if (removeType === 'OBJECT_SCHEMA') return objects.every(isTemporarySchema);
  return (
    removeType === 'OBJECT_TABLE' &&
    objects.every((name) => 'List' in name && isTemporarySchema(name.List.items?.at(-2)))
  );
}
