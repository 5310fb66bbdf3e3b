import { stringifyJson } from '@themisdb/client';
import type { CollectionBody } from '@themisdb/protocol';
import { qualifiedName, quotedName, sqlColumnName } from '../../lib/tables.ts';
import { valueOf } from '../../lib/typed-value.ts';
import type { Filter, Operator } from './filters.ts';

/** The operators that SQL spells differently. */
const spellings: Partial<Record<Operator, string>> = { '==': '=', '!=': '<>', like: 'ILIKE' };

export function sqlOperator(operator: Operator): string {
  return spellings[operator] ?? operator;
}

/** Returns the query for the matching rows of a table, in the order of its primary key. */
export function sqlSelection(
  table: CollectionBody,
  filters: readonly Filter[],
  outputs = '*',
): string {
  const conditions = filters.map((filter) => sqlCondition(table, filter));
  const order = (table.sql?.primaryKey ?? []).map((name) => quotedName(sqlColumnName(table, name)));
  const lines = [`SELECT ${outputs} FROM ${qualifiedName(table)}`];
  if (conditions.length > 0) lines.push(`WHERE ${conditions.join('\n  AND ')}`);
  if (order.length > 0) lines.push(`ORDER BY ${order.join(', ')}`);
  return lines.join('\n');
}

function sqlCondition(table: CollectionBody, { field, operator, value }: Filter): string {
  const column = quotedName(sqlColumnName(table, field));
  if (value === null || value === undefined)
    return `${column} IS ${operator === '!=' ? 'NOT ' : ''}NULL`;
  const text = typeof value === 'string' ? value : stringifyJson(value);
  if (operator === 'like') return `${column}::text ILIKE ${literal(text)}`;
  const { type = '', sql } = table.columns?.find(({ name }) => name === field) ?? {};
  // The console shows bytes as hexadecimal digits, without SQL's prefix.
  const prefix = type === 'bytes' && /^[\da-f]+$/i.test(text) ? '\\x' : '';
  if (operator !== 'contains')
    return `${column} ${sqlOperator(operator)} ${literal(prefix + text)}`;
  if (sql?.type.startsWith('_')) return `${literal(text)} = ANY (${column})`;
  if (/^(jsonb?|array|object)$/.test(sql?.type ?? type))
    return `${column}::jsonb @> ${literal(stringifyJson(valueOf(text)?.value ?? text))}`;
  return `strpos(${column}::text, ${literal(text)}) > 0`;
}

/** Numbers are quoted too, so that each value takes the type of its column. */
function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}
