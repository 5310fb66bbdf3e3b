import { isObject, isThemisError, type ValueObject } from '@themisdb/base';
import type { FileRecord, Records } from '@themisdb/files';
import { parseJson, type CollectionBody } from '@themisdb/protocol';
import type { ImportedFile } from './records.ts';

/** A foreign key, as pairs of an attribute and the one that it refers to. */
type Reference = readonly (readonly [from: string, to: string])[];

interface Row {
  readonly record: FileRecord;
  readonly values: ValueObject | undefined;
}

/** The server writes so few rows in one transaction, in which each sees those before it. */
const chunkRecordsMax = 1000;

/**
 * The server checks each row's foreign keys at once. So if a collection refers to itself, its whole file is read into memory,
 * and each row is sent after those that it refers to. That order is the same in a resumed import.
 */
export function parentsFirst(file: ImportedFile, collection: CollectionBody): ImportedFile {
  const references = (collection.foreignKeys ?? [])
    .filter(({ references: target }) => target.collection === collection.name)
    .map(({ column, references: target, moreColumns = [] }): Reference => [
      [column, target.column ?? '_key'],
      ...moreColumns.map((more) => [more.column, more.references] as const),
    ]);
  if (references.length === 0) return file;
  let total = Infinity;
  async function* read(): Records {
    const rows: Row[] = [];
    for await (const batch of file.read())
      for (const record of batch) rows.push({ record, values: valuesIn(record.json ?? '') });
    total = Math.max(1, rows.length);
    yield inOrder(rows, references).map(({ record }) => record);
  }
  return { ...file, chunkRecordsMax, fractionAt: (rows) => rows / total, read };
}

function valuesIn(text: string): ValueObject | undefined {
  try {
    const value = parseJson(text);
    return isObject(value) ? value : undefined;
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}

/** A depth-first search without recursion, because a chain can be as long as the file. Rows in a cycle stay in some order. */
function inOrder(rows: readonly Row[], references: readonly Reference[]): Row[] {
  const keyOf = ({ values }: Row, reference: Reference, side: 0 | 1): string | undefined => {
    const parts = reference.map((pair) => values?.[pair[side]] ?? null);
    return parts.includes(null) ? undefined : JSON.stringify(parts.map(String));
  };
  const targets = references.map((each) => new Map(rows.map((row) => [keyOf(row, each, 1), row])));
  for (const target of targets) target.delete(undefined);
  const ordered: Row[] = [];
  const seen = new Set<Row>();
  for (const root of rows) {
    const path = seen.has(root) ? [] : [root];
    for (let row; (row = path.at(-1)) !== undefined;) {
      seen.add(row);
      const child = row;
      const parent = references
        .map((each, i) => targets[i]!.get(keyOf(child, each, 0)))
        .find((found) => found !== undefined && !seen.has(found));
      if (parent === undefined) ordered.push(path.pop()!);
      else path.push(parent);
    }
  }
  return ordered;
}
