import { stringifyJson } from '@themisdb/client';
import { quoteIdentifier, type CollectionBody } from '@themisdb/protocol';
import { quotedColumn, sqlLiteral, tableName } from '../../lib/tables.ts';
import { valueOf } from '../../lib/typed-value.ts';
import { type Filter, type Operator, type Sort } from './filters.ts';

/** The operators that SQL spells differently. */
const spellings: Partial<Record<Operator, string>> = { '==': '=', '!=': '<>', like: 'ILIKE' };

export function sqlOperator(operator: Operator): string {
  return spellings[operator] ?? operator;
}

/** Returns the query for the matching rows of a table, in the given order and then in that of its primary key. */
export function sqlSelection(
  table: CollectionBody,
  filters: readonly Filter[],
  outputs = '*',
  sort?: Sort,
): string {
  const conditions = filters.map((filter) => sqlCondition(table, filter));
  const order = (table.sql?.primaryKey ?? []).map((name) => quotedColumn(table, name));
  if (sort !== undefined) order.unshift(sortKey(table, sort));
  const lines = [`SELECT ${outputs} FROM ${tableName(table)}`];
  if (conditions.length > 0) lines.push(`WHERE ${conditions.join('\n  AND ')}`);
  if (order.length > 0) lines.push(`ORDER BY ${order.join(', ')}`);
  return lines.join('\n');
}

function sortKey({ columns = [] }: CollectionBody, { field, isDescending }: Sort): string {
  const cast = columns.find(({ name }) => name === field)?.sql?.type === 'json' ? '::jsonb' : '';
  return `${quoteIdentifier(field)}${cast}${isDescending ? ' DESC' : ''}`;
}

/** Numbers are quoted too, so that each value takes the type of its column. */
export function sqlCondition(table: CollectionBody, { field, operator, value }: Filter): string {
  const column = quotedColumn(table, field);
  if (value === null || value === undefined)
    return `${column} IS ${operator === '!=' ? 'NOT ' : ''}NULL`;
  const text = typeof value === 'string' ? value : stringifyJson(value);
  if (operator === 'like') return `${column}::text ILIKE ${sqlLiteral(text)}`;
  const { type = '', sql } = table.columns?.find(({ name }) => name === field) ?? {};
  if (operator !== 'contains') {
    // The type json has no operators.
    const cast = sql?.type === 'json' ? '::jsonb' : '';
    return `${column}${cast} ${sqlOperator(operator)} ${sqlLiteral(text)}`;
  }
  if (sql?.type.startsWith('_')) return `${sqlLiteral(text)} = ANY (${column})`;
  if (/^(jsonb?|array|object)$/.test(sql?.type ?? type))
    return `${column}::jsonb @> ${sqlLiteral(stringifyJson(valueOf(text)?.value ?? text))}`;
  return `strpos(${column}::text, ${sqlLiteral(text)}) > 0`;
}
