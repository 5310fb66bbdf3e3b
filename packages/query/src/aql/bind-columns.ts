import type { Expression, Span } from '@themisdb/aql';
import { mustHaveColumn } from '@themisdb/models';
import type { CollectionInfo } from '@themisdb/storage';
import type { BindContext } from './bind-context.ts';
import { rowType } from './static-types.ts';

/** Returns the relational collection of which a bound expression is a row, if that is known. */
function tableOf(node: Expression, { tables }: BindContext): CollectionInfo | undefined {
  return node.type === 'Reference' ? tables.get(node.name) : undefined;
}

/** Splits `object.name` and `object["name"]`. */
function accessOf(
  node: Expression,
): { readonly object: Expression; readonly name: string; readonly span: Span } | undefined {
  if (node.type === 'Member') return node;
  return node.type === 'Index' && node.index.type === 'String'
    ? { ...node, name: node.index.value }
    : undefined;
}

/** Returns a bound expression. @throws UNKNOWN_COLUMN if it reads a column that its row lacks. */
export function checkedColumn(node: Expression, context: BindContext): Expression {
  const access = context.tables.size === 0 ? undefined : accessOf(node);
  const table = access && tableOf(access.object, context);
  try {
    if (table !== undefined) mustHaveColumn(table, access!.name);
  } catch (error) {
    throw context.positioned(error, node.span);
  }
  return node;
}

/** Notes that a variable holds the entities of a collection. */
export function noteRows(variable: string, collection: CollectionInfo, context: BindContext): void {
  if (collection.columns === undefined) return;
  context.tables.set(variable, collection);
  context.types.declare(variable, rowType(collection.columns));
}

/** Notes that a variable holds a row or a typed value, if its expression does. */
export function noteColumnType(variable: string, value: Expression, context: BindContext): void {
  const table = tableOf(value, context);
  if (table !== undefined) context.tables.set(variable, table);
  context.types.declare(variable, context.types.of(value));
}
