// Job queues claim rows by `UPDATE … FROM (SELECT … ORDER BY … LIMIT n) … RETURNING`, and process them in the order of the
// result. SQL does not define that order, but PostgreSQL's usual plans keep that of the subquery. Here, a sort ensures it.

import type { pg } from '@themisdb/sql';
import type { PlanNode } from '../../plan/node.ts';
import { bindFrom } from './bind-from.ts';
import type { BindContext, Relation, Scope } from '../context.ts';
import { nodeAs } from '../tree.ts';

/** Binds the other tables of an UPDATE or DELETE that follow `own`. The `sorting` belongs after the WHERE clause. */
export function bindClaimed(
  from: readonly pg.Node[] | undefined,
  scope: Scope,
  context: BindContext,
  own: Relation,
): Relation & { readonly sorting: PlanNode[] } {
  const aliasname = from?.length === 1 ? nameIfTopRows(from[0]!, scope) : undefined;
  if (aliasname === undefined)
    return { ...bindFrom(from, scope, context, { first: own }), sorting: [] };
  const numbered = nodeAs(
    context.schema.parse('SELECT *, pg_catalog.row_number() OVER ()'),
    'SelectStmt',
  );
  const subquery = { SelectStmt: { ...numbered, fromClause: [...from!] } };
  const { nodes, tables, columns } = bindFrom(
    [{ RangeSubselect: { subquery, alias: { aliasname } } }],
    scope,
    context,
    { first: own },
  );
  const position = columns.at(-1)!;
  const keys = [{ expression: position.get().expression, descending: false }];
  return {
    nodes,
    tables: tables.map((table, i) =>
      i === 0 ? table : { ...table, columns: table.columns.slice(0, -1) },
    ),
    columns: columns.slice(0, -1),
    sorting: [{ type: 'sort', id: context.id(), keys, top: undefined }],
  };
}

/** Returns the name of a subquery or a WITH query that has ORDER BY, and a LIMIT other than 1. */
function nameIfTopRows(item: pg.Node, scope: Scope): string | undefined {
  const [range, inner] = [nodeAs(item, 'RangeVar'), nodeAs(item, 'RangeSubselect')];
  if (range?.schemaname !== undefined || inner?.lateral === true) return undefined;
  const { sortClause, limitCount } =
    nodeAs(range ? scope.findCte(range.relname!)?.query : inner?.subquery, 'SelectStmt') ?? {};
  return sortClause && limitCount && nodeAs(limitCount, 'A_Const')?.ival?.ival !== 1
    ? ((range ?? inner)!.alias?.aliasname ?? range?.relname)
    : undefined;
}
