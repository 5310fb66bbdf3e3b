import { isObject, isThemisError, type ValueObject } from '@themisdb/base';
import { parseJson, type CollectionBody } from '@themisdb/protocol';
import type { Chunk, LineError, Place } from './chunk.ts';
import type { RecordFile } from './records.ts';

/** A foreign key, as pairs of an attribute and the one that it refers to. */
type Reference = readonly (readonly [from: string, to: string])[];

interface Row {
  readonly line: number;
  readonly text: string;
  readonly values: ValueObject | undefined;
}

/** The server writes so few rows in one transaction, in which each sees those before it. */
const chunkRowsMax = 1000;

/**
 * The server checks each row's foreign keys at once. So if a collection refers to itself, its whole file is read into memory,
 * and each row is sent after those that it refers to. That order is the same in a resumed import, whose place counts rows.
 */
export function parentsFirst(
  file: RecordFile,
  collection: CollectionBody,
  chunkBytes: number,
): RecordFile {
  const references = (collection.foreignKeys ?? [])
    .filter(({ references: target }) => target.collection === collection.name)
    .map(({ column, references: target, moreColumns = [] }): Reference => [
      [column, target.column ?? '_key'],
      ...moreColumns.map((more) => [more.column, more.references] as const),
    ]);
  if (references.length === 0) return file;
  let total = Infinity;
  async function* read(start: Place): AsyncIterable<Chunk> {
    const { rows, refused } = await readAll(file);
    const ordered = inOrder(rows, references);
    total = Math.max(1, ordered.length);
    let end = start.bytes;
    do {
      const first = end;
      for (let bytes = 0; end < ordered.length && end - first < chunkRowsMax && bytes < chunkBytes;)
        bytes += ordered[end++]!.text.length;
      const part = ordered.slice(first, end);
      yield {
        ndjson: Buffer.from(part.map(({ text }) => `${text}\n`).join(''), 'latin1'),
        lineOf: (index) => part[index - 1]!.line,
        refused: first === 0 ? refused : [],
        end: { bytes: end, line: end + 1 },
      };
    } while (end < ordered.length);
  }
  const source = { fractionAt: (rows: number) => rows / total };
  return { ...file, source, first: { bytes: 0, line: 1 }, read };
}

async function readAll(file: RecordFile): Promise<{ rows: Row[]; refused: LineError[] }> {
  const rows: Row[] = [];
  const refused: LineError[] = [];
  for await (const chunk of file.read(file.first)) {
    for (const error of chunk.refused) refused.push(error);
    // As Latin-1, bytes that are not UTF-8 survive for the server to report.
    for (const [i, text] of Buffer.from(chunk.ndjson).toString('latin1').split('\n').entries())
      if (/[^\t\r ]/.test(text))
        rows.push({ line: chunk.lineOf(i + 1), text, values: valuesIn(text) });
  }
  return { rows, refused };
}

function valuesIn(text: string): ValueObject | undefined {
  try {
    const value = parseJson(Buffer.from(text, 'latin1').toString());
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
