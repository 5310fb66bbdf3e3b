import { quoteIdentifier, type CollectionBody, type ImportResponse } from '@themisdb/protocol';
import { quotedColumn, tableName } from '../../lib/tables.ts';
import { clientOf } from '../../server/client.ts';
import type { Cell } from './rows.ts';

export type OnDuplicate = 'error' | 'ignore' | 'replace';

/** The number of parameters of one INSERT. */
const cellsMax = 5_000;

/** Inserts the rows of a CSV file or a workbook as COPY would: each cell is read by the type of its column, and an error rolls back all. */
export function importRows(
  table: CollectionBody,
  records: readonly Readonly<Record<string, Cell>>[],
  onDuplicate: OnDuplicate,
): Promise<ImportResponse> {
  const names = Object.keys(records[0] ?? {});
  const columns = names.map(quoteIdentifier);
  const rowsMax = Math.ceil(cellsMax / names.length);
  // ThemisDB's exports write bytes as hexadecimal digits, without SQL's prefix.
  const isBytes = names.map((name) =>
    table.columns!.some((each) => each.name === name && each.type === 'bytes'),
  );
  const cellsOf = (record: Readonly<Record<string, Cell>>): Cell[] =>
    names.map(
      (name, at) =>
        (isBytes[at] ? record[name]?.replace(/^[\da-f]+$/i, '\\x$&') : record[name]) ?? null,
    );
  return clientOf(table.namespace).transaction(async (transaction) => {
    const isNew: boolean[] = [];
    for (let start = 0; start < records.length; start += rowsMax) {
      const batch = records.slice(start, start + rowsMax);
      const values = batch.map(
        (_, row) => `(${names.map((__, at) => `$${row * names.length + at + 1}`).join(', ')})`,
      );
      const { rows } = await transaction.sql<{ is_new: boolean }>(
        `INSERT INTO ${tableName(table)} (${columns.join(', ')}) OVERRIDING SYSTEM VALUE VALUES ${values.join(', ')}
         ${conflictClause(table, columns, onDuplicate)} RETURNING xmax = 0 AS is_new`,
        batch.flatMap(cellsOf),
      );
      isNew.push(...rows.map((row) => row.is_new));
    }
    const lines = records.length;
    const created = isNew.filter(Boolean).length;
    return {
      lines,
      created,
      updated: isNew.length - created,
      ignored: lines - isNew.length,
      failed: 0,
      errors: [],
    };
  });
}

function conflictClause(
  table: CollectionBody,
  columns: readonly string[],
  onDuplicate: OnDuplicate,
): string {
  if (onDuplicate === 'ignore') return 'ON CONFLICT DO NOTHING';
  const key = (table.sql === undefined ? ['_key'] : table.sql.primaryKey)?.map((name) =>
    quotedColumn(table, name),
  );
  if (onDuplicate === 'error' || key === undefined) return '';
  const assignments = columns
    .filter((name) => !key.includes(name))
    .map((name) => `${name} = excluded.${name}`);
  const action = assignments.length === 0 ? 'NOTHING' : `UPDATE SET ${assignments.join(', ')}`;
  return `ON CONFLICT (${key.join(', ')}) DO ${action}`;
}
