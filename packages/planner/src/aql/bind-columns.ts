import type { Span } from '@themisdb/aql';
import type { Expression } from '@themisdb/expression';
import { mustHaveColumn } from '@themisdb/models';
import type { CollectionInfo } from '@themisdb/catalog';
import type { BindContext } from './bind-context.ts';
import { objectOf, rowType } from '../plan/static-types.ts';

/** If a bound expression is known to be a row of a relational collection, returns that collection. */
function tableOf(node: Expression, { tables }: BindContext): CollectionInfo | undefined {
  return node.type === 'Reference' ? tables.get(node.name) : undefined;
}

/** Splits `object.name` or `object["name"]` into the object and the attribute name. */
function accessOf(
  node: Expression,
): { readonly object: Expression; readonly name: string; readonly span: Span } | undefined {
  if (node.type === 'Member') return node;
  return node.type === 'Index' && node.index.type === 'String'
    ? { ...node, name: node.index.value }
    : undefined;
}

/**
 * Checks a column access and returns the expression unchanged.
 *
 * @throws UNKNOWN_COLUMN if the expression reads a column that its collection does not have.
 */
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

/** Records that a variable holds the rows of a collection, so that its column accesses can be checked. */
export function noteRows(variable: string, collection: CollectionInfo, context: BindContext): void {
  if (collection.model === 'timeseries')
    context.types.declare(variable, objectOf([['time', 'milliseconds']]));
  if (collection.columns === undefined) return;
  context.tables.set(variable, collection);
  context.types.declare(variable, rowType(collection.columns));
}

/**
 * Handles an assignment such as `LET variable = value`: the variable inherits the static type of `value`
 * and, if `value` is a row, its collection.
 */
export function noteColumnType(variable: string, value: Expression, context: BindContext): void {
  const table = tableOf(value, context);
  if (table !== undefined) context.tables.set(variable, table);
  context.types.declare(variable, context.types.of(value));
}
