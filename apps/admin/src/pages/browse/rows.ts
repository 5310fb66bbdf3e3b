// Rows are read and written with SQL, and each value travels as the text that PostgreSQL gives it. A detour through
// JavaScript's values would change `1.10` in jsonb, the microseconds of a time, or the spacing of json.
import {
  quoteIdentifier,
  type CollectionBody,
  type ColumnBody,
  type SqlResponse,
} from '@themisdb/protocol';
import { keyColumn, quotedColumn, sqlColumnName, tableName } from '../../lib/tables.ts';
import { clientOf } from '../../server/client.ts';
import type { Content } from './merge.ts';

export type Cell = string | null;
/** Values by the names of their columns in SQL. */
export type Cells = ReadonlyMap<string, Cell>;

export interface Row {
  /** The value of the table's `keyColumn`. */
  readonly key: string;
  readonly rev: string;
  readonly urn: string;
  readonly cells: Cells;
}

/** Runs a statement whose parameters and results are text. Booleans are spelled out. */
export async function runAsText(
  { namespace }: CollectionBody,
  text: string,
  params: readonly Cell[],
  signal?: AbortSignal,
): Promise<SqlResponse<readonly Cell[]>> {
  const options = { rowMode: 'array', notation: 'text', signal } as const;
  const response = await clientOf(namespace).sql<readonly Cell[]>(text, params, options);
  const spelled = (cell: Cell, at: number): Cell =>
    cell !== null && response.columns[at]!.type === 'boolean' ? String(cell === 't') : cell;
  return { ...response, rows: response.rows.map((row) => row.map(spelled)) };
}

export async function readRow(
  table: CollectionBody,
  by: 'key' | 'urn',
  value: string,
): Promise<Row | null> {
  const system = {
    key: keyColumn(table),
    rev: quotedColumn(table, '_rev'),
    urn: quotedColumn(table, '_urn'),
  };
  const { columns, rows } = await runAsText(
    table,
    `SELECT ${system.key}, ${system.rev}, ${system.urn}, * FROM ${tableName(table)} WHERE ${system[by]} = $1`,
    [value],
  );
  if (rows.length === 0) return null;
  const [key, rev, urn, ...values] = rows[0]!;
  const cells = new Map(columns.slice(3).map(({ name }, at) => [name, values[at] ?? null]));
  return { key: key!, rev: rev!, urn: urn!, cells };
}

export function isComputed({ generated, sql }: ColumnBody): boolean {
  return generated !== undefined || sql?.identity === 'always';
}

/** Returns the cells to write so that a row has this content. */
export function changedCells(table: CollectionBody, row: Row, content: Content): Cells {
  const computed = table.columns!.filter(isComputed).map(({ name }) => sqlColumnName(table, name));
  return new Map(
    (Object.entries(content) as [string, Cell][]).filter(
      ([name, cell]) => cell !== row.cells.get(name) && !computed.includes(name),
    ),
  );
}

/**
 * Sets only the given columns, and returns the row's key, which they can have changed. Returns undefined if the row
 * has another revision by now, or if a policy or a trigger has skipped it.
 */
export async function updateRow(
  table: CollectionBody,
  row: Row,
  edits: Cells,
): Promise<string | undefined> {
  const assignments = [...edits.keys()].map((name, at) => `${quoteIdentifier(name)} = $${at + 3}`);
  const { rows } = await runAsText(
    table,
    `UPDATE ${tableName(table)} SET ${assignments.join(', ')} WHERE ${isUnchanged(table)} RETURNING ${keyColumn(table)}`,
    [row.key, row.rev, ...edits.values()],
  );
  return rows[0]?.[0] ?? undefined;
}

/** Returns false in the cases in which `updateRow` returns undefined. */
export async function deleteRow(table: CollectionBody, row: Row): Promise<boolean> {
  const text = `DELETE FROM ${tableName(table)} WHERE ${isUnchanged(table)}`;
  return (await runAsText(table, text, [row.key, row.rev])).row_count > 0;
}

function isUnchanged(table: CollectionBody): string {
  return `${keyColumn(table)} = $1 AND ${quotedColumn(table, '_rev')} = $2`;
}

/**
 * Inserts a row, and returns its key unless a trigger has skipped it. A column without a cell gets its default.
 * The cells may be those of a deleted row, whose identity is restored.
 */
export async function insertRow(table: CollectionBody, cells: Cells): Promise<string | undefined> {
  const given = new Map(cells);
  for (const { name, generated } of table.columns ?? [])
    if (generated !== undefined) given.delete(sqlColumnName(table, name));
  const names = [...given.keys()].map(quoteIdentifier);
  const values =
    names.length === 0
      ? 'DEFAULT VALUES'
      : `(${names.join(', ')}) OVERRIDING SYSTEM VALUE VALUES (${names.map((_, at) => `$${at + 1}`).join(', ')})`;
  const { rows } = await runAsText(
    table,
    `INSERT INTO ${tableName(table)} ${values} RETURNING ${keyColumn(table)}`,
    [...given.values()],
  );
  return rows[0]?.[0] ?? undefined;
}
