import type { Binary, Expression, Span } from '@themisdb/aql';
import { mustHaveColumn } from '@themisdb/models';
import type { CollectionInfo } from '@themisdb/storage';
import type { BindContext } from './bind-context.ts';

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

function isTimestamp(node: Expression, context: BindContext): boolean {
  if (node.type === 'Reference') return context.timestamps.has(node.name);
  const access = accessOf(node);
  const columns = access && tableOf(access.object, context)?.columns;
  return columns?.find(({ name }) => name === access!.name)?.type === 'timestamp';
}

/** Notes that a variable holds a row or a timestamp, if its value does. */
export function noteColumnType(variable: string, value: Expression, context: BindContext): void {
  const table = tableOf(value, context);
  if (table !== undefined) context.tables.set(variable, table);
  if (isTimestamp(value, context)) context.timestamps.add(variable);
}

const comparisons: ReadonlySet<string> = new Set([
  '==',
  '!=',
  '<',
  '<=',
  '>',
  '>=',
  'IN',
  'NOT IN',
]);

/** Converts the operand that is compared with a `timestamp` column. The column's indexes remain usable. */
export function comparedByType(node: Binary, context: BindContext): Binary {
  if (context.tables.size === 0 || !comparisons.has(node.operator)) return node;
  const isLeft = isTimestamp(node.left, context);
  if (isLeft === isTimestamp(node.right, context)) return node;
  const side = isLeft ? 'right' : 'left';
  const { span } = node[side];
  const converted: Expression = {
    type: 'FunctionCall',
    span,
    name: 'UTC_TIMESTAMP',
    arguments: [node[side]],
  };
  return { ...node, [side]: converted };
}
