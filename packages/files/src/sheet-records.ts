import type { CollectionBody } from '@themisdb/protocol';
import { cellJson, declaredTypes } from './cell-json.ts';
import { CellWarnings } from './cell-warnings.ts';
import { ExactNumbers } from './exact-numbers.ts';
import { recordOf, type RecordFile } from './file-record.ts';
import { attributesOf } from './header.ts';
import { refuse, type FileOptions } from './options.ts';
import type { Sheet, SheetRow } from './sheet.ts';

/** For a declared column: receives a cell and its JSON, and returns the JSON to send. It may throw. */
export type CellReader = (text: string, json: string) => string;

/** Converts the rows of a sheet to JSON objects. */
export function sheetRecords(
  sheet: Sheet,
  { key, strings }: FileOptions,
  collection: CollectionBody,
  readers: ReadonlyMap<string, CellReader> = new Map(),
): RecordFile {
  // The sheet may have been opened before its table was made.
  const attributes = attributesOf(
    sheet.columns.map(({ name }) => name),
    collection.columns,
  );
  const keyAt = keyColumnOf(attributes, key);
  const declared = declaredTypes(collection);
  const columns = attributes.map((attribute, i) => ({
    attribute,
    label: `${JSON.stringify(attribute)}:`,
    // The columns of a table have their types already.
    type:
      (collection.sql ? undefined : sheet.columns[i]!.given) ??
      declared.get(attribute) ??
      (strings ? 'text' : 'any'),
    read: readers.get(attribute),
    // A system attribute such as `_id` cannot be stored under its own name, so it is used only as the `_key`.
    isOnlyKey: attribute === key && attribute.startsWith('_'),
  }));
  const warnings = collection.sql ? undefined : new CellWarnings(attributes);
  const numbers = new ExactNumbers(collection.columns);
  const jsonOf = ({ cells, isText, problem }: SheetRow): string => {
    if (problem !== undefined) throw refuse(problem);
    const parts = keyAt === -1 ? [] : [`"_key":${JSON.stringify(cells[keyAt] ?? '')}`];
    for (let i = 0; i < columns.length; i++) {
      const { attribute, label, type, read, isOnlyKey } = columns[i]!;
      const cell = cells[i] ?? null;
      // The server generates a key for a row without one.
      if (isOnlyKey || (cell === null && attribute === '_key')) continue;
      let json = 'null';
      if (cell !== null) {
        json = cellJson(cell, type, isText[i]);
        json = read?.(cell, json) ?? json;
        warnings?.note(i, cell, json);
        json = numbers.convertValue(json, attribute);
      }
      parts.push(label + json);
    }
    return `{${parts.join()}}`;
  };
  return {
    notes: sheet.notes,
    warnings: () => [...(warnings?.warnings() ?? []), ...numbers.warnings()],
    async *read() {
      for await (const rows of sheet.rows())
        yield rows.map((row) => recordOf(row.line, () => jsonOf(row), lengthOf(row)));
    },
  };
}

function lengthOf({ cells }: SheetRow): number {
  let length = cells.length - 1;
  for (const cell of cells) length += cell?.length ?? 0;
  return length;
}

function keyColumnOf(attributes: readonly string[], key: string | undefined): number {
  if (key === undefined || attributes.length === 0) return -1;
  if (!attributes.includes(key))
    throw refuse(
      `--key ${key} is not a column of the file; its columns are ${attributes.join(', ')}`,
    );
  if (key !== '_key' && attributes.includes('_key'))
    throw refuse(`the file has a column _key already, which --key ${key} would overwrite`);
  return attributes.indexOf(key);
}
