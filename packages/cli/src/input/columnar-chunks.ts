import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import { ArrowReader, leavesOf, jsonRows, readArrowFile, type RecordBatch } from '@themisdb/arrow';
import {
  attributeFor,
  itemErrorToBody,
  themisError,
  type CollectionBody,
  type ColumnBody,
} from '@themisdb/protocol';
import { commonTypeOf, sqlTypeOf } from './arrow-types.ts';
import { ColumnType } from './cell-types.ts';
import type { Chunk, LineError, Place } from './chunk.ts';
import { recordReaderOf, takesSqlNotation } from './column-cells.ts';
import type { ParquetMessage } from './parquet-worker.ts';
import { cellJson, declaredTypes } from './csv-cells.ts';
import { partsOf, type Part } from './parquet-folder.ts';

/** Record batches, each with the share of the file that ends with it. */
type Batches = AsyncIterable<[RecordBatch, number]>;

const rowLengthMax = 128 * 1024 * 1024;

/** Reads a Parquet or Arrow file, or a folder of Parquet files. */
export function columnarChunks(
  path: string,
  { format, chunkBytes }: { readonly format: string; readonly chunkBytes: number },
  { columns }: CollectionBody,
  warn: (message: string) => void,
): { source: { fractionAt(rows: number): number }; read(start: Place): AsyncIterable<Chunk> } {
  let rowsEstimate = Infinity;
  async function* read(start: Place): AsyncIterable<Chunk> {
    let [first, rows, text] = [start.bytes, 0, ''];
    const refused: LineError[] = [];
    const cut = (end: number): Chunk => {
      const [before, ndjson] = [first, Buffer.from(text)];
      [first, text] = [end, ''];
      return {
        ndjson,
        lineOf: (line) => before + line,
        refused: refused.splice(0),
        end: { bytes: end, line: end + 1 },
      };
    };
    for await (const [batch, fraction, { partition }] of batchesOf(path, format)) {
      rowsEstimate = (rows + batch.length) / fraction;
      const members = partitionMembers(partition, batch, columns);
      const rowAt = jsonRows(batch, columns, rowLengthMax, warn);
      const texts = columnsGivenAsText(batch, columns);
      const convert = recordReaderOf(texts, warn);
      for (let i = Math.max(0, start.bytes - rows); i < batch.length; i++) {
        const line = rows + i + 1;
        const given = rowAt(i);
        const row = typeof given === 'string' && texts.length > 0 ? convert(given) : given;
        if (typeof row === 'string')
          text += members === '' ? row : `{${members}${row === '{}' ? '' : ','}${row.slice(1)}`;
        else refused.push({ line, error: itemErrorToBody(row) });
        text += '\n';
        if (text.length + 100 * refused.length >= chunkBytes) yield cut(line);
      }
      rows += batch.length;
    }
    if (text !== '') yield cut(rows);
  }
  return { source: { fractionAt: (rows) => rows / rowsEstimate }, read };
}

/** SQL reads a shape from the hexadecimal digits of its WKB, to which bytes are converted. */
function columnsGivenAsText(batch: RecordBatch, columns: readonly ColumnBody[] = []): ColumnBody[] {
  const names = batch.columns.map(({ field }) => field.name);
  const kinds = new Map(
    batch.columns.map(({ field }) => [attributeFor(field.name, columns, names), field.kind]),
  );
  return columns.filter(takesSqlNotation).filter(({ name, sql }) => {
    const isShape = sql!.type === 'geography' || sql!.type === 'geometry';
    return kinds.get(name) === 'text' || (isShape && kinds.get(name) === 'binary');
  });
}

/** The columns of a file or a folder, with their types in SQL. A file without rows has none. */
export async function columnarColumns(
  path: string,
  format: string,
): Promise<{ name: string; type: string }[]> {
  const partitions = new Map<string, ColumnType>();
  for (const [name, text] of partsOf(path).flatMap(({ partition }) => partition)) {
    if (!partitions.has(name)) partitions.set(name, new ColumnType());
    if (!nulls.has(text)) partitions.get(name)!.add(text, false);
  }
  // The values in the names of folders are read only as integers or as text.
  const types = new Map<string, string>(
    [...partitions].map(([name, { type }]) => [name, type === 'bigint' ? type : 'text']),
  );
  // The files of a folder can differ, if the program that wrote them has changed.
  const declared = new Map<string, string>();
  let hasRows = false;
  for (const part of partsOf(path))
    for await (const [{ columns }] of batchesOf(part.path, format)) {
      hasRows = true;
      for (const { field } of columns) {
        if (field.kind === 'null' && declared.has(field.name)) continue;
        const own = sqlTypeOf(field);
        const before = declared.get(field.name) ?? own;
        const type = commonTypeOf(before, own);
        if (type === undefined)
          throw themisError('INVALID_FIELD', {
            message: `column ${field.name} is ${own} in ${part.path}, but ${before} in an earlier file; create the table first, or add --documents`,
          });
        types.set(field.name, type);
        if (field.kind !== 'null') declared.set(field.name, type);
      }
      break;
    }
  return hasRows ? [...types].map(([name, type]) => ({ name, type })) : [];
}

async function* batchesOf(
  path: string,
  format: string,
): AsyncIterable<[RecordBatch, number, Part]> {
  const parts = partsOf(path);
  const read = format === 'parquet' ? parquetBatches : arrowBatches;
  for (const [i, part] of parts.entries())
    for await (const [batch, fraction] of read(part.path))
      yield [batch, (i + fraction) / parts.length, part];
}

const nulls = new Set(['__HIVE_DEFAULT_PARTITION__']);

/** Returns the JSON members for the values in the names of folders, which are read like the cells of a CSV file. */
function partitionMembers(
  partition: Part['partition'],
  batch: RecordBatch,
  columns: CollectionBody['columns'] = [],
): string {
  const types = declaredTypes({ columns });
  return partition
    .filter(([name]) => batch.columns.every(({ field }) => field.name !== name))
    .map(
      ([name, text]) =>
        `${JSON.stringify(name)}:${cellJson(text, false, { type: types.get(name) ?? 'any', nulls, quotedIsText: false })}`,
    )
    .join();
}

async function* arrowBatches(path: string): Batches {
  const file = await open(path);
  try {
    yield* readArrowFile({
      size: (await file.stat()).size,
      read: async (start, length) =>
        (await file.read(Buffer.alloc(length), 0, length, start)).buffer,
    });
  } finally {
    await file.close();
  }
}

/** A damaged file can crash the decoder, which therefore has a thread of its own. */
async function* parquetBatches(path: string): Batches {
  // A worker cannot load TypeScript, so the sources use the compiled file too.
  const script = new URL('../../dist/input/parquet-worker.js', import.meta.url);
  const worker = new Worker(script, { execArgv: [], workerData: path, stderr: true });
  const unreadable = (reason: string): Error =>
    themisError('BAD_REQUEST', {
      message: `${path} is damaged, or is not a Parquet file (${reason.includes('RuntimeError') ? 'its data cannot be decoded' : reason.slice(0, 200)}); write or copy it again`,
    });
  let crash: unknown;
  worker.on('error', (error) => (crash = error));
  try {
    for (let rows = 0; ;) {
      if (crash !== undefined) throw unreadable(String(crash));
      worker.postMessage('next');
      const [{ stream, rowsTotal, extensions, shapes }] = (await once(worker, 'message').catch(
        (error: unknown) => {
          throw unreadable(String(error));
        },
      )) as [ParquetMessage];
      if (stream === undefined) {
        if (rows === rowsTotal) return;
        throw unreadable(`it has ${rows} of ${rowsTotal} rows`);
      }
      for (const batch of new ArrowReader().push(stream)) {
        addExtensions(batch, extensions);
        for (const { field } of batch.columns)
          field.extension = shapes.get(field.name) ?? field.extension;
        yield [batch, (rows += batch.length) / rowsTotal];
      }
    }
  } finally {
    await worker.terminate();
  }
}

function addExtensions({ columns }: RecordBatch, extensions: ParquetMessage['extensions']): void {
  for (const [i, leaf] of columns.flatMap(({ field }) => leavesOf(field)).entries()) {
    leaf.extension ??= extensions[i];
    // The decoder drops the months.
    if (extensions[i] === 'parquet.interval')
      throw themisError('INVALID_FIELD', {
        message: `column ${leaf.name} has the Parquet type INTERVAL, which cannot be imported; write it as text`,
      });
  }
}
